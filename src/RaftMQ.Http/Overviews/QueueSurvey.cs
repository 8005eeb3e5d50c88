using System.Diagnostics;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Http.Overviews;

/// <summary>The sums and the problems of all queues at one moment, by virtual host.</summary>
/// <param name="Hosts">The virtual hosts, by their numbers.</param>
/// <param name="Deleted">The counters of deleted queues, whose virtual hosts are unknown.</param>
/// <param name="Timestamp">When it was read, on the clock of <see cref="Stopwatch"/>.</param>
internal sealed record QueueSurvey(Dictionary<uint, HostSurvey> Hosts, MessageCounts Deleted, long Timestamp)
{
    /// <summary>The limits that a virtual host has nearly reached.</summary>
    public LimitUse[] Limits { get; private init; } = [];

    /// <summary>Reads each queue and consumer once, and allocates only for problems.</summary>
    /// <param name="queues">The queues.</param>
    /// <param name="logTimeMs">The log time now, if it is known. The time of the queues stands
    /// still while the cluster is idle.</param>
    public static QueueSurvey Of(QueueEngine queues, long? logTimeMs)
    {
        long idleMs = Math.Max(0, logTimeMs - queues.LastTimeMs ?? 0);
        var hosts = queues.VirtualHosts().ToDictionary(
            host => host.Number, host => new HostSurvey(host) { DiskBytes = DiskShare.UsedBy(queues, host.Number) });
        foreach ((QueueName name, MessageCounts counts) in queues.Counts())
        {
            hosts[name.VirtualHost].Add(name, counts, queues, idleMs);
        }

        foreach ((QueueName name, long held) in queues.StalledSince(queues.LastTimeMs + idleMs - HostSurvey.StalledMs))
        {
            hosts[name.VirtualHost].Stalled.Add(name, held);
        }

        return new QueueSurvey(hosts, queues.CountsOfDeleted, Stopwatch.GetTimestamp()) { Limits = LimitUse.OfCluster(queues) };
    }

    /// <summary>The virtual hosts that somebody may see.</summary>
    /// <param name="maySee">Null if they may see all.</param>
    public IEnumerable<HostSurvey> Visible(Func<uint, bool>? maySee) =>
        Hosts.Values.Where(host => maySee?.Invoke(host.Host.Number) ?? true);

    /// <summary>The sums over the virtual hosts that somebody may see.</summary>
    /// <inheritdoc cref="Visible"/>
    public Reading Sum(Func<uint, bool>? maySee) =>
        new(Visible(maySee).Aggregate(maySee is null ? Deleted : default, (sum, host) => sum.Plus(host.Counts)), Timestamp);
}

/// <summary>Numbers of messages, and when they were read.</summary>
/// <param name="Counts">The numbers.</param>
/// <param name="Timestamp">On the clock of <see cref="Stopwatch"/>.</param>
internal sealed record Reading(MessageCounts Counts, long Timestamp)
{
    /// <summary>A mean over a shorter time would jump.</summary>
    private static readonly TimeSpan _shortestInterval = TimeSpan.FromSeconds(0.5);

    /// <summary>A mean over a longer time would not show what happens now.</summary>
    private static readonly TimeSpan _longestInterval = TimeSpan.FromSeconds(10);

    public OverviewTotals Totals => new(
        Counts.Queues, Counts.Consumers, Counts.Ready, Counts.Held, Counts.Delayed, Counts.Parked, Counts.Bytes,
        Counts.Counters.Published, Counts.Delivered, Counts.Counters.Accepted, Counts.Counters.Expired, Counts.Counters.Dropped,
        Counts.Counters.Moved);

    /// <summary>The rates since an earlier reading; null if there is no recent one.</summary>
    public OverviewRates? RatesSince(Reading? before)
    {
        TimeSpan time = before is null ? TimeSpan.Zero : Stopwatch.GetElapsedTime(before.Timestamp, Timestamp);
        return before is null || time < _shortestInterval || time > _longestInterval ? null : new OverviewRates(
            PerSecond(Counts.Counters.Published - before.Counts.Counters.Published),
            PerSecond(Counts.Delivered - before.Counts.Delivered),
            PerSecond(Counts.Counters.Accepted - before.Counts.Counters.Accepted));

        // A counter falls if its queue is deleted, or the node installs a snapshot.
        double PerSecond(long messages) => Math.Round(Math.Max(0, messages) / time.TotalSeconds, 1);
    }
}
