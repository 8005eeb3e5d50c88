using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Rules;

/// <summary>
/// Carries out <see cref="Subscribe"/>, <see cref="Credit"/> and <see cref="Cancel"/>.
/// </summary>
internal sealed class Subscribing(EngineState state, RequestScope scope, MessageMoves moves)
{
    public RequestResult Check(in Subscribe subscribe)
    {
        if (state.Queues.Find(subscribe.Queue) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        Refusal refusal = queue.IsLockedFor(scope.Run, subscribe.Session) ? Refusal.Locked
            : state.Consumers.Find(Holder.Of(scope.Run, subscribe.Consumer)) is not null ? Refusal.ConsumerExists
            : IsExclusive(queue) || (subscribe.Exclusive && queue.Consumers.Subscribed > 0) ? Refusal.ExclusiveConsumer
            : Refusal.None;
        return refusal == Refusal.None ? state.CheckConsumer(queue, subscribe.User)
            : new RequestResult { Refusal = refusal };
    }

    public RequestResult Execute(in Subscribe subscribe)
    {
        Queue queue = state.Queues.Find(subscribe.Queue)!;
        var consumer = new Consumer(
            Holder.Of(scope.Run, subscribe.Consumer),
            Holder.Of(scope.Run, subscribe.Session),
            state.Consumers.NextSince++,
            queue.Number,
            subscribe.Priority,
            subscribe.Exclusive)
        {
            User = subscribe.User,
            Credit = subscribe.Credit,
        };
        state.Consumers.Add(consumer);
        queue.Consumers.Add(consumer);
        queue.HadConsumer = true;
        scope.Change(queue);
        return new RequestResult { Number = queue.Number };
    }

    /// <summary>Checks a credit or cancel.</summary>
    public RequestResult Check(uint consumer) =>
        new() { Refusal = state.Consumers.Find(Holder.Of(scope.Run, consumer)) is null ? Refusal.NoSuchConsumer : Refusal.None };

    public RequestResult Execute(in Credit credit)
    {
        Consumer consumer = state.Consumers.Find(Holder.Of(scope.Run, credit.Consumer))!;
        consumer.Credit = credit.Messages;
        Changed(consumer);
        return default;
    }

    public RequestResult Execute(in Cancel cancel)
    {
        Consumer consumer = state.Consumers.Find(Holder.Of(scope.Run, cancel.Consumer))!;
        if (cancel.ReturnHeld)
        {
            End(consumer, ConsumerEnding.Closed);
            return default;
        }

        consumer.IsCancelled = true;
        Changed(consumer);
        return default;
    }

    /// <summary>
    /// Has a consumer return its messages when its queue is served. If it returns them already,
    /// nothing changes.
    /// </summary>
    public void End(Consumer consumer, ConsumerEnding ending)
    {
        if (consumer.Ending == ConsumerEnding.None)
        {
            consumer.Ending = ending;
        }

        Changed(consumer);
    }

    private void Changed(Consumer consumer)
    {
        scope.Work += Work.Consumer;
        Queue queue = state.Queues.Find(consumer.Queue)!;
        if (consumer.Held == 0 && !consumer.IsSubscribed)
        {
            moves.RemoveConsumer(queue, consumer);
        }
        else
        {
            state.Consumers.Update(consumer);
            queue.Consumers.Update(consumer);
        }

        scope.Change(queue);
    }

    private bool IsExclusive(Queue queue) =>
        queue.Consumers.First is not 0 and var first && state.Consumers.Find(first)!.IsExclusive;
}
