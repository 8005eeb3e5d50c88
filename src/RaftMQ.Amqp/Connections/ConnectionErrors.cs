namespace RaftMQ.Amqp.Connections;

/// <summary>Reports the errors of one connection, with what the handshake has found out about the client so far.</summary>
internal sealed class ConnectionErrors(ClientErrors errors, EndPoint? remote)
{
    private int _hasEnded;

    public string? ClientName { get; set; }

    public string? User { get; set; }

    public VirtualHostInfo? VirtualHost { get; set; }

    /// <summary>Records a <c>channel.close</c> or a <c>connection.close</c> of the node.</summary>
    public void Record(string kind, AmqpException reason)
    {
        RefusalCounters.RecordAmqpError((int)reason.Code);
        if (!reason.IsRecorded)
        {
            errors.Record(Describe(kind, reason) with { Routine = reason.IsRoutine }, VirtualHost);
        }
    }

    /// <summary>Records that the node closes the socket without a <c>connection.close</c>. Only the first call counts.</summary>
    public void RecordAbort(string reason, bool isRoutine = false)
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) == 0)
        {
            errors.Record(Describe(ClientErrorReport.ConnectionClosed, reason) with { Routine = isRoutine }, VirtualHost);
        }
    }

    /// <summary>Records a connection that does not begin with the header of AMQP 0-9-1.</summary>
    public void RecordWrongHeader(ReadOnlySpan<byte> first)
    {
        const byte TlsHandshake = 22;
        if (first.StartsWith("PROXY "u8) || first.StartsWith("\r\n\r\n\0"u8))
        {
            RecordAbort("the client began with a PROXY header; if it is your load balancer, add it to proxyProtocol.amqpFrom");
        }
        else if (first.StartsWith("AMQP"u8))
        {
            RecordAbort("the client speaks another version of AMQP; use a library for AMQP 0-9-1");
        }
        else if (first.StartsWith(TlsHandshake))
        {
            RecordAbort("the client began with TLS, but this port has none; use amqp:// instead of amqps://");
        }
        else if (!first.IsEmpty)
        {
            // Health checks and port scanners do this.
            RecordAbort("the client does not speak AMQP; check its port", isRoutine: true);
        }
    }

    public ClientErrorReport Describe(string kind, AmqpException reason) =>
        Describe(kind, reason.ReplyText) with { Code = (int)reason.Code };

    private ClientErrorReport Describe(string kind, string text) =>
        new(kind, "amqp", text, User: User, Address: $"{remote}", ClientName: ClientName);
}
