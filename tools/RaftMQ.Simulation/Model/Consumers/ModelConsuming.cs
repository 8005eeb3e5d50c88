using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// The operations of consumers. Each method starts with its checks, in the order in which the engine makes them.
/// </summary>
internal sealed class ModelConsuming(ModelEngine engine)
{
    private int _lastConsumer;

    public RequestResult Do(Receive receive)
    {
        (ModelQueue? queue, Refusal refusal) = engine.Find(receive.Queue, receive.Session);
        refusal = refusal != Refusal.None ? refusal
            : queue!.Settings.IsStream ? Refusal.IsStream
            : queue.Settings is { SingleActiveConsumer: true, Type: not QueueType.Classic } ? Refusal.SingleActiveConsumer
            : receive.Consumer != 0 && FindConsumer(receive.Consumer).Consumer is not null ? Refusal.ConsumerExists
            : Refusal.None;
        RequestResult refused = refusal != Refusal.None || receive.Consumer == 0 ? new RequestResult { Refusal = refusal }
            : engine.Shared.CheckConsumer(receive.Queue.VirtualHost, receive.User);
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        engine.MarkChanged(queue!);
        queue!.UsedMs = engine.NowMs;
        int first = engine.Results.Deliveries.Count;
        int count = queue.Deliver(receive, HolderOf(receive));
        if (receive.Consumer != 0 && count > 0)
        {
            queue.Consumers.Add(new ModelConsumer
            {
                Id = HolderOf(receive),
                Session = engine.SessionOf(receive.Session),
                Since = ++_lastConsumer,
                User = receive.User,
                AutoAck = receive.AutoAck,
                IsCancelled = true,
            });
        }

        if (receive is { RemoveAtDeadline: true, LeaseMs: 0 })
        {
            engine.Results.Deliveries[first..].ForEach(delivery => queue.LeaveGroup(queue.Find(delivery.Message.Position)!));
        }

        uint left = (uint)queue.Messages.Count(message => message.Holder is 0 or Holder.Blocked);
        return new RequestResult { Received = new(queue.Id, first, count, left) };
    }

    public RequestResult Do(Settle settle)
    {
        ModelQueue? queue = engine.Queues.Find(queue => queue.Id == settle.Queue);
        int first = engine.Results.Settled.Count;
        foreach (Receipt receipt in settle.Receipts)
        {
            engine.Results.Settled.Add(queue?.Settle(receipt, settle) ?? SettleResult.Gone);
            engine.Work += engine.Limits.WorkPerMessage;
        }

        if (queue is not null)
        {
            engine.MarkChanged(queue);
        }

        return new RequestResult { Settled = new(first, settle.Receipts.Count) };
    }

    public RequestResult Do(Subscribe subscribe)
    {
        (ModelQueue? queue, Refusal refusal) = engine.Find(subscribe.Queue, subscribe.Session);
        bool isShared = queue?.Role == QueueRole.SharedSubscription && engine.Sessions.ClaimedBy(subscribe.Session) is not null;
        refusal = isShared ? Refusal.None : refusal;
        refusal = refusal != Refusal.None ? refusal
            : FindConsumer(subscribe.Consumer).Consumer is not null ? Refusal.ConsumerExists
            : queue!.Settings.Type is QueueType.Quorum or QueueType.Stream ? Refusal.None
            : queue.Consumers.Any(other => other.IsActive && (other.IsExclusive || subscribe.Exclusive))
                || (subscribe.Exclusive && queue.Settings is { Type: QueueType.Classic, SingleActiveConsumer: true })
                ? Refusal.ExclusiveConsumer
            : Refusal.None;
        RequestResult refused = refusal != Refusal.None ? new RequestResult { Refusal = refusal }
            : engine.Shared.CheckConsumer(subscribe.Queue.VirtualHost, subscribe.User);
        return refused.Refusal != Refusal.None ? refused : Add(queue!, subscribe);
    }

    /// <summary>Adds a consumer that has passed all checks.</summary>
    public RequestResult Add(ModelQueue queue, Subscribe subscribe)
    {
        bool isQuorum = queue.Settings.Type == QueueType.Quorum;
        queue.Subscribe(new ModelConsumer
        {
            Id = Holder.Of(engine.Run, subscribe.Consumer),
            Session = engine.SessionOf(subscribe.Session),
            Since = ++_lastConsumer,
            Priority = subscribe.Priority,
            IsExclusive = subscribe.Exclusive && !isQuorum && !queue.Settings.IsStream,
            User = subscribe.User,
            Prefetch = queue.Settings.IsStream ? 0 : subscribe.Prefetch,
            FirstPrefetch = isQuorum ? subscribe.Prefetch : 0,
            IsMetered = IsMetered(queue, subscribe.Mode),
            AutoAck = subscribe.AutoAck,
            Pool = subscribe.Pool == 0 || queue.Settings.IsStream ? null
                : engine.Pools.SetLimit(subscribe.Pool, subscribe.PoolLimit),
        });
        engine.MarkChanged(queue);
        return new RequestResult { Subscribed = new(queue.Id, queue.Settings.IsStream ? (long)queue.NextSequence - 1 : null) };
    }

    public RequestResult Do(SetPrefetch prefetch)
    {
        (ModelQueue? queue, ModelConsumer? consumer) = FindConsumer(prefetch.Consumer);
        if (consumer is null || queue!.Settings.IsStream)
        {
            return new RequestResult { Refusal = consumer is null ? Refusal.NoSuchConsumer : Refusal.IsStream };
        }

        if (prefetch.Mode == PrefetchMode.Drain)
        {
            return new RequestResult { Drained = consumer.IsActive ? Drain(queue, consumer, prefetch) : default };
        }

        bool hadSpace = queue.HasSpace(consumer);
        if (prefetch.Mode != PrefetchMode.More)
        {
            consumer.Prefetch = prefetch.Messages;
            consumer.IsMetered = IsMetered(queue, prefetch.Mode);
        }
        else if (consumer.IsMetered)
        {
            consumer.Prefetch = Math.Min(consumer.Prefetch + prefetch.Messages, Subscribe.MaxPrefetch);
        }

        queue.Rejoin(consumer, hadSpace, queue.HasReady);
        engine.MarkChanged(queue);
        return default;
    }

    public RequestResult Do(SharePrefetch share)
    {
        (ModelQueue? queue, ModelConsumer? consumer) = FindConsumer(share.Consumer);
        if (share.Consumer != 0 && (consumer is null || queue!.Settings.IsStream))
        {
            return new RequestResult { Refusal = consumer is null ? Refusal.NoSuchConsumer : Refusal.IsStream };
        }

        ModelPool pool = engine.Pools.SetLimit(share.Pool, share.Messages);
        consumer?.Pool ??= pool;
        return default;
    }

    public RequestResult Do(Cancel cancel)
    {
        (ModelQueue? queue, ModelConsumer? consumer) = FindConsumer(cancel.Consumer);
        if (consumer is null)
        {
            return new RequestResult { Refusal = Refusal.NoSuchConsumer };
        }

        queue!.Unsubscribe(consumer, ends: cancel.ReturnHeld, withNode: false);
        queue.RemoveConsumersWithoutMessages();
        engine.MarkChanged(queue);
        return default;
    }

    /// <summary>The holder id for the messages that a receive request returns.</summary>
    public ulong HolderOf(Receive receive) =>
        receive.Consumer == 0 ? Holder.OfReceive(engine.Index, engine.Place) : Holder.Of(engine.Run, receive.Consumer);

    public (ModelQueue? Queue, ModelConsumer? Consumer) FindConsumer(uint id) => engine.Queues
        .SelectMany(queue => queue.Consumers, (queue, consumer) => (queue, consumer))
        .FirstOrDefault(pair => pair.consumer.Id == Holder.Of(engine.Run, id));

    private static bool IsMetered(ModelQueue queue, PrefetchMode mode) =>
        mode == PrefetchMode.Credit || (mode == PrefetchMode.Metered && queue.Settings.Type != QueueType.Quorum);

    private Drained Drain(ModelQueue queue, ModelConsumer consumer, SetPrefetch drain)
    {
        Do(drain with { Mode = PrefetchMode.Credit });
        int work = Math.Max(1, engine.Limits.WorkPerRequest);
        for (; work > 0 && queue.HasWork; work--)
        {
            queue.Serve();
        }

        var drained = new Drained(drain.Messages - consumer.Prefetch, MayHaveMore: work == 0 || consumer.Prefetch == 0);
        engine.Record(drained.Messages > 0 ? "drains messages" : "drains nothing");
        Do(drain with { Mode = PrefetchMode.Credit, Messages = 0 });
        return drained;
    }
}
