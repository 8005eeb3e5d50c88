namespace RaftMQ.Broker.Messages;

/// <param name="MaxMessages">1 to <see cref="MessageSession.MaxReceivedMessages"/>.</param>
public readonly record struct ReceiveOptions(int MaxMessages)
{
    /// <summary>
    /// How long the client holds the messages, in milliseconds. A <see cref="ConnectedSession"/> holds them until it ends.
    /// </summary>
    public long LeaseMs { get; init; } = 30_000;

    /// <summary>The outcome with which the node settles the messages for the client; null if the client settles them.</summary>
    public SettleOutcome? SettleWith { get; init; }

    /// <summary>Whether <see cref="SettleWith"/> comes first. A client that disconnects then loses accepted messages.</summary>
    public bool SettlesBeforeSending { get; init; }

    /// <summary>How long to wait for a message if the queue is empty, in milliseconds.</summary>
    public int WaitMs { get; init; }

    /// <summary>
    /// When this token is cancelled, the wait ends with the reason <c>stopping</c>, so that the client goes to another node.
    /// </summary>
    public CancellationToken StopWaiting { get; init; }

    internal bool IsAutoAck => SettleWith == SettleOutcome.Accept && !SettlesBeforeSending;
}

/// <param name="Ready">How many messages are still ready; 0 for a request that repeats an idempotency key.</param>
public readonly record struct ReceiveResult(IReadOnlyList<ReceivedMessage> Messages, uint Ready);
