namespace RaftMQ.Queues.Messages;

// The lists of messages that users browse.
internal sealed partial class QueueMessages
{
    /// <summary>The maximum number of groups that a list of blocking messages compares.</summary>
    private const int MaxListedGroups = 2_000;

    /// <summary>All messages by position. Do not change the queue during the enumeration.</summary>
    public IEnumerable<StoredMessage> InOrder()
    {
        for (ulong from = 0; TryGetFrom(from, out StoredMessage next); from = next.Position + 1)
        {
            yield return next;
        }
    }

    /// <summary>The messages in one state. Do not change the queue during the enumeration.</summary>
    /// <param name="after">Where the list continues. It costs one lookup, however many messages come before it.</param>
    public IEnumerable<StoredMessage> In(MessageState state, MessageCursor? after = null) => state switch
    {
        MessageState.Delayed => InSections([Holder.Retried, Holder.DeadLetter, Holder.Delayed], after),
        MessageState.Parked => InSections([Holder.Parked], after),
        MessageState.Blocked => InSections([Holder.Blocked], after),
        MessageState.Blocking => Blocking(),
        MessageState.Held => HeldByOthers(after),
        _ => InSections([Holder.Isolated, 0], after),
    };

    /// <summary>The messages of a delay queue: first those that are overdue and have no deadline, then by deadline.</summary>
    public IEnumerable<StoredMessage> ByDeadline(MessageCursor? after)
    {
        foreach (StoredMessage overdue in InSections([Holder.Parked, Holder.DeadLetter], after))
        {
            yield return overdue;
        }

        Pair at = after is { Section: >= MessageCursor.FirstDeadline }
            ? new Pair(after.Section - MessageCursor.FirstDeadline, after.Last.Position) : default;
        while (_deadlines.TryGetFrom(at.First, at.Second + 1, out at) && TryGet(at.Second, out StoredMessage held))
        {
            yield return held;
        }
    }

    /// <summary>The messages of one holder by position. Do not change the queue during the enumeration.</summary>
    public IEnumerable<StoredMessage> HeldBy(ulong holder, ulong from = 0)
    {
        for (; TryGetFirstOf(holder, from, out StoredMessage next); from = next.Position + 1)
        {
            yield return next;
        }
    }

    private static ulong StartOf(ulong holder, MessageCursor? after) => holder == after?.Section ? after.Last.Position + 1 : 0;

    /// <summary>The messages of some holders, one holder after the other. The holder 0 stands for the ready messages.</summary>
    private IEnumerable<StoredMessage> InSections(ulong[] holders, MessageCursor? after) => holders
        .SkipWhile(holder => after is not null && holder != after.Section)
        .SelectMany(holder => HeldBy(holder, StartOf(holder, after)));

    /// <summary>
    /// The oldest active message of each group that has blocked messages. The group of the first blocked message comes first, and
    /// costs no scan. Some other groups follow, the oldest message first.
    /// </summary>
    private IEnumerable<StoredMessage> Blocking()
    {
        if (!TryGetFirstOf(Holder.Blocked, 0, out StoredMessage blocked))
        {
            yield break;
        }

        ulong first = Groups!.Find(blocked.Position)!.Value.Group;
        IEnumerable<ulong> others = Groups.BlockedGroups().Where(group => group != first).Take(MaxListedGroups)
            .Select(group => Groups.FirstActive(group)!.Value).OrderBy(Position.SequenceOf);
        foreach (ulong position in others.Prepend(Groups.FirstActive(first)!.Value))
        {
            TryGet(position, out StoredMessage active);
            yield return active;
        }
    }

    /// <summary>The messages that a consumer or a receive request holds.</summary>
    private IEnumerable<StoredMessage> HeldByOthers(MessageCursor? after)
    {
        ulong first = Math.Max(Holder.Retried + 1, after?.Section ?? 0);
        for (ulong holder = first; _byHolder.TryGetFrom(holder, 0, out Pair pair); holder = pair.First + 1)
        {
            foreach (StoredMessage stored in HeldBy(pair.First, StartOf(pair.First, after)))
            {
                yield return stored;
            }
        }
    }
}
