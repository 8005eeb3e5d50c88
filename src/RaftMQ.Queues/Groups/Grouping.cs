namespace RaftMQ.Queues.Groups;

/// <summary>
/// Decides when a message may be delivered (src/RaftMQ.Queues/README.md#groups). At most <see cref="QueueSettings.MaxPerGroup"/>
/// messages of a group are <em>active</em>, and the queue holds the others as blocked. So any consumer may get any ready message,
/// and no rule scans past a blocked group. A message stays active while a client holds it, and during its retry delay.
/// </summary>
internal sealed class Grouping(EngineState state, RequestScope scope)
{
    /// <summary>
    /// The most blocked messages that one step activates. With two instead of one, a group gradually reaches a limit that was
    /// raised.
    /// </summary>
    private const int MaxActivations = 2;

    /// <summary>How many later active messages <see cref="Overtake"/> looks at.</summary>
    private const int MaxOvertaken = 8;

    /// <summary>
    /// Makes a detached message ready, isolated or blocked. A returning message first gives up its active slot. Otherwise several
    /// returning messages would exceed a limit that was lowered meanwhile.
    /// </summary>
    public void Join(Queue queue, ulong position, in Message message)
    {
        if (queue.Messages.Groups is not { } groups || groups.Find(position) is not { } member)
        {
            Offer(queue, position, message);
            return;
        }

        groups.SetActive(position, false);
        if (TryActivate(queue, position))
        {
            Offer(queue, position, message);
            return;
        }

        queue.Messages.AddHeld(position, message, Holder.Blocked, long.MaxValue);
        Activate(queue, member.Group);
    }

    /// <summary>Gives an inactive message a slot of its group, if a slot is free and no blocked message waits for it.</summary>
    public bool TryActivate(Queue queue, ulong position)
    {
        scope.Work += Work.Group;
        if (queue.Messages.Groups is not { } groups || groups.Find(position) is not { } member
            || !HasSpace(queue, member.Group) || groups.FirstBlocked(member.Group) is not null)
        {
            return false;
        }

        groups.SetActive(position, true);
        return true;
    }

    /// <summary>
    /// Lets a message that has returned to its old position take the slot of a later message of its group, unless a client has
    /// got that message. The returned message is blocked, or waits for its retry.
    /// </summary>
    public void Overtake(Queue queue, ulong position)
    {
        if (queue.Messages.Groups is not { } groups || groups.Find(position) is not { IsActive: false, Group: var group })
        {
            return;
        }

        ulong later = position;
        for (int i = 0; i < MaxOvertaken && groups.ActiveAfter(group, later) is { } next; i++, later = next)
        {
            scope.Work += Work.Group;
            queue.Messages.TryGet(next, out StoredMessage active);
            if (active.Holder is 0 or Holder.Isolated)
            {
                queue.Messages.Remove(active);
                groups.SetActive(next, false);
                queue.Messages.AddHeld(next, active.Message, Holder.Blocked, long.MaxValue);
                groups.SetActive(
                    position, queue.Messages.TryGet(position, out StoredMessage own) && own.Holder == Holder.Delayed);
                Activate(queue, group);
                return;
            }
        }
    }

    /// <summary>
    /// Passes the active slot of a message to the next message of its group. Called when the message is removed or parked.
    /// </summary>
    public void Leave(Queue queue, ulong position)
    {
        if (queue.Messages.Groups is { } groups && groups.Find(position) is { } member)
        {
            scope.Work += Work.Group;
            groups.SetActive(position, false);
            Activate(queue, member.Group);
        }
    }

    /// <summary>
    /// Activates the first blocked message of a group beyond the limit, if an active message is the last one of that group. The
    /// caller must deliver the result to the holder of the active message.
    /// </summary>
    /// <returns>Null if there is no such message, or if it must be delivered alone.</returns>
    public StoredMessage? ActivateAfter(Queue queue, ulong position)
    {
        scope.Work += Work.Group;
        if (queue.Messages.Groups is not { } groups || groups.Find(position) is not { IsActive: true, Group: var group }
            || groups.ActiveAfter(group, position) is not null || groups.FirstBlocked(group) is not { } next)
        {
            return null;
        }

        queue.Messages.TryGet(next, out StoredMessage blocked);
        if (IsSuspect(queue, blocked.Message) || Position.SequenceOf(next) < Position.SequenceOf(position))
        {
            return null;
        }

        groups.SetActive(next, true);
        return blocked;
    }

    /// <summary>The last active message of a group, if it exceeds the limit and directly follows a message.</summary>
    public StoredMessage? FindSurplusAfter(Queue queue, ulong position)
    {
        scope.Work += Work.Group;
        if (queue.Messages.Groups is not { } groups || groups.Find(position) is not { Group: var group }
            || queue.Settings.MaxPerGroup == 0 || groups.CountActive(group) <= queue.Settings.MaxPerGroup
            || groups.ActiveAfter(group, position) is not { } next || groups.ActiveAfter(group, next) is not null)
        {
            return null;
        }

        queue.Messages.TryGet(next, out StoredMessage surplus);
        return surplus;
    }

    private static bool IsSuspect(Queue queue, in Message message) =>
        queue.Settings is { IsolatePoison: true, MaxFailures: > 0 and var max } && message.Failures * 2 >= max;

    private static bool HasSpace(Queue queue, ulong group) =>
        queue.Settings.MaxPerGroup == 0 || queue.Messages.Groups!.CountActive(group) < queue.Settings.MaxPerGroup;

    private void Activate(Queue queue, ulong group)
    {
        QueueGroups groups = queue.Messages.Groups!;
        for (int i = 0; i < MaxActivations && HasSpace(queue, group) && groups.FirstBlocked(group) is { } position; i++)
        {
            scope.Work += Work.Group;
            queue.Messages.TryGet(position, out StoredMessage blocked);
            Invariant.Require(blocked.Holder == Holder.Blocked, "the index of a group has only blocked messages");
            queue.Messages.Remove(blocked);
            groups.SetActive(position, true);
            Offer(queue, position, blocked.Message);
        }
    }

    /// <summary>
    /// Offers a message to consumers. A message that has failed often is isolated: it will be delivered alone, so that other
    /// messages cannot fail with it.
    /// </summary>
    private void Offer(Queue queue, ulong position, in Message message)
    {
        queue.LastRepeatableEntry = scope.IsStoringPlainPublish ? queue.LastRepeatableEntry : state.LastIndex;
        if (IsSuspect(queue, message))
        {
            queue.Messages.AddHeld(position, message, Holder.Isolated, state.NowMs + EngineLimits.IsolationMs);
        }
        else
        {
            queue.Messages.AddReady(position, message);
        }
    }
}
