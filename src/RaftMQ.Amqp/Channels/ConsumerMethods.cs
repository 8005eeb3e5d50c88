using RaftMQ.Broker.Queues;
using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp.Channels;

/// <summary>The methods of the class <c>basic</c> by which a client receives messages.</summary>
internal sealed class ConsumerMethods(AmqpChannel channel, QueueMethods queues) : IDisposable
{
    private const int MaxListedArgumentBytes = 1_024;

    private const int NoAck = 2;
    private const int Exclusive = 4;
    private const int NoWait = 8;

    private readonly Dictionary<string, AmqpConsumer> _consumers = [];
    private readonly Reservation _memory = channel.Connection.Memory.Reserve(MemoryUse.Buffered);

    /// <summary>Null until the client sets a prefetch that its consumers share, or cancels a consumer with messages.</summary>
    private SubscriptionPool? _pool;

    /// <summary>The prefetch count that the client has set for each new consumer; 0 for none.</summary>
    public int Prefetch { get; private set; }

    /// <summary>The prefetch count that the client has set with <c>global</c>; 0 for none.</summary>
    public int GlobalPrefetch => _pool?.Limit ?? 0;

    /// <summary>No consumer of the channel has a lower prefetch than this count. Null if there was no consumer.</summary>
    public int? LowestPrefetch { get; private set; }

    public bool HasAny => _consumers.Count > 0;

    /// <summary>The memory of the consumers.</summary>
    public long Bytes => _memory.Bytes;

    /// <summary>The queue of the last consume or get. Its diagnosis shows an unknown delivery tag, which has no queue.</summary>
    public QueueName? LastQueue { get; private set; }

    public ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload) => method switch
    {
        AmqpMethod.BasicQos => SetPrefetchAsync(payload),
        AmqpMethod.BasicConsume => ConsumeAsync(payload),
        AmqpMethod.BasicCancel => CancelAsync(payload),
        AmqpMethod.BasicGet => GetAsync(payload),
        AmqpMethod.BasicRecover or AmqpMethod.BasicRecoverAsync => RecoverAsync(method, payload),
        AmqpMethod.BasicCancelOk => ValueTask.CompletedTask,
        _ => throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method}"),
    };

    public AmqpConsumer[] Subscribed() =>
        [.. _consumers.Values.Where(consumer => consumer is { IsSubscribed: true, IsCancelled: false })];

    /// <inheritdoc cref="IListedChannels.ConsumersOf"/>
    public IEnumerable<ConsumerDetails> Describe(uint fromId) =>
        from consumer in Subscribed()
        where consumer.Subscription.Id >= fromId
        orderby consumer.Subscription.Id
        select new ConsumerDetails(
            consumer.Subscription.Id, consumer.Tag, $"{consumer.Queue}", consumer.NeedsNoAck, consumer.IsExclusive,
            consumer.PrefetchCount, ListedArguments(consumer).Encoded);

    /// <inheritdoc cref="Subscription.StopDeliveriesAsync"/>
    public Task StopDeliveriesAsync() =>
        Task.WhenAll(_consumers.Values.Select(consumer => consumer.Subscription.StopDeliveriesAsync()));

    /// <summary>Cancels all consumers, and returns their unsettled messages.</summary>
    public async Task EndAsync()
    {
        await Task.WhenAll(_consumers.Values.Select(consumer => consumer.Subscription.EndAsync()));
        _pool?.Release();
        _consumers.Clear();
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>
    /// Handles <c>basic.qos</c>. As in RabbitMQ, a running consumer keeps its own prefetch count, and a global count also limits
    /// the running consumers of classic queues.
    /// </summary>
    private async ValueTask SetPrefetchAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        if (reader.Long() != 0)
        {
            throw new AmqpException(ReplyCode.NotImplemented, "prefetch_size!=0");
        }

        int count = reader.Short();
        bool isGlobal = (reader.Octet() & 1) != 0;
        int shared = isGlobal ? count : 0;

        // As in RabbitMQ, the deliveries of a higher count follow the reply. Celery raises its count for each countdown task, and
        // sleeps for a second if the next task arrives while it waits for the reply.
        bool onlyRaises = GlobalPrefetch > 0 && shared > GlobalPrefetch;
        if (onlyRaises)
        {
            channel.Reply(AmqpMethod.BasicQosOk);
        }

        Prefetch = isGlobal ? Prefetch : count;
        await UpdateConsumersAsync(shared);
        if (!onlyRaises)
        {
            channel.Reply(AmqpMethod.BasicQosOk);
        }
    }

    private async ValueTask UpdateConsumersAsync(int shared)
    {
        // A new limit starts before the old one ends, so that no consumer is unlimited in between.
        if (shared > 0)
        {
            await (_pool ??= channel.Session.Consumers.CreatePool()).SetLimitAsync(shared);
            await ForEachAsync(consumer => ShareAsync(consumer, shared));
        }

        LowestPrefetch = null;
        await ForEachAsync(async consumer =>
        {
            if (UpdatePrefetch(consumer, shared))
            {
                await consumer.Subscription.SetPrefetchAsync(consumer.Prefetch);
            }
        });
        await (_pool?.SetLimitAsync(shared) ?? ValueTask.CompletedTask);
    }

    /// <summary>Changes many consumers at once, so that their requests share a commit.</summary>
    private async Task ForEachAsync(Func<AmqpConsumer, ValueTask> change)
    {
        const int MaxAtOnce = 100;
        foreach (AmqpConsumer[] together in _consumers.Values.ToArray().Chunk(MaxAtOnce))
        {
            await Task.WhenAll(together.Select(consumer => change(consumer).AsTask()));
        }
    }

    /// <summary>
    /// Applies the shared prefetch to a consumer. A consumer of a stream cannot join the pool. Such a consumer gets the shared
    /// count as a limit of its own.
    /// </summary>
    private async ValueTask ShareAsync(AmqpConsumer consumer, int shared)
    {
        if (shared == 0)
        {
            return;
        }

        // As in RabbitMQ, the prefetch limits a consumer that is already running only in a classic queue.
        consumer.QueueType ??= await TypeOfAsync(consumer.Queue);
        consumer.SharesPrefetch |= consumer.QueueType == QueueType.Classic || !consumer.IsSubscribed;
        if (consumer is { SharesPrefetch: true, Subscription.Pool: null, QueueType: QueueType.Classic or QueueType.Quorum })
        {
            await consumer.Subscription.JoinAsync(_pool!);
        }
    }

    private async ValueTask<QueueType?> TypeOfAsync(QueueName queue) =>
        (await channel.Session.Queues.FindAsync(queue))?.Settings.Type;

    /// <inheritdoc cref="AmqpConsumer.UpdatePrefetch"/>
    private bool UpdatePrefetch(AmqpConsumer consumer, int shared)
    {
        bool hasChanged = consumer.UpdatePrefetch(own: consumer.PrefetchCount, shared);
        int lowest = Math.Min(consumer.Prefetch.Messages, shared > 0 && consumer.SharesPrefetch ? shared : int.MaxValue);
        LowestPrefetch = Math.Min(LowestPrefetch ?? int.MaxValue, lowest);
        return hasChanged;
    }

    private async ValueTask ConsumeAsync(ReadOnlyMemory<byte> payload)
    {
        (QueueName queue, string ownTag, byte flags, long? priority, FieldTable arguments) = ReadConsume(payload);
        LastQueue = queue;
        string tag = ownTag.Length > 0 ? ownTag : QueueNames.Random("amq.ctag-");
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
                ReplyCode.PreconditionFailed, $"invalid arg 'x-priority' for {Describe(queue)}: expected integer");
        }

        (StreamArguments stream, string? idle) = await ReadStreamArgumentsAsync(queue, arguments, ownTag);
        var consumer = new AmqpConsumer(channel, tag)
        {
            Queue = queue,
            NeedsNoAck = (flags & NoAck) != 0,
            NoWait = (flags & NoWait) != 0,
            IsExclusive = (flags & Exclusive) != 0,
            Arguments = arguments,
            IdleArgument = idle,
            PrefetchCount = Prefetch,
        };
        await SubscribeAsync(consumer, priority.Value, stream);
    }

    private async ValueTask<(StreamArguments Stream, string? IdleArgument)> ReadStreamArgumentsAsync(
        QueueName queue, FieldTable arguments, string tag)
    {
        string? name = StreamArguments.FirstIn(arguments);
        QueueInfo? found = name is not null ? await queues.RequireAsync(queue)
            : StreamArguments.HasPriority(arguments) || StreamArguments.HasTracking(arguments)
                ? await channel.Session.Queues.FindAsync(queue)
            : null;
        string? idle = StreamArguments.WithoutEffect(arguments, found is { Settings.IsStream: true }, tag);
        if (found is { Settings.IsStream: true })
        {
            return (StreamArguments.Read(Describe(queue), arguments, tag), idle);
        }

        return name is null ? (StreamArguments.None, idle) : throw new AmqpException(
            ReplyCode.PreconditionFailed, $"invalid arg '{name}' for {Describe(queue)}: the queue is not a stream");
    }

    private string Describe(QueueName queue) => $"queue '{queue}' in vhost '{channel.Session.VirtualHost.Name}'";

    private async Task SubscribeAsync(AmqpConsumer consumer, long priority, StreamArguments stream)
    {
        _consumers.Add(consumer.Tag, consumer);
        _memory.Add(consumer.Bytes);
        try
        {
            await ShareAsync(consumer, GlobalPrefetch);
            UpdatePrefetch(consumer, GlobalPrefetch);
            await consumer.Subscription.StartAsync(
                consumer.Queue, consumer.Prefetch, priority, consumer.IsExclusive, consumer.NeedsNoAck, stream);
            _memory.Add(consumer.Subscription.StreamBytes);
        }
        catch (ProblemException refused)
        {
            Forget(consumer);
            throw channel.Connection.RefusalOf(refused.Problem, $"queue '{consumer.Queue}'");
        }
    }

    /// <summary>Removes the consumers of deleted queues, so that the client can use their consumer tags again.</summary>
    private void RemoveCancelled()
    {
        foreach (AmqpConsumer cancelled in _consumers.Values.Where(consumer => consumer.IsCancelled).ToList())
        {
            cancelled.Subscription.Release();
            Forget(cancelled);
        }
    }

    private void Forget(AmqpConsumer consumer)
    {
        // The messages in the outbox may still refer to the consumer.
        _memory.Release(consumer.Bytes);
        channel.Connection.Outbox.CountUntilSent(consumer.Bytes);
        _consumers.Remove(consumer.Tag);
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

    /// <summary>
    /// Reads the arguments of <c>basic.consume</c>. The priority is null if <c>x-priority</c> is not an integer.
    /// </summary>
    private (QueueName Queue, string Tag, byte Flags, long? Priority, FieldTable Arguments) ReadConsume(
        ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        (QueueName queue, string tag, byte flags) = (queues.Named(reader.ShortBytes()), reader.ShortText(), reader.Octet());
        long? priority = 0;
        var arguments = new FieldTable(reader.Table().Encoded.ToArray());
        foreach (Field argument in arguments)
        {
            priority = !argument.Name.Span.SequenceEqual("x-priority"u8) ? priority : argument.ToObject() as long?;
        }

        return (queue, tag, flags, priority, arguments);
    }

    private async ValueTask CancelAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        (string tag, byte flags) = (reader.ShortText(), reader.Octet());
        if (_consumers.TryGetValue(tag, out AmqpConsumer? consumer))
        {
            bool mayHold = channel.Unsettled.Count > 0 && !consumer.NeedsNoAck;
            await consumer.Subscription.CancelAsync(mayHold ? _pool ??= channel.Session.Consumers.CreatePool() : null);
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
    }

    private async ValueTask GetAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        (QueueName queue, bool needsNoAck) = (queues.Named(reader.ShortBytes()), reader.Octet() != 0);
        LastQueue = queue;
        var options = new ReceiveOptions(MaxMessages: 1) { SettleWith = needsNoAck ? SettleOutcome.Accept : null };
        Task get = channel.Session.Messages.ReceiveAsync(queue, options, SendAsync);
        await channel.Connection.ExecuteAsync(get, $"queue '{queue}'");

        Task SendAsync(ReceiveResult received)
        {
            if (received.Messages is [var message])
            {
                channel.LastGet = new GetReply(channel, queue, needsNoAck, received.Ready);
                channel.LastGet.Send(message.Delivery, message.Payload);
            }
            else
            {
                channel.Connection.Counters.Add(ClientEvent.EmptyGet);
                channel.Reply(AmqpMethod.BasicGetEmpty, writer => writer.Octet(0));
            }

            return Task.CompletedTask;
        }
    }

    /// <summary>Handles <c>basic.recover</c>: returns all messages that the client has not settled to their queues.</summary>
    private ValueTask RecoverAsync(AmqpMethod method, ReadOnlyMemory<byte> payload)
    {
        if ((new ArgumentReader(payload).Octet() & 1) == 0)
        {
            throw new AmqpException(ReplyCode.NotImplemented, "requeue=false");
        }

        channel.ReturnAll(SettleOutcome.Nack);
        if (method == AmqpMethod.BasicRecover)
        {
            channel.Reply(AmqpMethod.BasicRecoverOk);
        }

        return ValueTask.CompletedTask;
    }

    private static FieldTable ListedArguments(AmqpConsumer consumer) => consumer.WithoutEffect is { } idle
        ? FieldTable.Join([.. Listed(consumer.Arguments), .. FieldTable.Of([new("raftmq_no_effect", idle)])])
        : Listed(consumer.Arguments);

    /// <summary>Replaces large arguments with their size. Otherwise a client could make each list of consumers huge.</summary>
    private static FieldTable Listed(FieldTable arguments) => arguments.Encoded.Length <= MaxListedArgumentBytes ? arguments
        : FieldTable.Of([new("raftmq_omitted_bytes", (long)arguments.Encoded.Length)]);
}
