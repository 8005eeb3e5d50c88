namespace RaftMQ.Monitoring.Metrics;

/// <summary>The metrics that are read from the status of a node when they are collected.</summary>
internal sealed class StatusMetrics(NodeMonitor monitor, Meter meter)
{
    private NodeStatus Status => monitor.Status;

    public void Add()
    {
        AddNode();
        AddRaft();
        AddResources();
    }

    private void AddNode()
    {
        Series(MetricTable.NodeInfo, () => [new(1, $"{monitor.Node}", monitor.Version)]);
        Flag(MetricTable.NodeReady, () => monitor.WhyNotReady() is null);
        Flag(MetricTable.NodeStandby, () => monitor.IsStandby);
        Flag(MetricTable.NodeFull, () => !Status.AcceptsPublishes);
        Flag(MetricTable.NodeShedding, () => monitor.IsShedding);
        Gauge(MetricTable.BlockedConnections, () => monitor.BlockedConnections);
        Gauge(MetricTable.Queues, () => Status.Gauges.Queues);
        Series(
            MetricTable.Connections,
            () => monitor.ClientsByProtocol.Prepend(new("http", monitor.Http?.ConnectionCount ?? 0))
                .Select(count => new Metric.Sample<long>(count.Value, count.Key)));
    }

    private void AddRaft()
    {
        Series(MetricTable.Role, () => RolesOf(Status.Role));
        Flag(MetricTable.HasLeader, () => Status.Leader is not null);
        Gauge(MetricTable.Term, () => (long)Status.Term.Value);
        Gauge(MetricTable.Voters, () => Status.Membership?.Voters.Count ?? 0);
        Series(MetricTable.Index, () =>
        [
            new((long)Status.LastLog.Index.Value, "last"), new((long)Status.CommitIndex.Value, "committed"),
            new((long)Status.AppliedIndex.Value, "applied"),
        ]);
        Peers(MetricTable.PeerLag, (status, peer) =>
            Math.Max(0, (long)status.LastLog.Index.Value - (long)LogIndex.Max(peer.MatchIndex, status.LogBase).Value));
        Peers(MetricTable.PeerUp, (_, peer) => peer.SilentMs is null ? 1 : 0);
        MetricTable.StandbyLag.ObserveSeries(meter, () => Status.Standbys.Select(
            standby => new Metric.Sample<double>(standby.LagMs / 1_000.0 ?? double.PositiveInfinity, $"{standby.Node}")));
    }

    private void AddResources()
    {
        Series(MetricTable.LastBackup, () => monitor.FindLastBackup() is { } last ? [new(last.ToUnixTimeSeconds())] : []);
        Gauge(MetricTable.DiskUsage, () => Status.Gauges.FolderBytes);
        Gauge(MetricTable.DiskFree, () => Status.Gauges.FreeBytes);
        Gauge(MetricTable.MemoryUsage, () => Status.Gauges.MemoryBytes);
        Series(MetricTable.LimitUsed, () => monitor.LimitsOf(Status)
            .Select(limit => new Metric.Sample<long>(limit.Used, limit.Name, limit.Scope ?? "all")));
        Series(MetricTable.LimitMax, () => monitor.LimitsOf(Status).Where(limit => limit.Limit is not null)
            .Select(limit => new Metric.Sample<long>(limit.Limit!.Value, limit.Name, limit.Scope ?? "all")));
        Gauge(MetricTable.ProcessMemory, () => Environment.WorkingSet);
        MetricTable.ProcessCpuTime.Observe(meter, () => Environment.CpuUsage.TotalTime.TotalSeconds);
        Threads(MetricTable.ThreadBusy, thread => thread.BusyTime);
        Threads(MetricTable.ThreadWait, thread => thread.LongestWait);
    }

    private static IEnumerable<Metric.Sample<long>> RolesOf(Role own) =>
        Enum.GetValues<Role>().Select(role => new Metric.Sample<long>(role == own ? 1 : 0, StatusReports.NameOf(role)));

    private void Peers(Metric metric, Func<NodeStatus, FollowerProgress, long> value) => Series(metric, () =>
    {
        NodeStatus status = Status;
        return status.FollowersWithoutStandbys
            .Select(peer => new Metric.Sample<long>(value(status, peer), $"{peer.Node.Value}"));
    });

    private void Threads(Metric metric, Func<ThreadLoad, TimeSpan> time) => metric.ObserveSeries(
        meter, () => monitor.Threads.Select(thread => new Metric.Sample<double>(time(thread).TotalSeconds, thread.Name)));

    private void Flag(Metric metric, Func<bool> value) => Gauge(metric, () => value() ? 1 : 0);

    private void Gauge(Metric metric, Func<long> value) => metric.Observe(meter, value);

    private void Series(Metric metric, Func<IEnumerable<Metric.Sample<long>>> samples) => metric.ObserveSeries(meter, samples);
}
