namespace RaftMQ.Monitoring.Status;

/// <summary>Samples the overview at most once a second for all clients, and only on demand.</summary>
internal sealed class OverviewSampler(IQueueService queues, ClusterPoll poll, Func<QueueEngine, Observation> observe)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The timeout for reading the queues. The overview must also work while the replica of this node hangs.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(800);

    private readonly LocalReads _reads = new(queues, Timeout);
    private readonly Lock _gate = new();
    private Task<OverviewSample>? _latest;

    private long _latestTimestamp;

    /// <summary>A sample that is at most a second old.</summary>
    public Task<OverviewSample> GetAsync()
    {
        lock (_gate)
        {
            if (_latest is null || (_latest.IsCompleted && queues.Clock.GetElapsedTime(_latestTimestamp) >= Interval))
            {
                _latestTimestamp = queues.Clock.GetTimestamp();
                _latest = Task.Run(SampleAsync);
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

    private async Task<OverviewSample> SampleAsync()
    {
        long timeMs = queues.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        Task<(QueueSurvey?, bool)> reading = QueueSurvey.ReadAsync(_reads, observe, withTexts: true);
        ClusterSurvey cluster = await poll.GetAsync(TimeSpan.Zero, CancellationToken.None);
        (QueueSurvey? survey, bool isLate) = await reading;
        return new OverviewSample(timeMs, cluster, queues.Status, survey, isHanging: isLate);
    }
}

/// <summary>Everything that the overview shows at one moment, for all clients.</summary>
/// <param name="timeMs">When the sample began, in milliseconds since 1970.</param>
/// <param name="queues">Null if the queues could not be read.</param>
/// <param name="isHanging">Whether the read of the queues has timed out. The status is then stale.</param>
internal sealed class OverviewSample(long timeMs, ClusterSurvey cluster, NodeStatus status, QueueSurvey? queues, bool isHanging)
{
    private readonly OverviewProblem? _refusal = NodeProblems.WhyRefusing(cluster.Own.Cluster, status, isHanging);
    private readonly OverviewProblem[] _ofMembers = [.. ClusterProblems.Of(cluster)];

    public bool IsStale => isHanging || !cluster.Own.IsCurrent;

    /// <summary>All problems except the findings of queues and exchanges, as a user with the role monitor sees them.</summary>
    public IEnumerable<OverviewProblem> Problems =>
        _ofMembers.Prepend(_refusal).OfType<OverviewProblem>().Concat(LimitsFor(_ => true).Select(each => each.Problem));

    public List<HistoryPoint> HistoryFor(Caller caller) => queues?.Sum(caller.MaySee).Trend.Points() ?? [];

    public Overview For(Caller caller)
    {
        bool seesAll = caller.Role >= UserRole.Monitor;
        Func<uint, bool>? maySee = seesAll ? null : caller.MaySee;
        Reading? now = queues?.Sum(maySee);
        IEnumerable<OverviewProblem?> problems =
        [
            _refusal, .. seesAll ? _ofMembers : [], .. LimitsFor(caller.MaySee).Select(each => each.Problem),
            .. queues?.Summarize(caller, maySee, Severity.Warning) ?? [],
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
            Problems = [.. problems.OfType<OverviewProblem>().OrderBy(problem => problem.Severity != OverviewProblem.Critical)],
            Notices = [.. queues?.Summarize(caller, maySee, Severity.Notice) ?? []],
            Nodes = seesAll ? cluster.Nodes : [],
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
        .. LimitsFor(caller.MaySee).Where(each => each.Use.IsAlarm).Select(each => new LimitAlarm(
            each.Use.Node, ResourceRow.Of(each.Use.Resource).Name, each.Problem.Vhost!, each.Use.Used, each.Use.Limit,
            each.Problem.Text)),
    ];

    private IEnumerable<(LimitUse Use, OverviewProblem Problem)> LimitsFor(Func<uint, bool> maySee)
    {
        if (queues is null)
        {
            return [];
        }

        IEnumerable<LimitUse> ofNodes = cluster.Facts.SelectMany(node =>
            LimitUse.OfDisk(node.Value.DiskShare ?? default, node.Key, queues.Hosts.Values).Concat(node.Value.Limits ?? []));
        IEnumerable<LimitUse> visible = queues.Limits.Concat(ofNodes)
            .Where(use => queues.Hosts.ContainsKey(use.VirtualHost) && maySee(use.VirtualHost));
        return LimitUse.Largest(visible).Select(use => (use, use.ToProblem(queues.Hosts[use.VirtualHost].Host.Name.ToString())));
    }
}

/// <summary>Reports that a virtual host has used up its share of a limit that all virtual hosts share.</summary>
/// <param name="Node">The node that has the limit; null for a limit of the cluster.</param>
/// <param name="Text">What is wrong, in the words of the overview.</param>
public sealed record LimitAlarm(uint? Node, string Resource, string VirtualHost, long Used, long Limit, string Text);
