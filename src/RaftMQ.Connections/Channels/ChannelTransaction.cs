using RaftMQ.Broker.Consumers;
using RaftMQ.Broker.Messages;

namespace RaftMQ.Connections.Channels;

/// <summary>
/// Collects the publishes and settlements of a transaction. The commit submits them as one atomic request. Only a transaction
/// that publishes nothing may be larger than a request, and is then committed in parts.
/// </summary>
public sealed class ChannelTransaction(
    ByteBudget.Holder memory, ConnectedSession session, UnsettledMessages unsettled, Settlements settlements) : IDisposable
{
    /// <summary>
    /// The memory overhead of one published message: its slot in a list that grows by doubling, and the headers of its arrays.
    /// </summary>
    private const int PublishBytes = 384;
    private const int SettlementBytes = 64;

    private readonly List<NewMessage> _publishes = [];
    private readonly List<PendingSettlement> _settled = [];
    private (UnsettledMessages Unsettled, Settlements Settlements) _channel = (unsettled, settlements);

    private Reservation? _memory;

    /// <summary>
    /// The memory of the settled delivery tags. It is reserved in the same category as the memory of unsettled tags. In a
    /// category that may overcommit, the tags could grow without a bound.
    /// </summary>
    private Reservation? _tagMemory;
    private long _bytes;
    private long _detailBytes;

    /// <summary>Whether <see cref="Begin"/> was called.</summary>
    public bool IsOn => _memory is not null;

    public int UncommittedPublishes => _publishes.Count;

    public int UncommittedSettlements => _settled.Count;

    /// <summary>The uncommitted settlements, in their order.</summary>
    public IReadOnlyList<PendingSettlement> Settled => _settled;

    /// <summary>The messages of <see cref="Settled"/>.</summary>
    public IEnumerable<UnsettledMessage> Messages => _settled.Count == 0 ? [] : _settled.Select(settled => settled.Message);

    /// <summary>The exchanges of the uncommitted publishes, for the text of an error.</summary>
    public IEnumerable<Utf8Text> Exchanges => _publishes.Select(message => new Utf8Text(message.Content.Exchange)).Distinct();

    /// <summary>Begins the first transaction of the channel. Idempotent.</summary>
    public void Begin()
    {
        _memory ??= memory.Reserve(MemoryUse.Incoming);
        _tagMemory ??= memory.Reserve(MemoryUse.Buffered);
    }

    /// <summary>Lets the transaction settle the messages of another channel than the one that has begun it.</summary>
    /// <exception cref="TransactionException">The transaction has settled messages of a different channel already.</exception>
    public void SettleOn(ClientChannel channel) => _channel = _settled.Count == 0 || _channel.Unsettled == channel.Unsettled
        ? (channel.Unsettled, channel.Settlements)
        : throw new TransactionException("a transaction may settle the messages of only one session; receive them on one");

    /// <summary>Checks a published message. Its body is not read.</summary>
    /// <exception cref="TransactionException">The transaction has too many messages.</exception>
    public ValueTask CheckAsync(in NewMessage message)
    {
        RequireRoom();
        return session.Messages.CheckTransactionMessageAsync(message, earlierBytes: _bytes);
    }

    /// <summary>Keeps a copy of a checked message until the client commits.</summary>
    public void Add(in NewMessage message)
    {
        RequireRoom();
        _memory!.Add(message.Content.EncodedBytes + message.Id.Length + PublishBytes);
        _bytes += message.Content.EncodedBytes;
        _publishes.Add(message.Copy());
    }

    /// <param name="isForgotten">See <see cref="PendingSettlement.IsForgotten"/>.</param>
    /// <returns>False if the connection is evicted. The end of its session then returns the messages.</returns>
    public bool TryAdd(
        SettleOutcome outcome, List<UnsettledMessage> messages, SettleDetails? details = null, bool isForgotten = false)
    {
        int count = _settled.Count + messages.Count;
        if (count > _settled.Capacity)
        {
            // Reserve the memory before the list grows, because a single doubling of the list may exceed the heap.
            int capacity = Math.Max(2 * _settled.Capacity, count);
            _tagMemory!.Resize(((long)capacity * SettlementBytes) + _detailBytes);
            if (memory.IsEvicted)
            {
                return false;
            }

            _settled.Capacity = capacity;
        }

        if (details is not null && messages.Count > 0)
        {
            _detailBytes += PublishBytes + details.Notes.Encoded.Length;
            _tagMemory!.Add(PublishBytes + details.Notes.Encoded.Length);
        }

        _settled.AddRange(messages.Select(message => new PendingSettlement(message, details, outcome, isForgotten)));
        return true;
    }

    /// <summary>Commits the transaction, and begins the next transaction.</summary>
    /// <param name="returnsUnroutable">
    /// Whether the protocol can return a message to its publisher. If not, a message that must be routed and matches no queue
    /// refuses the commit, because the publisher would never learn of the loss.
    /// </param>
    /// <returns>The messages that had to be routed, and matched no queue.</returns>
    /// <exception cref="TransactionException">The transaction is too large, or only a part of it was committed.</exception>
    /// <exception cref="ProblemException">The broker has refused the transaction.</exception>
    public Task<NewMessage[]> CommitAsync(bool returnsUnroutable) =>
        _publishes.Count == 0 ? CommitSettlementsAsync() : CommitAtomicallyAsync(returnsUnroutable);

    /// <summary>Discards the published messages, and makes the settled messages unsettled again.</summary>
    /// <param name="instead">The outcome for a message that the client can no longer settle; null for any other.</param>
    public void Rollback(Func<PendingSettlement, SettleOutcome?>? instead = null)
    {
        // The tags must not count twice, because that could evict the connection.
        _tagMemory?.Resize(0);
        _settled.RemoveAll(settled =>
        {
            SettleOutcome? outcome = instead?.Invoke(settled);
            if (outcome is not null)
            {
                _channel.Settlements.Add(settled.Message.Receipt, outcome.Value);
            }

            return outcome is not null;
        });
        _channel.Unsettled.Return(_settled.Select(settled => settled.Message), _settled.Count);
        Clear();
    }

    public void Dispose()
    {
        _memory?.Dispose();
        _tagMemory?.Dispose();
    }

    /// <summary>The engine does not track the messages of streams, so they are left out.</summary>
    private static SettledReceipts[] ByQueue(IEnumerable<PendingSettlement> messages) =>
    [
        .. from settled in messages
           where !settled.Message.Receipt.IsOfStream
           group settled.Message.Receipt.Receipt by (settled.Message.Queue, settled.Outcome, settled.Details) into receipts
           select new SettledReceipts(receipts.Key.Queue, receipts.Key.Outcome, [.. receipts]) { Details = receipts.Key.Details },
    ];

    /// <summary>
    /// Commits a transaction without publishes, in as many requests as needed. A checkpoint of a stream processor may ack
    /// millions of messages, which do not fit into one log entry.
    /// </summary>
    private async Task<NewMessage[]> CommitSettlementsAsync()
    {
        int committed = 0;
        foreach (SettledReceipts[] part in _settled.Chunk(MessageSession.MaxTransactionReceipts)
            .SelectMany(messages => ByQueue(messages).Chunk(MessageSession.MaxTransactionParts)))
        {
            try
            {
                await session.CommitAsync(part, []);
            }
            catch (ProblemException refused) when (committed > 0 && refused.Problem.Reason == Reason.StaleReceipt)
            {
                throw new TransactionException(
                    $"the transaction settles a message that has left its queue; {committed} of its {_settled.Count} settlements "
                        + "were committed");
            }

            committed += part.Sum(settled => settled.Receipts.Length);
        }

        OnCommitted();
        return [];
    }

    private async Task<NewMessage[]> CommitAtomicallyAsync(bool returnsUnroutable)
    {
        SettledReceipts[] byQueue = ByQueue(_settled);
        if (_settled.Count > MessageSession.MaxTransactionReceipts || byQueue.Length > MessageSession.MaxTransactionParts)
        {
            throw new TransactionException(
                $"a transaction that publishes may settle {MessageSession.MaxTransactionReceipts} messages of "
                    + $"{MessageSession.MaxTransactionParts} queues; commit earlier");
        }

        ConnectionInvariant.Require(
            _publishes.Count <= MessageSession.MaxTransactionMessages, "each publish of a transaction was checked");
        NewMessage[] messages = [.. _publishes];
        PublishResult[] results = await session.CommitAsync(byQueue, Array.ConvertAll(
            messages, message => message with { MustRoute = message.MustRoute && !returnsUnroutable, MayBePartial = false }));
        OnCommitted();
        return [.. messages.Where((message, at) => message.MustRoute && !results[at].IsRouted)];
    }

    /// <summary>Settles the messages of streams, which the engine does not track, and begins the next transaction.</summary>
    private void OnCommitted()
    {
        foreach ((UnsettledMessage message, _, SettleOutcome outcome, _) in _settled)
        {
            if (message.Receipt.IsOfStream)
            {
                _channel.Settlements.Add(message.Receipt, outcome);
            }
        }

        _channel.Unsettled.OnSettled();
        Clear();
    }

    private void RequireRoom()
    {
        if (_publishes.Count >= MessageSession.MaxTransactionMessages)
        {
            throw new TransactionException(
                $"a transaction may publish {MessageSession.MaxTransactionMessages} messages; commit earlier");
        }
    }

    private void Clear()
    {
        _memory?.Resize(0);
        _tagMemory?.Resize(0);
        _bytes = 0;
        _detailBytes = 0;
        _publishes.Clear();
        _settled.Clear();
        (_publishes.Capacity, _settled.Capacity) = (0, 0);
    }
}

/// <summary>A settlement that takes effect when its transaction is committed.</summary>
/// <param name="IsForgotten">Whether the client has forgotten the delivery, so that it cannot settle it after a rollback.</param>
public readonly record struct PendingSettlement(
    UnsettledMessage Message, SettleDetails? Details, SettleOutcome Outcome, bool IsForgotten);

/// <summary>A transaction breaks a rule of <see cref="ChannelTransaction"/>. The protocol closes the channel.</summary>
public sealed class TransactionException(string message) : Exception(message);
