namespace RaftMQ.Queues.Consumers;

internal sealed class Receiving(
    EngineState state, RequestScope scope, MessageMoves moves, Grouping grouping, Unpacking unpacking)
{
    public RequestResult Execute(in Receive receive)
    {
        if (Check(receive) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(receive.Queue)!;
        int first = scope.Results.Deliveries.Count;
        Consumer? consumer = receive.Consumer == 0 ? null : AddConsumer(queue, receive);
        Deliver(queue, receive, consumer?.Id ?? Holder.OfReceive(state.LastIndex, scope.Place), consumer);
        queue.UsedAtMs = state.NowMs;
        if (consumer is { Held: 0 })
        {
            // The request got no message, so remove its new consumer directly. No client has seen this consumer, so the removal
            // must not trigger the auto-deletion of the queue.
            queue.Consumers.Remove(consumer);
            state.Consumers.Remove(consumer);
        }

        // These messages stay only for a repeated request, and nobody will settle them. They must not block their groups.
        for (int i = first; receive is { RemoveAtDeadline: true, LeaseMs: 0 } && i < scope.Results.Deliveries.Count; i++)
        {
            grouping.Leave(queue, scope.Results.Deliveries[i].Position);
        }

        scope.Change(queue);
        uint ready = uint.CreateSaturating(queue.Messages.Ready + queue.Messages.Blocked);
        return new RequestResult { Received = new(queue.Id, first, scope.Results.Deliveries.Count - first, ready) };
    }

    private RequestResult Check(in Receive receive)
    {
        if (state.Queues.Find(receive.Queue) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        bool isIdTaken = receive.Consumer != 0 && state.Consumers.Find(Holder.Of(scope.Run, receive.Consumer)) is not null;
        Refusal refusal = queue.Settings switch
        {
            _ when queue.IsLockedFor(scope.Run, receive.Session) => Refusal.Locked,
            _ when !queue.Traits.HoldsDeliveries => Refusal.IsStream,
            { SingleActiveConsumer: true, Type: not QueueType.Classic } => Refusal.SingleActiveConsumer,
            _ => isIdTaken ? Refusal.ConsumerExists : Refusal.None,
        };
        return refusal == Refusal.None && receive.Consumer != 0
            ? state.CheckConsumer(queue.Host, queue.Consumers.Count == 0, receive.User)
            : new RequestResult { Refusal = refusal };
    }

    private void Deliver(Queue queue, in Receive receive, ulong holder, Consumer? consumer)
    {
        long until = receive.LeaseMs > 0 ? state.NowMs + receive.LeaseMs
            : receive.RemoveAtDeadline ? state.NowMs + state.Limits.IdempotencyKeyWindowMs : long.MaxValue;
        Message.Flag flags = receive.RemoveAtDeadline ? Message.Flag.RemoveAtDeadline : Message.Flag.None;
        int work = queue.IsPaused ? 0 : state.Limits.WorkPerRequest + receive.MaxMessages;
        for (; work > 0 && queue.Messages.TryGetFirstOf(Holder.Isolated, 0, out StoredMessage suspect); work--)
        {
            if (moves.TryDeliver(queue, suspect, holder, consumer, until, flags | Message.Flag.Alone))
            {
                return;
            }
        }

        (int count, long bytes) = (0, 0);
        for (; work > 0 && count < receive.MaxMessages && queue.Messages.TryGetHead(out StoredMessage ready); work--)
        {
            bool isTooLarge = count > 0 && receive.MaxBytes > 0 && bytes + ready.Message.Length > receive.MaxBytes;
            if (isTooLarge || !unpacking.TryForReceive(queue, ready, receive))
            {
                return;
            }

            if (moves.TryDeliver(queue, ready, holder, consumer, until, flags))
            {
                count++;
                bytes += ready.Message.Length;
            }
        }

        // A classic queue now removes the expired messages at its head, so that the reported ready count does not include them.
        for (work = queue.Settings.Type == QueueType.Classic ? work : 0;
            work > 0 && queue.Messages.TryGetHead(out StoredMessage next) && moves.IsExpired(queue, next.Message);
            work--)
        {
            if (!moves.TryGiveUpReady(queue, next, DeathReason.Expired))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Creates the consumer that holds the messages of a receive request. The consumer is created as cancelled, so that it gets
    /// no later deliveries.
    /// </summary>
    private Consumer AddConsumer(Queue queue, in Receive receive)
    {
        var consumer = new Consumer(
            Holder.Of(scope.Run, receive.Consumer),
            Holder.Of(scope.Run, receive.Session),
            state.Consumers.NextSince++,
            queue.Id,
            0,
            isExclusive: false)
        {
            User = receive.User,
            AutoAck = receive.AutoAck,
            Rank = (ushort)(queue.Settings.Type == QueueType.Quorum ? Subscribe.MaxPrefetch : 0),
            IsCancelled = true,
        };
        state.Consumers.Add(consumer);
        queue.Consumers.Add(consumer);
        return consumer;
    }
}
