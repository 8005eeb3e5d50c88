using RaftMQ.Broker.Trash;

namespace RaftMQ.Monitoring.Status;

/// <summary>
/// Samples the overview on demand for all clients: at most once a second, and again when a member fails. It also takes rare
/// samples while nobody asks, to learn when problems begin.
/// </summary>
internal sealed class OverviewSampler(
    IQueueService queues, ClusterPoll poll, OwnIds ownIds, Func<QueueEngine, Observation> observe)
{
    /// <summary>The time between two samples that nobody has asked for.</summary>
    internal static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(10);

    /// <summary>While the log stands still, only time can change a finding, so the queues are read this rarely.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The timeout for reading the queues. The overview must also work while the replica of this node hangs.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(800);

    private readonly LocalReads _reads = new(queues, Timeout);
    private readonly Lock _gate = new();
    private Task<OverviewSample>? _latest;

    /// <summary>The members that were not active when the latest sample began.</summary>
    private uint[] _latestFaulty = [];
    private long _latestTimestamp;
    private FirstSeen _firstSeen = new();

    /// <summary>The applied index and the timestamp of the last read of the queues; null if that read has failed.</summary>
    private (ulong Index, long Timestamp)? _lastRead;

    /// <summary>
    /// A sample that is at most a second old. It is never older than a fault of a member that this node knows of, because it
    /// could otherwise allow an operator to stop a second node.
    /// </summary>
    public Task<OverviewSample> GetAsync()
    {
        ClusterReport report = StatusReports.OfCluster(queues.Status);
        uint[] faulty =
        [
            .. report.Members.Where(member => ClusterProblems.StateOf(member, report) != MemberState.Active)
                .Select(member => member.Node),
        ];
        lock (_gate)
        {
            bool isOld = _latest is { IsCompleted: true } && queues.Clock.GetElapsedTime(_latestTimestamp) >= Interval;
            if (_latest is null || isOld || faulty.Except(_latestFaulty).Any())
            {
                _latestFaulty = faulty;
                _latestTimestamp = queues.Clock.GetTimestamp();
                _latest = Task.Run(() => SampleAsync(isAsked: true));
            }

            return _latest;
        }
    }

    /// <summary>Waits for a newer sample. All waiting clients get the same sample.</summary>
    public async Task<OverviewSample> NextAsync(OverviewSample previous, CancellationToken cancellation)
    {
        OverviewSample sample;
        while ((sample = await GetAsync()) == previous)
        {
            double waitMs = (Interval - queues.Clock.GetElapsedTime(Volatile.Read(ref _latestTimestamp))).TotalMilliseconds;
            await Task.Delay(TimeSpan.FromMilliseconds((int)Math.Max(0, waitMs) + 1), queues.Clock, cancellation);
        }

        return sample;
    }

    /// <summary>Starts the samples that nobody asks for. Dispose the returned object to stop.</summary>
    /// <param name="onError">Gets an internal error of a sample. The next sample is still taken.</param>
    public IDisposable StartWatching(Action<Exception> onError)
    {
        var timer = new PeriodicTimer(WatchInterval, queues.Clock);
        _ = RunAsync();
        return timer;

        async Task RunAsync()
        {
            while (await timer.WaitForNextTickAsync())
            {
                try
                {
                    await SampleAsync(isAsked: false);
                }
                catch (Exception error)
                {
                    onError(error);
                }
            }
        }
    }

    /// <param name="isAsked">False if no client gets the sample. Such a sample has no texts, and may have no queues.</param>
    internal async Task<OverviewSample> SampleAsync(bool isAsked)
    {
        long timeMs = queues.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        (ulong Index, long Timestamp) began = (queues.Status.AppliedIndex.Value, queues.Clock.GetTimestamp());
        bool readsQueues = isAsked || !IsLastReadRecent(began.Index);
        Task<(QueueSurvey?, bool)> reading = readsQueues
            ? QueueSurvey.ReadAsync(_reads, observe, withTexts: isAsked)
            : Task.FromResult<(QueueSurvey?, bool)>(default);
        ClusterSurvey cluster = await poll.GetAsync(TimeSpan.Zero, CancellationToken.None);
        (QueueSurvey? survey, bool isLate) = await reading;
        await ownIds.AddToAsync(survey?.Reports ?? []);
        var sample = new OverviewSample(timeMs, cluster, queues.Status, survey, isHanging: isLate);
        lock (_gate)
        {
            if (readsQueues)
            {
                _lastRead = survey is null ? null : began;
            }

            _firstSeen = _firstSeen.After(sample);
            sample.FirstSeen = _firstSeen;
        }

        return sample;
    }

    private bool IsLastReadRecent(ulong appliedIndex)
    {
        lock (_gate)
        {
            return _lastRead is { } last && last.Index == appliedIndex
                && queues.Clock.GetElapsedTime(last.Timestamp) < IdleInterval;
        }
    }
}

/// <summary>Everything that the overview shows at one moment, for all clients.</summary>
/// <param name="timeMs">When the sample began, in milliseconds since 1970.</param>
/// <param name="queues">Null if the queues could not be read.</param>
/// <param name="isHanging">Whether the read of the queues has timed out. The status is then stale.</param>
internal sealed class OverviewSample(long timeMs, ClusterSurvey cluster, NodeStatus status, QueueSurvey? queues, bool isHanging)
{
    private readonly OverviewProblem? _refusal = NodeProblems.WhyRefusing(cluster.Own.Cluster, status, isHanging);
    private readonly OverviewProblem[] _ofMembers = [.. ClusterProblems.Of(cluster), .. ProblemsOfTrash(queues)];
    private readonly ClientProblem[] _ofClients = [.. ClientProblems.Of(cluster, timeMs)];

    public long TimeMs => timeMs;

    public QueueSurvey? Queues => queues;

    /// <summary>Has the times of all problems of this sample. Only <see cref="For"/> needs it.</summary>
    public FirstSeen FirstSeen { get; set; } = new();

    public bool IsStale => isHanging || !cluster.Own.IsCurrent;

    /// <summary>All problems except the findings of queues and exchanges, as a user with the role monitor sees them.</summary>
    public IEnumerable<OverviewProblem> Problems =>
        ProblemsOfNodes.Concat(LimitsFor(_ => true, _ => true).Select(each => each.Problem))
            .Concat(_ofClients.Select(each => each.Problem));

    public IEnumerable<OverviewProblem> ProblemsOfNodes => _ofMembers.Prepend(_refusal).OfType<OverviewProblem>();

    /// <summary>The limits that are nearly reached, of all virtual hosts.</summary>
    public IEnumerable<LimitUse> Limits => queues is null ? [] : queues.Limits.Concat(cluster.Facts.SelectMany(node =>
        LimitUse.OfDisk(node.Value.DiskShare ?? default, node.Key, queues.Hosts.Values).Concat(node.Value.Limits ?? [])));

    public List<HistoryPoint> HistoryFor(Caller caller) => queues?.Sum(caller.MaySee).Trend.Points() ?? [];

    public Overview For(Caller caller)
    {
        bool seesAll = caller.Role >= UserRole.Monitor;
        Func<uint, bool>? maySee = seesAll ? null : caller.MaySee;
        Reading? now = queues?.Sum(maySee);
        IEnumerable<OverviewProblem> ofNodes = (seesAll ? _ofMembers : []).Prepend(_refusal).OfType<OverviewProblem>();
        IEnumerable<OverviewProblem> problems =
        [
            .. ofNodes.Select(problem => Seen(problem, FirstSeen.Of(problem))),
            .. LimitsFor(caller.MaySee, queue => caller.MaySee(queue)).Select(each => Seen(each.Problem, FirstSeen.Of(each.Use))),
            .. _ofClients.Where(each => each.IsVisibleTo(caller)).Take(WorstFindings.MaxKept).Select(each => each.Problem),
            .. queues?.Summarize(caller, maySee, Severity.Warning, FirstSeen) ?? [],
        ];
        ClusterReport own = cluster.Own.Cluster;
        ClusterReport newest = own.Leader is null ? own : cluster.Report;
        return new Overview
        {
            Node = own.Node,
            Cluster = own.Cluster,
            TimeMs = timeMs,
            Term = newest.Term,
            Leader = newest.Leader,
            Stale = IsStale,
            Problems = [.. problems.OrderBy(problem => problem.Severity != OverviewProblem.Critical)],
            Notices = [.. queues?.Summarize(caller, maySee, Severity.Notice, FirstSeen) ?? []],
            Nodes = seesAll ? cluster.Nodes : [],
            Reserve = seesAll ? cluster.Reserve.Answers : [],
            Totals = now?.Totals,
            Rates = IsStale ? null : now?.Rates,
            Vhosts = [.. queues?.Busiest(maySee).Select(host => IsStale ? host with { Rates = null } : host) ?? []],
        };
    }

    /// <summary>
    /// Lists an alarm for each virtual host that has used up its share of a shared limit. Includes only the virtual hosts that
    /// the client may see.
    /// </summary>
    public IReadOnlyList<LimitAlarm> AlarmsFor(Caller caller) =>
    [
        .. LimitsFor(caller.MaySee, queue => caller.MaySee(queue)).Where(each => each.Use.IsAlarm).Select(each => new LimitAlarm(
            each.Use.Node, ResourceRow.Of(each.Use.Resource).Name, each.Problem.Vhost!, each.Use.Used, each.Use.Limit,
            each.Problem.Text)),
    ];

    private static IEnumerable<OverviewProblem> ProblemsOfTrash(QueueSurvey? queues) =>
        from entry in queues?.EvictedTrash ?? []
        let host = queues!.Hosts.GetValueOrDefault(entry.Removal.Queue.VirtualHost)?.Host.Name.ToString()
        where host is not null
        let option = host == "/" ? "" : $" --vhost {ShellWord.Of(host)}"
        let lost = Plural.Of(entry.Lost, "message")
        let isPartly = entry.State == TrashState.Kept
        let loss = isPartly ? $"can be undone only in part: the trash had no more room for {lost}"
            : "can no longer be undone: the trash had no more room for it" + (entry.Lost == 0 ? "" : $" and its {lost}")
        select new OverviewProblem(
            OverviewProblem.Warning, "trash-evicted", $"the {TrashSession.TextOf(entry.Removal)} {loss}",
            isPartly ? $"restore the rest now, if you need it: raftmq trash restore {entry.Id}"
                : $"only a backup can help; to dismiss this warning: raftmq trash delete {entry.Id}{option}",
            Vhost: host)
        {
            Title = "Erased early from the trash",
        };

    private static OverviewProblem Seen(OverviewProblem problem, long firstSeenMs) =>
        problem with { SinceMs = firstSeenMs, MayBeOlder = true };

    private IEnumerable<(LimitUse Use, OverviewProblem Problem)> LimitsFor(
        Func<uint, bool> maySeeHost, Func<QueueName, bool> maySeeQueue)
    {
        if (queues is null)
        {
            return [];
        }

        IEnumerable<LimitUse> visible =
            Limits.Where(use => queues.Hosts.ContainsKey(use.VirtualHost) && maySeeHost(use.VirtualHost));
        return from use in LimitUse.Largest(visible)
               let host = queues.Hosts[use.VirtualHost]
               select (use, use.WithLargestQueue(host, maySeeQueue).ToProblem($"{host.Host.Name}"));
    }
}

/// <summary>Reports that a virtual host has used up its share of a limit that all virtual hosts share.</summary>
/// <param name="Node">The node that has the limit; null for a limit of the cluster.</param>
/// <param name="Text">What is wrong, in the words of the overview.</param>
public sealed record LimitAlarm(uint? Node, string Resource, string VirtualHost, long Used, long Limit, string Text);
