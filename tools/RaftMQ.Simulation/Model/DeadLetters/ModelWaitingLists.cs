using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Simulation.Model;

/// <summary>The retried messages that wait for space in a full queue.</summary>
internal sealed class ModelWaitingLists(ModelEngine engine)
{
    private List<Waiter> _waiters = [];

    public void Add(ModelQueue source, ModelMessage message, ModelQueue? target)
    {
        if (target is not null
            && (target.Settings.Type == QueueType.Quorum || !(message.BodyLength > target.Settings.MaxBytes)))
        {
            _waiters.Add(new Waiter(source, message, target));
        }
    }

    /// <summary>Called before each attempt to send a message. Also forgets the messages that have left in another way.</summary>
    public void Remove(ModelMessage message) =>
        _waiters = [.. StillWaiting(_waiters.Where(waiter => !ReferenceEquals(waiter.Message, message)))];

    public bool HasMessagesOf(ModelQueue source) => StillWaiting(_waiters.Where(waiter => waiter.Source == source)).Any();

    public bool HasWorkFor(ModelQueue target) => First(target) is { } first && engine.Queues.Contains(target)
        && ModelPublishing.CheckSpace(target, first.Message, []).Refusal == Refusal.None;

    /// <summary>Retries the first message on the list of a queue.</summary>
    public void Fetch(ModelQueue target)
    {
        (ModelQueue source, ModelMessage message, _) = First(target)!;
        Remove(message);
        if (engine.Queues.Contains(source))
        {
            engine.Record(source.Name.IsOfExchange ? "fetches a due message" : "fetches a dead letter");
            message.UntilMs = engine.NowMs;
            source.EndHold(message);
            engine.MarkChanged(source);
        }
    }

    private Waiter? First(ModelQueue target) => StillWaiting(_waiters.Where(waiter => waiter.Target == target))
        .MinBy(waiter => (waiter.Message.PublishedMs, waiter.Source.Id, waiter.Message.Position));

    /// <summary>Reads each source once, because thousands of its messages may wait.</summary>
    private IEnumerable<Waiter> StillWaiting(IEnumerable<Waiter> waiters) => waiters
        .Where(waiter => waiter.Message.Holder == Holder.Retried)
        .GroupBy(waiter => waiter.Source)
        .SelectMany(ofSource => ofSource.IntersectBy<Waiter, ModelMessage>(
            ofSource.Key.Messages.Concat(engine.QueueChanges.Remains.Select(each => each.Message)),
            waiter => waiter.Message,
            ReferenceEqualityComparer.Instance));

    private sealed record Waiter(ModelQueue Source, ModelMessage Message, ModelQueue Target);
}
