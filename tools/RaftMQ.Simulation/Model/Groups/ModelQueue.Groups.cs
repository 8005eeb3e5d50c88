using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;

namespace RaftMQ.Simulation.Model;

/// <summary>The part of the queue that blocks and activates the messages of groups.</summary>
internal sealed partial class ModelQueue
{
    /// <summary>Called when a message was removed or parked. Its group may continue.</summary>
    public void LeaveGroup(ModelMessage message)
    {
        message.IsActive = false;
        ModelMessage[] group = [.. Messages.Where(other => other.Group is not null && other.Group == message.Group)];
        int places = Settings.MaxPerGroup == 0 ? int.MaxValue : Settings.MaxPerGroup - group.Count(other => other.IsActive);
        foreach (ModelMessage next in group.Where(other => other.Holder == Holder.Blocked)
            .OrderBy(other => Position.SequenceOf(other.Position)).Take(Math.Min(places, 2)))
        {
            engine.Record(ReferenceEquals(next, message) ? "joins a free group" : "activates");
            next.IsActive = true;
            ReadyOrIsolated(next);
        }
    }

    /// <summary>A restored message takes the place of the next active message of its group that no client has got.</summary>
    public void Overtake(ModelMessage restored)
    {
        ModelMessage? later = Messages.Where(other => other.IsActive && other.Group == restored.Group)
            .Where(other => Position.SequenceOf(other.Position) > Position.SequenceOf(restored.Position))
            .OrderBy(other => Position.SequenceOf(other.Position)).Take(8)
            .FirstOrDefault(other => other.Holder is 0 or Holder.Isolated);
        if (later is not null)
        {
            restored.IsActive = restored.Holder == Holder.Delayed;
            Join(later);
        }
    }

    /// <summary>The holder of the last active message of a group also gets the next blocked one.</summary>
    private void Continue(ModelMessage message, ModelConsumer? holder)
    {
        ModelMessage? next = Messages.Where(other => other.Holder == Holder.Blocked && other.Group == message.Group)
            .MinBy(other => Position.SequenceOf(other.Position));
        bool mayReceive = holder is { Pool: null } && HasSpace(holder) && !IsPaused
            && (!Settings.SingleActiveConsumer || Next(idle: false) == holder);
        if (mayReceive && message.IsActive && ActiveAfter(message) is [] && next is not null
            && Position.SequenceOf(next.Position) > Position.SequenceOf(message.Position)
            && !(Settings is { IsolatePoison: true, MaxFailures: > 0 } && 2 * next.Failures >= Settings.MaxFailures))
        {
            engine.Record("continues a group");
            next.IsActive = true;
            Deliver(next, holder!, isAlone: false);
        }
    }

    /// <summary>Takes back the last active message of a group that is over its limit, if the same consumer has it.</summary>
    private void Recall(ModelMessage message, ModelConsumer? holder)
    {
        if (holder is not null && ActiveAfter(message) is [var last] && last.Holder == holder.Id && Settings.MaxPerGroup > 0
            && Messages.Count(other => other.IsActive && other.Group == message.Group) > Settings.MaxPerGroup)
        {
            engine.Record("recalls a message");
            Return(last, closesReceipt: true, SettleOutcome.Release);
        }
    }

    private ModelMessage[] ActiveAfter(ModelMessage message) => [.. Messages.Where(other =>
        other.IsActive && other.Group == message.Group
        && Position.SequenceOf(other.Position) > Position.SequenceOf(message.Position))];

    /// <summary>A message with a group is blocked first, and becomes active if it is its turn.</summary>
    private void Join(ModelMessage message)
    {
        if (message.Group is null)
        {
            ReadyOrIsolated(message);
            return;
        }

        Hold(message, Holder.Blocked, long.MaxValue);
        LeaveGroup(message);
    }
}
