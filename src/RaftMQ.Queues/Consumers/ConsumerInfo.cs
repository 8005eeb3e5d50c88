namespace RaftMQ.Queues.Consumers;

/// <summary>The state of a consumer at one moment.</summary>
/// <param name="Id">The id of the consumer; see <see cref="Holder"/>.</param>
/// <param name="IsSubscribed">False if the consumer only holds messages, and gets no new deliveries.</param>
/// <param name="Prefetch">How many messages the consumer may hold; 0 for no limit.</param>
/// <param name="Priority">Consumers with a higher priority are served first.</param>
/// <param name="IsExclusive">Whether the queue may have no other consumer.</param>
public readonly record struct ConsumerInfo(
    ulong Id, ulong Session, bool IsSubscribed, int Held, int Prefetch, long Priority, bool IsExclusive)
{
    /// <inheritdoc cref="Subscribe.AutoAck"/>
    public bool AutoAck { get; init; }
}
