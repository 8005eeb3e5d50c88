using System.Diagnostics;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Broker.Status;

/// <summary>The sums and the problems of all queues at one moment, by virtual host.</summary>
/// <param name="Hosts">The virtual hosts, by id.</param>
/// <param name="Deleted">The counters of deleted queues, whose virtual hosts are unknown.</param>
/// <param name="Limits">The limits that a virtual host has nearly reached.</param>
/// <param name="Timestamp">When the queues were read, on the clock of <see cref="Stopwatch"/>.</param>
internal sealed record QueueSurvey(Dictionary<uint, HostSurvey> Hosts, MessageCounts Deleted, LimitUse[] Limits, long Timestamp)
{
    /// <summary>
    /// Surveys all queues. Reads each queue and consumer once, and allocates memory only for queues that have a problem.
    /// </summary>
    /// <param name="logTimeMs">The current time on the clock of the log, if known. It is needed because the engine's clock stands
    /// still while the cluster is idle.</param>
    public static QueueSurvey Of(QueueEngine queues, long? logTimeMs)
    {
        long idleMs = Math.Max(0, logTimeMs - queues.LastTimeMs ?? 0);
        var hosts = queues.VirtualHosts().ToDictionary(
            host => host.Id, host => new HostSurvey(host, DiskShare.UsedBy(queues, host.Id)));
        foreach ((QueueName name, MessageCounts counts) in queues.Counts())
        {
            HostSurvey host = hosts[name.VirtualHost];
            host.Counts = host.Counts.Plus(counts);
            QueueProblems.Check(host, name, counts, queues, idleMs);
        }

        foreach ((QueueName name, long held) in queues.StalledSince(queues.LastTimeMs + idleMs - QueueProblems.StalledMs))
        {
            hosts[name.VirtualHost].Stalled.Add(name, held);
        }

        long timestamp = Stopwatch.GetTimestamp();
        return new QueueSurvey(hosts, queues.CountsOfDeleted, LimitUse.OfCluster(queues), timestamp);
    }

    /// <summary>The virtual hosts that a client may see.</summary>
    /// <param name="maySee">Null if the client may see all virtual hosts.</param>
    public IEnumerable<HostSurvey> Visible(Func<uint, bool>? maySee) =>
        Hosts.Values.Where(host => maySee?.Invoke(host.Host.Id) ?? true);

    /// <summary>The sums over the virtual hosts that a client may see.</summary>
    /// <inheritdoc cref="Visible"/>
    public Reading Sum(Func<uint, bool>? maySee) =>
        new(Visible(maySee).Aggregate(maySee is null ? Deleted : default, (sum, host) => sum.Plus(host.Counts)), Timestamp);
}

/// <summary>The sums of one virtual host, and its queues that need attention.</summary>
internal sealed class HostSurvey(VirtualHostInfo host, long diskBytes)
{
    public VirtualHostInfo Host => host;

    /// <inheritdoc cref="DiskShare.UsedBy"/>
    public long DiskBytes => diskBytes;

    public MessageCounts Counts { get; set; }

    public WorstQueues Full { get; } = new();

    public WorstQueues Parked { get; } = new();

    /// <summary>Queues with many ready messages that nobody receives.</summary>
    public WorstQueues Unread { get; } = new();

    /// <summary>Queues whose consumers hold messages and settle none.</summary>
    public WorstQueues Stalled { get; } = new();
}

/// <summary>Counts the queues that have one kind of problem, and keeps the queues with the most messages.</summary>
internal sealed class WorstQueues
{
    public const int MaxKept = 5;

    public int Count { get; private set; }

    /// <summary>The queues with the most messages, in descending order.</summary>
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

/// <summary>Message counts, and when they were read.</summary>
/// <param name="Timestamp">On the clock of <see cref="Stopwatch"/>.</param>
internal sealed record Reading(MessageCounts Counts, long Timestamp)
{
    /// <summary>The minimum interval for a rate. A rate over a shorter interval would be too noisy.</summary>
    private static readonly TimeSpan _shortestInterval = TimeSpan.FromSeconds(0.5);

    /// <summary>The maximum interval for a rate. A rate over a longer interval would not show the current traffic.</summary>
    private static readonly TimeSpan _longestInterval = TimeSpan.FromSeconds(10);

    public OverviewTotals Totals => new(
        Counts.Queues, Counts.Consumers, Counts.Ready, Counts.Held, Counts.Delayed, Counts.Parked, Counts.Bytes,
        Counts.Counters.Published, Counts.Delivered, Counts.Counters.Accepted, Counts.Counters.Expired, Counts.Counters.Dropped,
        Counts.Counters.Moved);

    /// <summary>The rates since an earlier reading; null if that reading is missing, too recent or too old.</summary>
    public OverviewRates? RatesSince(Reading? before)
    {
        TimeSpan time = before is null ? TimeSpan.Zero : Stopwatch.GetElapsedTime(before.Timestamp, Timestamp);
        return before is null || time < _shortestInterval || time > _longestInterval ? null : new OverviewRates(
            PerSecond(Counts.Counters.Published - before.Counts.Counters.Published),
            PerSecond(Counts.Delivered - before.Counts.Delivered),
            PerSecond(Counts.Counters.Accepted - before.Counts.Counters.Accepted));

        // Never report a negative rate. A counter decreases if its queue is deleted, or if the node installs a snapshot.
        double PerSecond(long messages) => Math.Round(Math.Max(0, messages) / time.TotalSeconds, 1);
    }
}
