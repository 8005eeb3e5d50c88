namespace RaftMQ.Monitoring.Metrics;

/// <summary>The metrics that are read from the status of a node when they are collected.</summary>
internal sealed class StatusMetrics(NodeMonitor monitor, Meter meter)
{
    private const string Entry = "{entry}";

    private NodeStatus Status => monitor.Status;

    public void Add()
    {
        AddNode();
        AddRaft();
        AddResources();
        AddThreads();
    }

    private static Measurement<long> Of(long value, string attribute, string text) =>
        new(value, new KeyValuePair<string, object?>(attribute, text));

    private void AddNode()
    {
        Gauges("raftmq.node.info", null, "Always 1, with the id of the node and the version of the program", () =>
            [new(1, new("node", $"{monitor.Node}"), new("version", monitor.Version))]);
        Flag("raftmq.node.ready", "1 if /healthz/ready succeeds", () => monitor.WhyNotReady() is null);
        Flag("raftmq.node.standby", "1 if this node is a standby", () => monitor.IsStandby);
        Flag("raftmq.node.full", "1 if the disk or the memory of this node is full", () => !Status.AcceptsPublishes);
        Flag("raftmq.node.shedding", "1 if this node sheds load because its heap is nearly full", () => monitor.IsShedding);
        Flag("raftmq.nodes.full", "1 if publishes are refused because disks or memory are full", () => Status.IsClusterFull);
        Gauge("raftmq.queues", "{queue}", "Queues", () => Status.Gauges.Queues);
        Gauges("raftmq.connections", "{connection}", "Connections of clients to this node", () =>
        [
            Of(monitor.Http?.ConnectionCount ?? 0, Signals.Protocol, "http"),
            Of(monitor.AmqpConnections, Signals.Protocol, "amqp"),
        ]);
    }

    private void AddRaft()
    {
        Gauges("raftmq.raft.role", null, "1 for the role of this node, 0 for the others", () => RolesOf(Status.Role));
        Flag("raftmq.raft.has_leader", "1 if this node knows a leader", () => Status.Leader is not null);
        Gauge("raftmq.raft.term", "{term}", "The current term", () => (long)Status.Term.Value);
        Gauge("raftmq.raft.voters", "{node}", "Members that vote", () => Status.Membership?.Voters.Count ?? 0);
        Gauges("raftmq.raft.index", Entry, "The last log index, commit index and applied index of this node", () =>
        [
            Of((long)Status.LastLog.Index.Value, "index", "last"), Of((long)Status.CommitIndex.Value, "index", "committed"),
            Of((long)Status.AppliedIndex.Value, "index", "applied"),
        ]);
        Peers("raftmq.peer.lag", Entry, "On the leader: entries that another member does not have on its disk yet",
            (status, peer) => Math.Max(0, (long)status.LastLog.Index.Value - (long)peer.MatchIndex.Value));
        Peers("raftmq.peer.up", null, "On the leader: 1 if another member has responded within the election timeout",
            (_, peer) => peer.SilentMs is null ? 1 : 0);
        meter.CreateObservableGauge(
            "raftmq.standby.lag",
            () => Status.Standbys.Select(standby => new Measurement<double>(
                standby.LagMs / 1_000.0 ?? double.PositiveInfinity,
                new KeyValuePair<string, object?>("peer", $"{standby.Node}"))),
            "s",
            "On the leader: the age of the oldest committed entry that a standby has not stored, "
                + "or the time for which the standby has not responded. Infinite if unknown");
    }

    private void AddResources()
    {
        Gauge("raftmq.disk.usage", "By", "Size of the data folder", () => Status.Gauges.FolderBytes);
        Gauge("raftmq.disk.free", "By", "Space that is left for publishes", () => Status.Gauges.FreeBytes);
        Gauge("raftmq.memory.usage", "By", "Memory that counts against budgets.memoryBytes", () => Status.Gauges.MemoryBytes);
        Gauges("raftmq.limit.used", null, "Use of each limit, in the unit of its setting", () =>
            monitor.LimitsOf(Status).Select(limit => Of(limit.Used, "limit", limit.Name)));
        Gauges("raftmq.limit.max", null, "Value of each limit that is set", () =>
            monitor.LimitsOf(Status).Where(limit => limit.Limit is not null)
                .Select(limit => Of(limit.Limit!.Value, "limit", limit.Name)));
        Gauge("process.memory.usage", "By", "Resident memory of the process", () => Environment.WorkingSet);
        meter.CreateObservableCounter(
            "process.cpu.time", () => Environment.CpuUsage.TotalTime.TotalSeconds, "s", "Processor time of the process");
    }

    private void AddThreads()
    {
        meter.CreateObservableCounter(
            "raftmq.thread.busy", () => SecondsOf(thread => thread.BusyTime), "s",
            "Time in which a thread has worked, or has waited for the disk");
        meter.CreateObservableGauge(
            "raftmq.thread.wait", () => SecondsOf(thread => thread.LongestWait), "s",
            "The longest time from queuing work for a thread until the work was done, in the last 15 to 30 seconds");

        IEnumerable<Measurement<double>> SecondsOf(Func<ThreadLoad, TimeSpan> time) => monitor.Threads.Select(thread =>
            new Measurement<double>(time(thread).TotalSeconds, new KeyValuePair<string, object?>("thread", thread.Name)));
    }

    private static IEnumerable<Measurement<long>> RolesOf(Role own) =>
        Enum.GetValues<Role>().Select(role => Of(role == own ? 1 : 0, "role", StatusReports.NameOf(role)));

    private void Peers(string name, string? unit, string help, Func<NodeStatus, FollowerProgress, long> value) =>
        Gauges(name, unit, help, () =>
        {
            NodeStatus status = Status;
            return status.FollowersWithoutStandbys.Select(peer => Of(value(status, peer), "peer", $"{peer.Node.Value}"));
        });

    private void Flag(string name, string help, Func<bool> value) => Gauge(name, null, help, () => value() ? 1 : 0);

    private void Gauge(string name, string? unit, string help, Func<long> value) =>
        meter.CreateObservableGauge(name, value, unit, help);

    private void Gauges(string name, string? unit, string help, Func<IEnumerable<Measurement<long>>> values) =>
        meter.CreateObservableGauge(name, values, unit, help);
}
