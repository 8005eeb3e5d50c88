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
