using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>Carries out <see cref="Take"/>.</summary>
internal sealed class Taking(EngineState state, RequestScope scope, MessageMoves moves)
{
    public RequestResult Execute(in Take take)
    {
        if (Check(take) is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(take.Queue)!;
        int first = scope.Results.Deliveries.Count;
        Consumer? consumer = take.Consumer == 0 ? null : AddConsumer(queue, take);
        HandOut(queue, take, consumer?.Id ?? Holder.OfTake(state.LastIndex, scope.Place), consumer);
        queue.UsedAtMs = state.NowMs;
        if (consumer is { Held: 0 })
        {
            // It never existed for others, so the queue has not lost a consumer.
            queue.Consumers.Remove(consumer);
            state.Consumers.Remove(consumer);
        }

        scope.Change(queue);
        uint ready = consumer is null ? 0 : uint.CreateSaturating(queue.Messages.Ready);
        return new RequestResult { Received = new(queue.Number, first, scope.Results.Deliveries.Count - first, ready) };
    }

    private RequestResult Check(in Take take)
    {
        if (state.Queues.Find(take.Queue) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        Refusal refusal = queue.IsLockedFor(scope.Run, take.Session) ? Refusal.Locked
            : queue.Settings is { SingleActiveConsumer: true, Type: not QueueType.Classic } ? Refusal.SingleActiveConsumer
            : take.Consumer != 0 && state.Consumers.Find(Holder.Of(scope.Run, take.Consumer)) is not null ? Refusal.ConsumerExists
            : Refusal.None;
        return refusal == Refusal.None && take.Consumer != 0 ? state.CheckConsumer(queue, take.User)
            : new RequestResult { Refusal = refusal };
    }

    private void HandOut(Queue queue, in Take take, ulong holder, Consumer? consumer)
    {
        long until = take.LeaseMs > 0 ? state.NowMs + take.LeaseMs
            : take.RemoveAtDeadline ? state.NowMs + state.Limits.IdempotencyKeyWindowMs : long.MaxValue;
        Message.Flag flags = take.RemoveAtDeadline ? Message.Flag.RemoveAtDeadline : Message.Flag.None;
        int work = state.Limits.WorkPerRequest + take.MaxMessages;
        for (; work > 0 && queue.Messages.TryGetFirstOf(Holder.Isolated, 0, out StoredMessage suspect); work--)
        {
            if (moves.TryHandOut(queue, suspect, holder, consumer, until, flags | Message.Flag.Alone))
            {
                return;
            }
        }

        (int count, long bytes) = (0, 0);
        for (; work > 0 && count < take.MaxMessages && queue.TryGetHead(out StoredMessage ready); work--)
        {
            if (count > 0 && take.MaxBytes > 0 && bytes + ready.Message.Length > take.MaxBytes)
            {
                return;
            }

            if (moves.TryHandOut(queue, ready, holder, consumer, until, flags))
            {
                count++;
                bytes += ready.Message.Length;
            }
        }

        // The count that a classic queue reports leaves out the expired messages that are now at its head.
        for (work = queue.Settings.Type == QueueType.Classic ? work : 0;
            work > 0 && queue.TryGetHead(out StoredMessage next) && moves.IsExpired(queue, next.Message);
            work--)
        {
            moves.Detach(queue, next);
            moves.GiveUp(queue, next.Position, next.Message, DeathReason.Expired);
        }
    }

    /// <summary>
    /// The consumer of a take gets nothing later, so it is cancelled from the beginning.
    /// </summary>
    private Consumer AddConsumer(Queue queue, in Take take)
    {
        var consumer = new Consumer(
            Holder.Of(scope.Run, take.Consumer),
            Holder.Of(scope.Run, take.Session),
            state.Consumers.NextSince++,
            queue.Number,
            0,
            isExclusive: false)
        {
            User = take.User,
            Rank = (ushort)(queue.Settings.Type == QueueType.Quorum ? Subscribe.MaxCredit : 0),
            IsCancelled = true,
        };
        state.Consumers.Add(consumer);
        queue.Consumers.Add(consumer);
        return consumer;
    }
}
