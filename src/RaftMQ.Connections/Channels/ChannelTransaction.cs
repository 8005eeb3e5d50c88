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
    private const int SettlementBytes = 48;

    private readonly List<NewMessage> _publishes = [];
    private readonly List<(SettleOutcome Outcome, UnsettledMessage Message)> _settled = [];

    private Reservation? _memory;

    /// <summary>
    /// The memory of the settled delivery tags. It has the same use as that of unsettled tags. With a use that may borrow, the
    /// tags could grow without a bound.
    /// </summary>
    private Reservation? _tagMemory;
    private long _bytes;

    /// <summary>Whether <see cref="Begin"/> was called.</summary>
    public bool IsOn => _memory is not null;

    public int UncommittedPublishes => _publishes.Count;

    public int UncommittedSettlements => _settled.Count;

    /// <summary>The exchanges of the uncommitted publishes, for the text of an error.</summary>
    public IEnumerable<Utf8Text> Exchanges => _publishes.Select(message => new Utf8Text(message.Content.Exchange)).Distinct();

    /// <summary>Begins the first transaction of the channel. Idempotent.</summary>
    public void Begin()
    {
        _memory ??= memory.Reserve(MemoryUse.Incoming);
        _tagMemory ??= memory.Reserve(MemoryUse.Buffered);
    }

    /// <summary>Checks a published message. Its body is not read.</summary>
    /// <exception cref="TransactionException">The transaction has too many messages.</exception>
    public ValueTask CheckAsync(in NewMessage message) => _publishes.Count < MessageSession.MaxTransactionMessages
        ? session.Messages.CheckTransactionMessageAsync(message, earlierBytes: _bytes)
        : throw new TransactionException(
            $"a transaction may publish {MessageSession.MaxTransactionMessages} messages; commit earlier");

    /// <summary>Keeps a copy of a checked message until the client commits.</summary>
    public void Add(in NewMessage message)
    {
        _memory!.Add(message.Content.EncodedBytes + message.Id.Length + PublishBytes);
        _bytes += message.Content.EncodedBytes;
        _publishes.Add(message.Copy());
    }

    /// <returns>False if the connection is evicted. The end of its session then returns the messages.</returns>
    public bool TryAdd(SettleOutcome outcome, List<UnsettledMessage> messages)
    {
        int count = _settled.Count + messages.Count;
        if (count > _settled.Capacity)
        {
            // Pay before the list grows, because one step of its growth may exceed the heap.
            int capacity = Math.Max(2 * _settled.Capacity, count);
            _tagMemory!.Resize((long)capacity * SettlementBytes);
            if (memory.Level == MemoryLevel.Evicted)
            {
                return false;
            }

            _settled.Capacity = capacity;
        }

        _settled.AddRange(messages.Select(message => (outcome, message)));
        return true;
    }

    /// <summary>Commits the transaction, and begins the next transaction.</summary>
    /// <returns>The messages that had to be routed, and matched no queue. The protocol returns them to the client.</returns>
    /// <exception cref="TransactionException">The transaction is too large, or only a part of it was committed.</exception>
    /// <exception cref="ProblemException">The broker has refused the transaction.</exception>
    public Task<NewMessage[]> CommitAsync() => _publishes.Count == 0 ? CommitSettlementsAsync() : CommitAtomicallyAsync();

    /// <summary>Discards the published messages, and makes the settled messages unsettled again.</summary>
    public void Rollback()
    {
        // The tags must not count twice, because that could evict the connection.
        _tagMemory?.Resize(0);
        unsettled.Return(_settled.Select(settled => settled.Message), _settled.Count);
        Clear();
    }

    public void Dispose()
    {
        _memory?.Dispose();
        _tagMemory?.Dispose();
    }

    /// <summary>The engine does not track the messages of streams, so they are left out.</summary>
    private static SettledReceipts[] ByQueue(IEnumerable<(SettleOutcome Outcome, UnsettledMessage Message)> messages) =>
    [
        .. from settled in messages
           where !settled.Message.Receipt.IsOfStream
           group settled.Message.Receipt.Receipt by (settled.Message.Queue, settled.Outcome) into receipts
           select new SettledReceipts(receipts.Key.Queue, receipts.Key.Outcome, [.. receipts]),
    ];

    /// <summary>A checkpoint of a stream processor may acknowledge millions of messages, but a log entry is small.</summary>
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

    private async Task<NewMessage[]> CommitAtomicallyAsync()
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

        // An unroutable message is returned, and does not fail the transaction.
        NewMessage[] optional = [.. messages.Select(message => message with { MustRoute = false, MayBePartial = false })];
        PublishResult[] results = await session.CommitAsync(byQueue, optional);
        OnCommitted();
        return [.. messages.Where((message, at) => message.MustRoute && !results[at].IsRouted)];
    }

    /// <summary>Settles the messages of streams, which the engine does not track, and begins the next transaction.</summary>
    private void OnCommitted()
    {
        foreach ((SettleOutcome outcome, UnsettledMessage message) in _settled)
        {
            if (message.Receipt.IsOfStream)
            {
                settlements.Add(message.Receipt, outcome);
            }
        }

        Clear();
    }

    private void Clear()
    {
        _memory?.Resize(0);
        _tagMemory?.Resize(0);
        _bytes = 0;
        _publishes.Clear();
        _settled.Clear();
        (_publishes.Capacity, _settled.Capacity) = (0, 0);
    }
}

/// <summary>A transaction breaks a rule of <see cref="ChannelTransaction"/>. The protocol closes the channel.</summary>
public sealed class TransactionException(string message) : Exception(message);
