namespace RaftMQ.Connections;

/// <summary>Reports the errors of one connection, with what the handshake has found out about the client so far.</summary>
public sealed class ConnectionErrors(ClientErrors errors, string protocol, EndPoint? remote)
{
    private bool _hasEnded;

    public string? ClientName { get; set; }

    public string? User { get; set; }

    public VirtualHostInfo? VirtualHost { get; set; }

    /// <summary>The queue whose diagnosis names the errors that follow; null for none.</summary>
    public QueueName? AffectedQueue { get; set; }

    /// <summary>Records an error that the client is told.</summary>
    /// <param name="consumed">The queue of a consumer that the error ends. It counts unless the error names another.</param>
    public void Record(ClientErrorReport error, QueueName? consumed = null)
    {
        string? queue = (consumed ?? AffectedQueue)?.ToString();
        bool isOfConsumer = queue is not null && (error.Queue ?? queue) == queue;
        errors.Record(isOfConsumer ? error with { Queue = queue, WasConsuming = true } : error, VirtualHost);
    }

    /// <summary>Records that a full queue has refused a message whose publisher expects no result.</summary>
    public void RecordLostPublish(Problem problem)
    {
        string text = $"the queue '{problem.Queue}' is full, and the publisher does not learn that it loses messages; "
            + "use publisher confirms, or QoS 1";
        Record(Describe(ClientErrorReport.PublishLost, text, cause: null) with { Queue = problem.Queue });
    }

    /// <summary>Records that the node closes the socket without telling the client why. Only the first call counts.</summary>
    public void RecordAbort(string reason, bool isRoutine = false)
    {
        if (!_hasEnded)
        {
            _hasEnded = true;
            Record(Describe(ClientErrorReport.ConnectionClosed, reason, cause: null) with { Routine = isRoutine });
        }
    }

    /// <inheritdoc cref="ClientErrors.Describe"/>
    public ClientErrorReport Describe(string kind, string text, Problem? cause) =>
        ClientErrors.Describe(kind, protocol, text, cause) with { User = User, Address = $"{remote}", ClientName = ClientName };
}
