namespace RaftMQ.Amqp.Channels;

/// <summary>
/// Collects the publishes and settlements of a transaction. The commit submits them as one atomic request. Only a transaction
/// that publishes nothing may be larger than a request, and is then committed in parts.
/// </summary>
internal sealed class ChannelTransaction(AmqpChannel channel) : IDisposable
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

    /// <summary>Whether the client has sent <c>tx.select</c>.</summary>
    public bool IsOn => _memory is not null;

    public int UncommittedPublishes => _publishes.Count;

    public int UncommittedSettlements => _settled.Count;

    /// <summary>Checks a published message. Its body is not read.</summary>
    public ValueTask CheckAsync(in NewMessage message) => _publishes.Count < MessageSession.MaxTransactionMessages
        ? channel.Session.Messages.CheckTransactionMessageAsync(message, earlierBytes: _bytes)
        : throw new AmqpException(
            ReplyCode.PreconditionFailed,
            $"a transaction may publish {MessageSession.MaxTransactionMessages} messages; commit earlier");

    /// <summary>Keeps a copy of a checked message until the client commits.</summary>
    public void Add(in NewMessage message)
    {
        _memory!.Add(message.Content.EncodedBytes + message.Id.Length + PublishBytes);
        _bytes += message.Content.EncodedBytes;
        _publishes.Add(message.Copy());
    }

    public void Add(SettleOutcome outcome, List<UnsettledMessage> messages)
    {
        int count = _settled.Count + messages.Count;
        if (count > _settled.Capacity)
        {
            // Pay before the list grows, because one step of its growth may exceed the heap.
            int capacity = Math.Max(2 * _settled.Capacity, count);
            _tagMemory!.Resize((long)capacity * SettlementBytes);
            if (channel.Connection.IsEvicted)
            {
                throw Refusals.Of(channel.Connection.Memory);
            }

            _settled.Capacity = capacity;
        }

        _settled.AddRange(messages.Select(message => (outcome, message)));
    }

    public async ValueTask HandleAsync(AmqpMethod method)
    {
        if (method != AmqpMethod.TxSelect && !IsOn)
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, "channel is not transactional");
        }

        switch (method)
        {
            case AmqpMethod.TxSelect:
                _memory ??= channel.Connection.Memory.Reserve(MemoryUse.Incoming);
                _tagMemory ??= channel.Connection.Memory.Reserve(MemoryUse.Buffered);
                channel.Reply(AmqpMethod.TxSelectOk);
                break;
            case AmqpMethod.TxCommit:
                await (_publishes.Count == 0 ? CommitSettlementsAsync() : CommitAsync());
                channel.Reply(AmqpMethod.TxCommitOk);
                break;
            default:
                Rollback();
                channel.Reply(AmqpMethod.TxRollbackOk);
                break;
        }
    }

    /// <summary>Discards the published messages, and makes the settled messages unsettled again.</summary>
    public void Rollback()
    {
        // The tags must not count twice, because that could evict the connection.
        _tagMemory?.Resize(0);
        channel.Unsettled.Return(_settled.Select(settled => settled.Message), _settled.Count);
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
    private async ValueTask CommitSettlementsAsync()
    {
        int committed = 0;
        foreach (SettledReceipts[] part in _settled.Chunk(MessageSession.MaxTransactionReceipts)
            .SelectMany(messages => ByQueue(messages).Chunk(MessageSession.MaxTransactionParts)))
        {
            try
            {
                await channel.Session.CommitAsync(part, []);
            }
            catch (ProblemException refused) when (committed > 0 && refused.Problem.Reason == Reason.StaleReceipt)
            {
                throw new AmqpException(
                    ReplyCode.PreconditionFailed,
                    $"the transaction settles a message that has left its queue; {committed} of its {_settled.Count} settlements "
                        + "were committed");
            }

            committed += part.Sum(settled => settled.Receipts.Length);
        }

        OnCommitted();
    }

    private async ValueTask CommitAsync()
    {
        SettledReceipts[] settlements = ByQueue(_settled);
        if (_settled.Count > MessageSession.MaxTransactionReceipts || settlements.Length > MessageSession.MaxTransactionParts)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"a transaction that publishes may settle {MessageSession.MaxTransactionReceipts} messages of "
                    + $"{MessageSession.MaxTransactionParts} queues; commit earlier");
        }

        NewMessage[] messages = [.. _publishes];

        // An unroutable message is returned, and does not fail the transaction.
        NewMessage[] optional = [.. messages.Select(message => message with { MustRoute = false, MayBePartial = false })];
        IEnumerable<Utf8Text> exchanges = messages.Select(message => new Utf8Text(message.Content.Exchange)).Distinct();
        PublishResult[] results = await channel.Connection.ExecuteAsync(
            channel.Session.CommitAsync(settlements, optional), $"exchange '{string.Join("' or '", exchanges)}'");
        OnCommitted();
        foreach ((NewMessage message, PublishResult result) in messages.Zip(results))
        {
            if (message.MustRoute && !result.IsRouted)
            {
                channel.Return(message.Content);
            }
        }
    }

    /// <summary>Settles the messages of streams, which the engine does not track, and begins the next transaction.</summary>
    private void OnCommitted()
    {
        foreach ((SettleOutcome outcome, UnsettledMessage message) in _settled)
        {
            if (message.Receipt.IsOfStream)
            {
                channel.Settlements.Add(message.Receipt, outcome);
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
