using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Faults;

/// <summary>Starts the faults of a simulation. Each kind of fault has its own random numbers.</summary>
internal sealed class FaultDriver(SimulatedCluster cluster, Plan plan)
{
    private readonly RandomSource _changes = plan.RandomFor(FaultKind.Partition).Fork(1);
    private readonly List<SimulatedChange> _asked = [];
    private readonly RandomSource _terms = plan.RandomFor(FaultKind.PowerLoss).Fork(1);
    private readonly RandomSource _earlyDeliveries = plan.RandomFor(FaultKind.PowerLoss).Fork(2);
    private readonly RandomSource _truncations = plan.RandomFor(FaultKind.FailingDisk).Fork(3);
    private readonly RandomSource _installations = plan.RandomFor(FaultKind.Crash).Fork(7);
    private bool _powerGoesWithTheDisk;
    private bool _ended;

    public LateOpenRuns LateOpenRuns { get; } = new(cluster, plan);

    /// <summary>
    /// The requested cluster changes that may still take effect: the changes that await a response, and the newest change.
    /// </summary>
    public IReadOnlyList<ClusterChange> Changes =>
        [.. _asked.Where(change => change.IsAwaited || change == _asked[^1]).Select(change => change.Request.Change)];

    /// <summary>Whether any requested cluster change still awaits its response.</summary>
    public bool AwaitsChanges => _asked.Exists(change => change.IsAwaited);

    /// <summary>The nodes that the operator has ever asked to become voters.</summary>
    public HashSet<NodeId> WantedVoters { get; } = [];

    /// <summary>Plans the faults.</summary>
    /// <param name="events">The number of events over which the faults are planned. The simulation may end earlier.</param>
    public void Begin(long events)
    {
        cluster.Network.HasFaults = true;
        Crashes.Plan(cluster, plan, events);
        PowerLosses.Plan(cluster, plan, events);
        Outages.Plan(cluster, plan, events);
        Pauses.Plan(cluster, plan, events);
        Partitions.Plan(cluster, plan);
        LinkStalls.Plan(cluster, plan, events);
        SlowDisks.Plan(cluster, plan);
        HungDisks.Plan(cluster, plan, events);
        FullDisks.Plan(cluster, plan, events);
        DiskDamage.Plan(cluster, plan, events);
        LostDisks.Plan(cluster, plan, events);
        ClockSteps.Plan(cluster, plan, events);
        ConsumerFaults.Plan(cluster, plan, events);
        MembershipChanges.Plan(cluster, plan, events);
        Upgrades.Plan(cluster, plan, events);
        Erasures.Plan(cluster, plan, events);
    }

    /// <summary>Ends the fault phase. Planned faults that have not started are skipped.</summary>
    public void End() => _ended = true;

    /// <summary>Plans a fault for when the event count reaches <paramref name="events"/>.</summary>
    public void When(long events, Action fault) => cluster.WhenEvents(events, () => Unless(fault));

    /// <summary>Plans a fault for a time.</summary>
    public void At(long time, Action fault) => cluster.At(time, () => Unless(fault));

    public void Record(string what, long a, long b = 0) =>
        cluster.Trace.Record(cluster.Now, 0, TraceKind.Fault, a, b, text: what);

    /// <summary>Sends a cluster change to a node, as an operator would.</summary>
    public void Ask(ClusterChange change, SimulatedNode node)
    {
        _asked.RemoveAll(earlier => !earlier.IsAwaited);
        _asked.Add(new SimulatedChange(change, node));
        NodeId? wanted = change switch
        {
            StandbyPromotion promotion => promotion.Node,
            MemberAddition { Newcomer.IsStandby: true } => null,
            _ => change.AddedNode,
        };
        WantedVoters.UnionWith(wanted is { } voter ? [voter] : []);
        Record(change.ToString(), node.Id);
        node.Post(new RequestInput(_asked[^1].Request));
    }

    /// <summary>Turns the next crash during a disk operation into a power failure.</summary>
    public void PowerGoesWithTheDisk() => _powerGoesWithTheDisk = true;

    public bool LosesPowerWithTheDisk()
    {
        bool loses = _powerGoesWithTheDisk;
        _powerGoesWithTheDisk = false;
        return loses;
    }

    /// <summary>
    /// Whether the vulnerable nodes (<see cref="Runs.Plan.Vulnerable"/>) may lose durable data now. True only if all other
    /// members are voters and form a majority, so that no committed entry can be lost.
    /// </summary>
    public bool MayLoseVulnerableNodes()
    {
        if (cluster.Model.Cluster?.Committed.Configuration.Membership is not { } membership)
        {
            return false;
        }

        foreach (SimulatedNode node in cluster.Nodes.Where(node => !plan.Vulnerable.Contains(node.Id)))
        {
            // Allow no data loss while an initial node lacks the first log entry. That node could create a second cluster
            // together with a node that has lost its data.
            bool isUninitialised = node.Id <= plan.InitialNodes && cluster.Model.StateOf(node.Identity.Server).Durable.Last == 0;
            bool isReplacing = membership.Find(new NodeId((uint)node.Id)) is { Suffrage: not Suffrage.Learner }
                && !membership.Counts(node.Identity.Server);
            if (isUninitialised || isReplacing)
            {
                return false;
            }
        }

        return IsSound(membership);
    }

    /// <summary>Whether the nodes that cannot lose data are a majority.</summary>
    public bool IsSound(Membership membership) => Majorities.IsMajority(membership, voter => !IsVulnerable(voter.Node));

    /// <summary>
    /// Whether the nodes that cannot lose data stay a majority after this change. The method considers every configuration that
    /// can result from this change, from earlier requested changes, and from the logs of the nodes. The count is pessimistic: a
    /// node that may be removed counts as removed, and a vulnerable node that may be added counts as added.
    /// </summary>
    public bool KeepsIntactMajority(ClusterChange change)
    {
        Membership[] mayBeInForce = cluster.Model.Configurations.MayBeInForce();
        ClusterChange[] changes = [.. Changes, change];
        Member[] members = [.. mayBeInForce.SelectMany(membership => membership.Members)];
        HashSet<NodeId> leave =
            [.. changes.Select(asked => asked.RemovedNode).OfType<NodeId>(), .. members.Select(member => member.Replaces)];
        HashSet<NodeId> named =
            [.. changes.Select(asked => asked.AddedNode).OfType<NodeId>(), .. members.Select(member => member.Node)];
        int sound = named.Count(
            node => !IsVulnerable(node) && !leave.Contains(node)
            && mayBeInForce.All(membership => membership.Find(node) is { Suffrage: Suffrage.Voter }));
        bool mayLoseData = change.RemovedNode is not null || (change.AddedNode is { } comes && IsVulnerable(comes));
        return !mayLoseData || sound > named.Count(IsVulnerable);
    }

    private bool IsVulnerable(NodeId node) => plan.Vulnerable.Contains((int)node.Value);

    /// <summary>
    /// Called when a leader is about to send a new configuration. Sometimes cuts off the leader, so that another leader may
    /// revert the configuration.
    /// </summary>
    public void OnChange(SimulatedNode leader)
    {
        if (!_ended && plan.IsOn(FaultKind.Partition) && _changes.Percent(25))
        {
            Record("leader cut off during a change", leader.Id);
            CutOff(leader, _changes.Between(500_000, 4_000_000));
        }
    }

    /// <summary>
    /// Called when a node writes a new term and log entries in one write. Sometimes makes the power fail, so that the term may be
    /// stored without the entries, or the entries without the term.
    /// </summary>
    public void OnTermWithLog(SimulatedNode node)
    {
        if (cluster.Network.HasFaults && !_ended && plan.IsOn(FaultKind.PowerLoss) && _terms.Percent(25))
        {
            Record("power fails during a write of term and log", node.Id);
            node.Disk.CrashAfter(1);
            PowerGoesWithTheDisk();
        }
    }

    /// <summary>
    /// Called when a single node has delivered an older message, and is still syncing that delivery. Sometimes makes the power
    /// fail, so that the next process delivers the message again.
    /// </summary>
    public void OnEarlyDelivery(SimulatedNode node)
    {
        if (cluster.Network.HasFaults && !_ended && plan.IsOn(FaultKind.PowerLoss) && _earlyDeliveries.Percent(25))
        {
            Record("power fails after an early delivery", node.Id);
            At(cluster.Now, node.LosePower);
        }
    }

    /// <summary>
    /// Called when a node writes a truncation and new entries in one write. Sometimes makes the write fail, so that the
    /// truncation may be stored without the entries.
    /// </summary>
    public void OnTruncation(SimulatedNode node)
    {
        if (cluster.Network.HasFaults && !_ended && plan.IsOn(FaultKind.FailingDisk) && _truncations.Percent(50))
        {
            Record("write fails during a truncation", node.Id);
            node.Disk.ShortenNextWrite();
        }
    }

    /// <summary>
    /// Called when a node is about to install a snapshot and keep files. Sometimes ends the process during the installation, or
    /// damages a file, which may be a kept one.
    /// </summary>
    public void OnKeepingFiles(SimulatedNode node)
    {
        (bool crashes, bool losesPower) = (_installations.Percent(30), _installations.Percent(50));
        (int operations, bool damages) = (_installations.Below(25), _installations.Percent(50));
        if (!cluster.Network.HasFaults || _ended)
        {
            return;
        }

        if (crashes && plan.IsOn(losesPower ? FaultKind.PowerLoss : FaultKind.Crash))
        {
            Record("crash during an installation", node.Id, operations);
            node.Disk.CrashAfter(operations);
            _powerGoesWithTheDisk |= losesPower;
        }

        if (damages && plan.IsOn(FaultKind.Corruption) && plan.Vulnerable.Contains(node.Id) && MayLoseVulnerableNodes()
            && node.Disk.FlipRandomBit() is { } where)
        {
            Record("damaged " + where, node.Id);
        }
    }

    /// <summary>Blocks all messages from and to a node for a while.</summary>
    public void CutOff(SimulatedNode node, long lengthUs)
    {
        Turn(node, 1);
        At(cluster.Now + lengthUs, () => Turn(node, -1));
    }

    private void Turn(SimulatedNode node, int cuts)
    {
        foreach (SimulatedNode other in cluster.Nodes.Where(other => other != node))
        {
            cluster.Network[node.Id, other.Id].Cuts += cuts;
            cluster.Network[other.Id, node.Id].Cuts += cuts;
        }
    }

    /// <summary>Called when a node refuses to start. May schedule the replacement of the node's disk.</summary>
    public void OnBroken(SimulatedNode node)
    {
        RandomSource random = plan.RandomFor(FaultKind.Corruption).Fork((ulong)node.Id);
        if (!plan.ChecksSafetyOnly && random.Percent(60))
        {
            At(cluster.Now + random.Between(500_000, 4_000_000), () => ReplaceDisk(node));
        }
    }

    private void ReplaceDisk(SimulatedNode node)
    {
        if (node.IsBroken && MayLoseVulnerableNodes())
        {
            Record("disk replaced", node.Id);
            node.LoseDisk();
        }
    }

    private void Unless(Action fault)
    {
        if (!_ended)
        {
            fault();
        }
    }
}
