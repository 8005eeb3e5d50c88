using RaftMQ.Queues;

namespace RaftMQ.Http.Overviews;

/// <summary>The sums of one virtual host, and its queues that need attention.</summary>
/// <param name="host">The virtual host.</param>
internal sealed class HostSurvey(VirtualHostInfo host)
{
    /// <summary>Until then, a consumer that settles nothing may just have a long job.</summary>
    public const int StalledMs = 5 * 60_000;

    /// <summary>Fewer waiting messages are no problem, even if nobody receives them.</summary>
    private const int UnreadMessages = 1_000;

    /// <summary>HTTP workers are no consumers, so only the time shows that they are gone.</summary>
    private const int UnreadMs = 60_000;

    public VirtualHostInfo Host => host;

    /// <inheritdoc cref="Replica.Capacity.DiskShare.UsedBy"/>
    public long DiskBytes { get; init; }

    public MessageCounts Counts { get; private set; }

    public WorstQueues Full { get; } = new();

    public WorstQueues Parked { get; } = new();

    /// <summary>Queues with many ready messages that nobody receives.</summary>
    public WorstQueues Unread { get; } = new();

    /// <summary>Queues with consumers that hold messages and settle none.</summary>
    public WorstQueues Stalled { get; } = new();

    public void Add(QueueName name, in MessageCounts counts, QueueEngine queues, long idleMs)
    {
        Counts = Counts.Plus(counts);
        if (counts.FullQueues > 0)
        {
            Full.Add(name, counts.Ready + counts.Delayed);
        }

        if (counts.Parked > 0)
        {
            Parked.Add(name, counts.Parked);
        }

        if (counts is { Ready: >= UnreadMessages, Consumers: 0, Held: 0 } && queues.UnusedMsOf(name) + idleMs >= UnreadMs)
        {
            Unread.Add(name, counts.Ready);
        }
    }
}

/// <summary>Counts the queues with one problem, and keeps those with the most messages.</summary>
internal sealed class WorstQueues
{
    public const int MaxKept = 5;

    public int Count { get; private set; }

    /// <summary>The one with the most messages comes first.</summary>
    public List<(QueueName Name, long Messages)> Kept { get; } = [];

    public void Add(QueueName name, long messages)
    {
        Count++;
        int place = Kept.Count;
        while (place > 0 && Kept[place - 1].Messages < messages)
        {
            place--;
        }

        Kept.Insert(place, (name, messages));
        if (Kept.Count > MaxKept)
        {
            Kept.RemoveAt(MaxKept);
        }
    }
}
