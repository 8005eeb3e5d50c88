using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// What a client does in a transaction, until it commits. Then all of it is one request: all or
/// nothing.
/// </summary>
internal sealed class ChannelTransaction(AmqpChannel channel)
{
    /// <summary>The place of a message in a list that grows by doubling, and the headers of its arrays.</summary>
    private const int PublishBytes = 384;
    private const int SettlementBytes = 96;

    private readonly List<Publish> _publishes = [];
    private readonly List<(SettleOutcome Outcome, UnsettledMessage Message)> _settled = [];

    private long _bytes;
    private long _reservedBytes;

    /// <summary>Whether the channel works in transactions.</summary>
    public bool IsOn { get; private set; }

    /// <summary>Keeps a copy of a message until the client commits.</summary>
    public void Add(in Publish publish)
    {
        if (_publishes.Count == Transaction.MaxPublishes)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed, $"a transaction may publish {Transaction.MaxPublishes} messages; commit earlier");
        }

        int maxBytes = channel.Session.Queues.Status.Limits?.MaxTransactionBytes ?? MessageContent.MaxBodyBytes;
        if (_publishes.Count > 0 && _bytes + publish.Content.EncodedBytes > maxBytes)
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, $"a transaction may publish {maxBytes} bytes; commit earlier");
        }

        MessageContent content = publish.Content;
        Reserve(content.EncodedBytes + PublishBytes);
        _bytes += content.EncodedBytes;
        _publishes.Add(publish with
        {
            Content = new MessageContent(content.Exchange.ToArray(), content.RoutingKey.ToArray(), content.Body.ToArray())
            {
                Properties = content.Properties.ToArray(),
            },
        });
    }

    public void Add(SettleOutcome outcome, List<UnsettledMessage> messages)
    {
        // First, so that the rollback after a refusal finds them.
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

    /// <summary>Forgets what was published. What was settled is unsettled again.</summary>
    public void Rollback()
    {
        channel.Unsettled.Return(_settled.Select(settled => settled.Message));
        Clear();
    }

    private async ValueTask CommitAsync()
    {
        var groups = _settled.GroupBy(settled => (settled.Message.Queue, settled.Outcome)).ToList();
        if (_settled.Count > ReceiptList.MaxReceipts || groups.Count > Transaction.MaxOperations)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                $"a transaction may settle {ReceiptList.MaxReceipts} messages of {Transaction.MaxOperations} queues; "
                    + "commit earlier");
        }

        Settle[] settles =
        [
            .. groups.Select(group =>
                new Settle(
                    group.Key.Queue, group.Key.Outcome, ReceiptList.Of([.. group.Select(settled => settled.Message.Receipt)]))),
        ];
        Publish[] publishes = [.. _publishes];
        Publish[] optional = [.. publishes.Select(publish => publish with { MustRoute = false, MayBePartial = false })];
        if (settles.Length + publishes.Length > 0)
        {
            IEnumerable<Utf8Text> exchanges = publishes.Select(publish => new Utf8Text(publish.Content.Exchange)).Distinct();
            OperationResult result = await channel.Session.DoAsync(
                new Transaction(settles, optional) { SkipsDeletedQueues = true },
                $"exchange '{string.Join("' or '", exchanges)}'");
            Clear();
            Array.ForEach(settles, settle => channel.Session.DeadLetters.OnSettled(settle, Task.CompletedTask));
            foreach ((Publish publish, RequestResult reply) in publishes.Zip(result.Published))
            {
                if (publish.MustRoute && reply.Count == 0)
                {
                    channel.Return(publish.Content);
                }
            }
        }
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
        channel.Unsettled.EndTransaction();
        (_publishes.Capacity, _settled.Capacity) = (0, 0);
    }
}
