namespace RaftMQ.Amqp.Channels;

/// <summary>Collects the publishes and settlements of a transaction. The commit submits them as one atomic request.</summary>
internal sealed class ChannelTransaction(AmqpChannel channel)
{
    /// <summary>
    /// The memory overhead of one published message: its slot in a list that grows by doubling, and the headers of its arrays.
    /// </summary>
    private const int PublishBytes = 384;
    private const int SettlementBytes = 96;

    private readonly List<NewMessage> _publishes = [];
    private readonly List<(SettleOutcome Outcome, UnsettledMessage Message)> _settled = [];

    private long _bytes;
    private long _reservedBytes;

    /// <summary>Whether the client has sent <c>tx.select</c>.</summary>
    public bool IsOn { get; private set; }

    /// <summary>Checks a published message, and keeps a copy of the message until the client commits.</summary>
    public async ValueTask AddAsync(NewMessage message)
    {
        await channel.Session.Messages.CheckTransactionMessageAsync(message, earlierBytes: _bytes);
        if (_publishes.Count == MessageSession.MaxTransactionMessages)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"a transaction may publish {MessageSession.MaxTransactionMessages} messages; commit earlier");
        }

        MessageContent content = message.Content;
        Reserve(content.EncodedBytes + message.Id.Length + PublishBytes);
        _bytes += content.EncodedBytes;
        _publishes.Add(message.Copy());
    }

    public void Add(SettleOutcome outcome, List<UnsettledMessage> messages)
    {
        // Add the messages before reserving memory: if the reservation is refused, the rollback must find them in the list.
        _settled.AddRange(messages.Select(message => (outcome, message)));
        Reserve((long)messages.Count * SettlementBytes);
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
                IsOn = true;
                channel.Reply(AmqpMethod.TxSelectOk);
                break;
            case AmqpMethod.TxCommit:
                await CommitAsync();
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
        channel.Unsettled.Return(_settled.Select(settled => settled.Message));
        Clear();
    }

    private async ValueTask CommitAsync()
    {
        SettledReceipts[] settlements =
        [
            .. from settled in _settled
               where !settled.Message.Receipt.IsOfStream
               group settled.Message.Receipt.Receipt by (settled.Message.Queue, settled.Outcome) into receipts
               select new SettledReceipts(receipts.Key.Queue, receipts.Key.Outcome, [.. receipts]),
        ];
        if (_settled.Count > MessageSession.MaxTransactionReceipts || settlements.Length > MessageSession.MaxTransactionParts)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"a transaction may settle {MessageSession.MaxTransactionReceipts} messages of "
                    + $"{MessageSession.MaxTransactionParts} queues; commit earlier");
        }

        NewMessage[] messages = [.. _publishes];
        if (settlements.Length + messages.Length == 0)
        {
            OnCommitted();
            return;
        }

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

    private void Reserve(long bytes)
    {
        channel.Memory.Reserve(bytes);
        _reservedBytes += bytes;
    }

    private void Clear()
    {
        channel.Memory.Release(_reservedBytes);
        (_bytes, _reservedBytes) = (0, 0);
        _publishes.Clear();
        _settled.Clear();
        (_publishes.Capacity, _settled.Capacity) = (0, 0);
    }
}
