namespace RaftMQ.Monitoring.Status;

/// <summary>The sums and the problems of all queues at one moment, by virtual host.</summary>
/// <param name="Hosts">The virtual hosts, by id.</param>
/// <param name="Deleted">The counters of deleted queues, whose virtual hosts are unknown.</param>
/// <param name="Limits">The limits that a virtual host has nearly reached.</param>
/// <param name="History">The history at the moment when the queues were read.</param>
internal sealed record QueueSurvey(
    Dictionary<uint, HostSurvey> Hosts, MessageCounts Deleted, LimitUse[] Limits, HistoryView History)
{
    /// <summary>Keeps the overview small, because it is sent each second and a cluster may have 1,000 virtual hosts.</summary>
    private const int MaxBusiest = 5;

    /// <summary>
    /// Surveys all queues. Reads each queue and consumer once, and allocates memory only for queues that have a problem or
    /// blocked messages.
    /// </summary>
    /// <param name="logTimeMs">The current time on the clock of the log, if known. It is needed because the engine's clock stands
    /// still while the cluster is idle.</param>
    public static QueueSurvey Of(QueueEngine queues, long? logTimeMs, Sampler history, StreamGaps gaps)
    {
        long idleMs = Math.Max(0, logTimeMs - queues.LastTimeMs ?? 0);
        var hosts = queues.VirtualHosts().ToDictionary(
            host => host.Id,
            host => new HostSurvey(host, DiskShare.UsedBy(queues, host.Id), HostStatistics.Of(queues, host.Id, default))
            {
                SnapshotBytes = queues.MaxSnapshotBytesOf(host.Id),
            });
        foreach ((QueueName name, MessageCounts counts) in queues.Counts())
        {
            HostSurvey host = hosts[name.VirtualHost];
            host.Counts = host.Counts.Plus(counts);
            QueueProblems.Check(host, name, counts, queues, idleMs);
        }

        foreach ((QueueName name, MessageCounts counts, long overdue) in queues.CountsOfExchanges())
        {
            HostSurvey host = hosts[name.VirtualHost];
            host.Counts = host.Counts.Plus(counts);
            if (queues.FindExchange(name.VirtualHost, new(name.Utf8)) is null)
            {
                host.Orphaned.Add(name, counts.Delayed + counts.Parked);
            }
            else if (overdue > 0)
            {
                host.Overdue.Add(name, overdue);
            }
        }

        foreach ((QueueName name, long held) in queues.StalledSince(queues.LastTimeMs + idleMs - QueueProblems.StalledMs))
        {
            hosts[name.VirtualHost].Stalled.Add(name, held);
        }

        foreach ((uint stream, long skipped) in gaps.Recent())
        {
            if (queues.NameOf(stream) is { } name)
            {
                hosts[name.VirtualHost].Overtaken.Add(name, skipped);
            }
        }

        return new QueueSurvey(hosts, queues.CountsOfDeleted, LimitUse.OfCluster(queues), history.View());
    }

    /// <param name="maySee">Null if the client may see all virtual hosts.</param>
    public IEnumerable<HostSurvey> Visible(Func<uint, bool>? maySee) =>
        Hosts.Values.Where(host => maySee?.Invoke(host.Host.Id) ?? true);

    /// <summary>The sums over the virtual hosts that a client may see.</summary>
    /// <inheritdoc cref="Visible"/>
    public Reading Sum(Func<uint, bool>? maySee) => new(
        Visible(maySee).Aggregate(maySee is null ? Deleted : default, (sum, host) => sum.Plus(host.Counts)),
        History.Of(Visible(maySee).Select(host => host.Statistics)));

    /// <summary>The visible virtual hosts with the most traffic or the most messages, the most traffic first.</summary>
    /// <inheritdoc cref="Visible"/>
    public IEnumerable<OverviewVhost> Busiest(Func<uint, bool>? maySee)
    {
        OverviewVhost[] all =
        [
            .. from host in Visible(maySee)
               let reading = new Reading(host.Counts, History.Of([host.Statistics]))
               let row = new OverviewVhost(host.Host.Name.ToString(), reading.Totals, reading.Rates)
               orderby row.Rates?.Published + row.Rates?.Delivered descending, MessagesOf(row) descending, host.Host.Id
               select row,
        ];
        return all.Take(MaxBusiest).Union(all.OrderByDescending(MessagesOf).Take(MaxBusiest));

        static long MessagesOf(OverviewVhost row) =>
            row.Totals.Ready + row.Totals.Held + row.Totals.Delayed + row.Totals.Blocked + row.Totals.Parked;
    }
}

/// <summary>The sums of one virtual host, and its queues that need attention.</summary>
internal sealed class HostSurvey(VirtualHostInfo host, long diskBytes, HostStatistics statistics)
{
    public VirtualHostInfo Host => host;

    public HostStatistics Statistics => statistics with { Messages = Counts.Depth };

    /// <inheritdoc cref="DiskShare.UsedBy"/>
    public long DiskBytes => diskBytes;

    public long SnapshotBytes { get; init; }

    public MessageCounts Counts { get; set; }

    public WorstQueues Full { get; } = new();

    public WorstQueues Parked { get; } = new();

    public WorstQueues Paused { get; } = new();

    /// <summary>Queues with many ready messages that nobody receives.</summary>
    public WorstQueues Unread { get; } = new();

    /// <summary>Queues whose consumers hold messages and settle none.</summary>
    public WorstQueues Stalled { get; } = new();

    /// <summary>Queues in which a group has waited for a long time.</summary>
    public WorstQueues Blocked { get; } = new();

    /// <summary>Streams that grow and have no retention.</summary>
    public WorstQueues Unlimited { get; } = new();

    /// <summary>Streams that have removed messages before a reader of this node had read them.</summary>
    public WorstQueues Overtaken { get; } = new();

    /// <summary>Delayed exchanges with messages that are due but cannot leave.</summary>
    public WorstQueues Overdue { get; } = new();

    /// <summary>Deleted exchanges whose delayed messages still wait.</summary>
    public WorstQueues Orphaned { get; } = new();
}

/// <summary>Counts the queues that have one kind of problem, and keeps the queues with the most messages.</summary>
internal sealed class WorstQueues
{
    public const int MaxKept = 5;

    public int Count { get; private set; }

    /// <summary>The queues with the most messages, in descending order.</summary>
    public List<AffectedQueue> Kept { get; } = [];

    public void Add(QueueName name, long messages, BlockingMessage? cause = null)
    {
        Count++;
        int place = Kept.Count;
        while (place > 0 && Kept[place - 1].Messages < messages)
        {
            place--;
        }

        Kept.Insert(place, new AffectedQueue(name, messages, cause));
        if (Kept.Count > MaxKept)
        {
            Kept.RemoveAt(MaxKept);
        }
    }
}

/// <summary>A queue that has a problem, and the number of affected messages.</summary>
internal readonly record struct AffectedQueue(QueueName Name, long Messages, BlockingMessage? Cause);

/// <summary>Message counts, and their trend.</summary>
internal sealed record Reading(MessageCounts Counts, Trend Trend)
{
    public OverviewTotals Totals => new(
        Counts.Queues, Counts.Consumers, Counts.Ready, Counts.Held, Counts.Delayed, Counts.Blocked, Counts.Parked, Counts.Bytes,
        Counts.Counters.Published, Counts.Delivered, Counts.Counters.Accepted, Counts.Counters.Expired, Counts.Counters.Dropped,
        Counts.Counters.Moved);

    /// <summary>Null if the history has no sample to compare with.</summary>
    public OverviewRates? Rates =>
        (Trend.RateOf(Figure.Enqueued), Trend.RateOf(Figure.Delivered), Trend.RateOf(Figure.Accepted))
            is ({ } published, { } delivered, { } accepted)
            ? new OverviewRates(published, delivered, accepted)
            : null;
}
