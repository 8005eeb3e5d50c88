using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Channels;

/// <summary>The methods of the class basic by which a client gets messages.</summary>
internal sealed class ConsumerMethods(AmqpChannel channel, QueueMethods queues)
{
    private const int NoAck = 2;
    private const int Exclusive = 4;
    private const int NoWait = 8;

    private readonly Dictionary<string, AmqpConsumer> _consumers = [];
    private readonly GetMethod _get = new(channel, queues);
    private int _prefetch;

    /// <summary>The prefetch count of each consumer: the lower one of the limits that are set, or 0.</summary>
    private int PrefetchOfEach => (_prefetch, channel.Prefetch?.Limit ?? 0) switch
    {
        (0, int shared) => shared,
        (int own, 0) => own,
        (int own, int shared) => Math.Min(own, shared),
    };

    public ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload) => method switch
    {
        AmqpMethod.BasicQos => SetCreditAsync(payload),
        AmqpMethod.BasicConsume => ConsumeAsync(payload),
        AmqpMethod.BasicCancel => CancelAsync(payload),
        AmqpMethod.BasicGet => _get.HandleAsync(payload),
        AmqpMethod.BasicRecover or AmqpMethod.BasicRecoverAsync => Recover(method, payload),
        AmqpMethod.BasicCancelOk => ValueTask.CompletedTask,
        _ => throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method}"),
    };

    /// <inheritdoc cref="AmqpConsumer.StopDeliveriesAsync"/>
    public Task StopDeliveriesAsync() => Task.WhenAll(_consumers.Values.Select(consumer => consumer.StopDeliveriesAsync()));

    /// <summary>Cancels all consumers. The messages that they hold return.</summary>
    public async Task EndAsync()
    {
        foreach (AmqpConsumer consumer in _consumers.Values)
        {
            var cancel = new Cancel(consumer.Number, ReturnHeld: true);
            await channel.Session.DoOrRepeatAsync(QueueRequest.Of(cancel), consumer);
            channel.Session.ReleaseId(consumer.Number);
        }

        _consumers.Clear();
    }

    /// <summary>Holds for running consumers, too. So a client may change its pace at any
    /// time.</summary>
    private async ValueTask SetCreditAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        if (reader.Long() != 0)
        {
            throw new AmqpException(ReplyCode.NotImplemented, "prefetch_size!=0");
        }

        int count = reader.Short();
        bool isGlobal = (reader.Octet() & 1) != 0;
        if (isGlobal)
        {
            (channel.Prefetch ??= new SharedPrefetch(channel)).Limit = count;
        }
        else
        {
            _prefetch = count;
            channel.Prefetch?.Limit = 0;
        }

        foreach (AmqpConsumer consumer in _consumers.Values)
        {
            await channel.Session.DoIfFoundAsync(consumer.CreditFor(PrefetchOfEach), $"consumer '{consumer.Tag}'");
        }

        channel.Reply(AmqpMethod.BasicQosOk);
    }

    private async ValueTask ConsumeAsync(ReadOnlyMemory<byte> payload)
    {
        (QueueName queue, string tag, byte flags, long? priority) = ReadConsume(payload);
        tag = tag.Length > 0 ? tag : $"amq.ctag-{channel.Session.NextId()}";
        if (queue.ToString() == DirectReplies.QueueName)
        {
            BeginReplies(tag, flags);
            return;
        }

        RemoveCancelled();
        if (_consumers.ContainsKey(tag))
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"attempt to reuse consumer tag '{tag}'");
        }

        if (priority is null)
        {
            await queues.RequireAsync(queue);
            throw new AmqpException(
                ReplyCode.PreconditionFailed, $"invalid arg 'x-priority' for queue '{queue}': expected integer");
        }

        if (channel.Prefetch is { Limit: > 0 }
            && await channel.Session.ReadAsync(state => state.FindQueue(queue)?.Settings.Type) == QueueType.Quorum)
        {
            throw new AmqpException(
                ReplyCode.NotImplemented,
                $"queue '{queue}' in vhost '{channel.Session.VirtualHost.Name}' does not support global qos; turn global off");
        }

        var consumer = new AmqpConsumer(channel, tag, needsNoAck: (flags & NoAck) != 0, repliesAtOnce: (flags & NoWait) == 0)
        {
            Queue = queue,
        };
        _consumers.Add(tag, consumer);
        channel.Memory.Add(consumer.Bytes);
        Credit credit = consumer.CreditFor(PrefetchOfEach);
        var subscribe = new Subscribe(queue, consumer.Number, channel.Session.Number, credit.Messages)
        {
            Mode = credit.Mode,
            User = channel.Session.UserTag,
            Priority = priority.Value,
            Exclusive = (flags & Exclusive) != 0,
        };
        try
        {
            await channel.Session.DoAsync(subscribe, $"queue '{queue}'", consumer);
        }
        catch (AmqpException refused)
        {
            _consumers.Remove(tag);
            Forget(consumer);
            if (!refused.IsIdInUse)
            {
                throw;
            }

            await ConsumeAsync(payload);
        }
    }

    /// <summary>Forgets the consumers of deleted queues, so that their tags are free.</summary>
    private void RemoveCancelled()
    {
        foreach (AmqpConsumer cancelled in _consumers.Values.Where(consumer => consumer.IsCancelled).ToList())
        {
            _consumers.Remove(cancelled.Tag);
            Forget(cancelled);
        }
    }

    private void Forget(AmqpConsumer consumer)
    {
        channel.Session.ReleaseId(consumer.Number);
        channel.Memory.FreeAfterOutbox(consumer.Bytes);
        if (_consumers.Count < _consumers.Capacity / 8)
        {
            _consumers.TrimExcess();
        }
    }

    private void BeginReplies(string tag, byte flags)
    {
        if ((flags & NoAck) == 0 || channel.Replies.IsOn)
        {
            throw new AmqpException(
                ReplyCode.PreconditionFailed,
                channel.Replies.IsOn ? "reply consumer already set" : "reply consumer cannot acknowledge");
        }

        if ((flags & NoWait) == 0)
        {
            channel.Reply(AmqpMethod.BasicConsumeOk, writer => writer.ShortText(tag));
        }

        channel.Replies.Begin(tag);
    }

    /// <summary>The priority is null if it is no integer.</summary>
    private (QueueName Queue, string Tag, byte Flags, long? Priority) ReadConsume(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        (QueueName queue, string tag, byte flags) = (queues.Named(reader.ShortBytes()), reader.ShortText(), reader.Octet());
        long? priority = 0;
        foreach (Field argument in reader.Table())
        {
            priority = !argument.Name.Span.SequenceEqual("x-priority"u8) ? priority : argument.ToObject() as long?;
        }

        return (queue, tag, flags, priority);
    }

    private async ValueTask CancelAsync(ReadOnlyMemory<byte> payload)
    {
        (string tag, byte flags) = Read();
        if (_consumers.Remove(tag, out AmqpConsumer? consumer))
        {
            // The client may still settle what it has.
            await channel.Session.DoIfFoundAsync(new Cancel(consumer.Number, ReturnHeld: false), $"consumer '{tag}'", consumer);
            consumer.OnCancelled();
            Forget(consumer);
        }
        else if (channel.Replies.Has(tag))
        {
            channel.Replies.End();
        }

        if ((flags & 1) == 0)
        {
            channel.Reply(AmqpMethod.BasicCancelOk, writer => writer.ShortText(tag));
        }

        (string, byte) Read()
        {
            var reader = new ArgumentReader(payload);
            return (reader.ShortText(), reader.Octet());
        }
    }

    /// <summary>Returns all messages that the client has not settled.</summary>
    private ValueTask Recover(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        if ((new ArgumentReader(payload).Octet() & 1) == 0)
        {
            throw new AmqpException(ReplyCode.NotImplemented, "requeue=false");
        }

        channel.ReturnAll();
        if (method == AmqpMethod.BasicRecover)
        {
            channel.Reply(AmqpMethod.BasicRecoverOk);
        }

        return ValueTask.CompletedTask;
    }
}
