using RaftMQ.Broker.Consumers;
using RaftMQ.Broker.Publishing;

namespace RaftMQ.Connections.Channels;

/// <summary>
/// A channel that publishes and consumes, without its wire format. This class keeps the order of publishes and settlements, and
/// ends the channel so that no message is lost or overtaken.
/// </summary>
public abstract class ClientChannel : IClientChannel
{
    /// <summary>
    /// The maximum number of messages that wait for the socket if the client has set no lower limit. A quorum queue of RabbitMQ
    /// uses the same value for a prefetch count of 0.
    /// </summary>
    public const int Window = 2_000;

    /// <summary>
    /// The fixed memory cost of a channel. It must be counted, because a closed channel may stay in memory, and the limit on
    /// channels no longer applies to it.
    /// </summary>
    public const int ChannelBytes = 4 * 1024;

    private readonly ClientConnection _connection;
    private readonly Reservation _ownMemory;

    protected ClientChannel(ushort number, ClientConnection connection)
    {
        Number = number;
        _connection = connection;
        Session = connection.Session;
        _ownMemory = connection.Memory.Reserve(MemoryUse.Fixed);
        _ownMemory.Add(ChannelBytes);
        Unsettled = new UnsettledMessages(connection.Memory, Session);
        Settlements = Session.Consumers.CreateSettlements();
        AutoAcks = new AutoAcks(Settlements);
    }

    public ushort Number { get; }

    public ConnectedSession Session { get; }

    public UnsettledMessages Unsettled { get; }

    public abstract IEnumerable<UnsettledMessage> Uncommitted { get; }

    public Settlements Settlements { get; }

    public AutoAcks AutoAcks { get; }

    public abstract Publisher Publisher { get; }

    /// <summary>Whether the client still waits for the result of a publish.</summary>
    public abstract bool HasPendingConfirms { get; }

    /// <summary>Whether the end of the channel has begun.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>
    /// Whether the channel has ended while its publishes were paused or its settlements were retried, because the connection
    /// ends. Their outcome is open, so the client must not be told that the channel is closed.
    /// </summary>
    public bool HasOpenOutcomes { get; private set; }

    /// <summary>Whether no further message is sent to the client.</summary>
    public bool HasStopped =>
        HasEnded || _connection.HasEnded || _connection.Outbox.IsBroken || Session.IsCutOff || _connection.IsEvicted;

    /// <inheritdoc cref="Settlements.Send" path="/param[@name='maxLingering']"/>
    public abstract int MaxLingering { get; }

    /// <summary>
    /// Whether deliveries must stop because memory is scarce. The table of unsettled messages is reserved at its full capacity,
    /// so deliveries stop only when the table is about to grow.
    /// </summary>
    public bool MustPauseDeliveries =>
        _connection.Memory.IsScarce && Unsettled.Count >= Window && Unsettled.FreePlaces < 2 * Window;

    /// <summary>The memory of the channel's consumers.</summary>
    protected abstract long ConsumerBytes { get; }

    /// <inheritdoc cref="IListedChannels.DescribeChannel"/>
    public abstract ChannelDetails Describe();

    /// <inheritdoc cref="IListedChannels.ConsumersOf"/>
    public abstract IEnumerable<ConsumerDetails> DescribeConsumers(uint fromId);

    /// <inheritdoc cref="IListedChannels.LinksOf"/>
    public virtual IEnumerable<LinkDetails> DescribeLinks(uint fromHandle) => [];

    public virtual ValueTask SendCollectedAsync()
    {
        ValueTask sent = Publisher.SendAsync(MaxLingering);
        GrantWithheldPrefetch();
        return sent;
    }

    public void SendSettlements()
    {
        Settlements.Send(MaxLingering);
        GrantWithheldPrefetch();
    }

    public abstract void GrantWithheldPrefetch();

    public virtual Dictionary<QueueName, StatedTimeout> StatedTimeouts() => [];

    public abstract ValueTask CloseAsync(ChannelCloseReason reason);

    /// <summary>Stops new deliveries. The task completes when all deliveries that are not sent yet are in the outbox.</summary>
    public abstract Task StopDeliveriesAsync();

    /// <summary>
    /// Ends the channel: flushes the client's publishes and settlements, and frees the memory. The unsettled messages are not
    /// returned here; the end of the session returns them.
    /// </summary>
    /// <param name="isRead">Whether the client reads all that the node has written, because the connection is not lost.</param>
    public virtual Task EndWithConnectionAsync(bool isRead) => FlushAndFreeAsync(isRead);

    /// <summary>
    /// Completes when the submitted settlements are executed, or the connection ends. The reply to a close confirms them. A node
    /// that is cut off cannot execute them, and so closes the connection with an error instead.
    /// </summary>
    public async Task WhenSettledAsync()
    {
        await Settlements.FlushAsync();
        HasOpenOutcomes |= !await Settlements.WaitForRetriesAsync(maxLeft: 0);
    }

    /// <summary>Returns all messages that the client has not settled to their queues.</summary>
    public virtual void ReturnAll(SettleOutcome outcome = SettleOutcome.Close)
    {
        foreach (UnsettledMessage message in Unsettled.TakeAll())
        {
            Settlements.Add(message.Receipt, outcome);
        }
    }

    /// <summary>
    /// Frees the memory. The channel's objects stay charged to the connection while messages in the outbox refer to them.
    /// </summary>
    public void Dispose()
    {
        long bytes = ChannelBytes + ConsumerBytes;
        _ownMemory.Dispose();
        Unsettled.Dispose();
        DisposeParts();
        _connection.Outbox.CountUntilSent(bytes);
        GC.SuppressFinalize(this);
    }

    protected abstract void DisposeParts();

    /// <summary>Drops what the client has begun and cannot finish, such as a part of a message or a transaction.</summary>
    protected abstract void DropUnfinished();

    /// <summary>Cancels all consumers, and returns their unsettled messages.</summary>
    protected abstract Task EndConsumersAsync();

    /// <summary>Backpressure: await this before each settlement.</summary>
    protected async ValueTask WaitToSettleAsync()
    {
        ValueTask<bool> retried = Settlements.WaitForRetriesAsync();
        if (!retried.IsCompleted)
        {
            await SendCollectedAsync();
        }

        await retried;
    }

    /// <summary>Returns the unsettled messages to their queues, and ends the consumers. Idempotent.</summary>
    protected async Task EndAsync()
    {
        if (HasEnded)
        {
            return;
        }

        await FlushAndFreeAsync(isRead: true);
        if (Unsettled.Count > 0)
        {
            // The messages of all consumers return together, so that they keep their order. Deliveries stop first, so that no
            // consumer of this channel receives the messages again.
            await StopDeliveriesAsync();
            ReturnAll();
            Settlements.Send();
        }

        await EndConsumersAsync();
        ReturnAll();
        Settlements.Send();
        await WhenSettledAsync();
    }

    private async Task FlushAndFreeAsync(bool isRead)
    {
        HasEnded = true;
        DropUnfinished();
        HasOpenOutcomes = !await Publisher.FlushAsync();
        Publisher.Complete();
        if (isRead)
        {
            AutoAcks.AcceptAll();
        }

        Settlements.Send();
        await Settlements.EndStreamsAsync();
        await Session.Consumers.WaitForDeadLettersAsync();
    }
}
