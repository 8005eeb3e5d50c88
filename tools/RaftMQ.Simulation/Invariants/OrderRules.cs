using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Streams;

namespace RaftMQ.Simulation.Invariants;

/// <summary>The invariants Q14 to Q17 of groups and streams. They are listed in the README of the engine.</summary>
internal sealed class OrderRules
{
    /// <summary>The queues whose current messages have not always had <c>MaxPerGroup</c> 1.</summary>
    private readonly HashSet<uint> _unordered = [];

    /// <summary>The messages that others may pass: published with a delay, parked, or accepted at their delivery.</summary>
    private readonly HashSet<(uint Queue, ulong Position)> _passable = [];
    private readonly Dictionary<uint, Dictionary<ulong, int>> _activeBefore = [];

    /// <summary>A restored message may return behind a later message of its group that is active already.</summary>
    private long _restored;

    /// <summary>Returns the first violation, or null. Call this after each request or entry.</summary>
    /// <param name="mayHideChange">Whether a setting may have changed twice, or a message been parked and redriven.</param>
    public string? Check(EngineState state, bool mayHideChange)
    {
        if (state.Trash.Counters.Restored != _restored)
        {
            _restored = state.Trash.Counters.Restored;
            _unordered.UnionWith(state.Queues.InOrder.Select(queue => queue.Id));
            _passable.UnionWith(state.Queues.InOrder.SelectMany(
                queue => queue.Messages.HeldBy(Holder.Delayed), (queue, stored) => (queue.Id, stored.Position)));
        }

        return state.Queues.InOrder
            .Select(queue => queue.IsStream ? CheckStream(queue)
                : queue.Messages.Groups is { } groups ? CheckGroups(queue, groups, mayHideChange)
                : null)
            .FirstOrDefault(violation => violation is not null);
    }

    private static string? CheckStream(Queue queue)
    {
        (long left, long timeMs) = (queue.Messages.Count, 0);
        foreach (StoredMessage stored in queue.Messages.InOrder())
        {
            long fromHere = queue.Gaps.CountBetween(StreamView.OffsetOf(stored.Position), (long)queue.NextSequence - 1);
            if (stored.Holder != 0 || Position.PriorityOf(stored.Position) != 0 || fromHere != left--
                || stored.Message.PublishedMs < timeMs)
            {
                return $"Q17: {stored} of the stream {queue.Name} is held, follows a gap, or is older than the one before";
            }

            timeMs = stored.Message.PublishedMs;
        }

        return null;
    }

    private string? CheckGroups(Queue queue, QueueGroups groups, bool mayHideChange)
    {
        int limit = mayHideChange ? 0 : queue.Settings.MaxPerGroup;
        _ = groups.Count == 0 ? _unordered.Remove(queue.Id) : limit != 1 && _unordered.Add(queue.Id);
        Dictionary<ulong, int> before = _activeBefore.GetValueOrDefault(queue.Id, []);
        _activeBefore[queue.Id] = [];
        foreach (IGrouping<ulong, StoredMessage> group in queue.Messages.InOrder()
            .Where(stored => groups.Find(stored.Position) is not null)
            .OrderBy(stored => Position.SequenceOf(stored.Position)).GroupBy(stored => groups.Find(stored.Position)!.Value.Group))
        {
            _passable.UnionWith(group.Where(stored => !IsActive(stored) && MayBePassed(stored))
                .Select(stored => (queue.Id, stored.Position)));
            int active = _activeBefore[queue.Id][group.Key] = group.Count(IsActive);
            string? violation =
                active == 0 && group.Any(stored => stored.Holder == Holder.Blocked) ? "Q14: no message is active"
                : group.Any(stored => IsActive(stored) && stored.Holder is Holder.Blocked or Holder.Parked)
                    ? "Q14: a blocked or parked message is active"
                : limit > 0 && active > Math.Max(limit, before.GetValueOrDefault(group.Key)) ? "Q15: too many are active"
                : group.Any(stored => Waits(stored) && stored.Holder != Holder.Blocked) ? "Q16: a message lacks its place"
                : !_unordered.Contains(queue.Id) && group.SkipWhile(stored => !Waits(stored)).Any(IsActive)
                    ? "Q16: a message has passed an earlier one"
                : null;
            if (violation is not null)
            {
                return $"{violation} in the group {group.Key} of {queue.Name}";
            }
        }

        return null;

        bool IsActive(StoredMessage stored) => groups.Find(stored.Position)!.Value.IsActive;

        bool Waits(StoredMessage stored) => !IsActive(stored) && !_passable.Contains((queue.Id, stored.Position));
    }

    private static bool MayBePassed(StoredMessage stored) => stored is { Holder: Holder.Delayed, Message.DeliveryCount: 0 }
        or { Holder: Holder.Parked or Holder.DeadLetter or Holder.Retried } or { Message.IsRemovedAtDeadline: true };
}
