using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.State;
using RaftMQ.Replica;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Faults;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// Ends the faults on a random quorum of voters, which is called the core. Faults continue on the other nodes. The core must make
/// progress (I19): elect a leader, respond to all requests, converge to one state, drain the queues, and not change the leader
/// without a reason.
/// </summary>
internal sealed class LivenessPhase
{
    private const int TimeoutsToALeader = 10;
    private const int TimeoutsToTheEnd = 200;
    private const int StableTimeouts = 20;

    private readonly SimulatedCluster _cluster;
    private readonly Plan _plan;
    private readonly RandomSource _random;
    private readonly List<SimulatedNode> _core = [];
    private readonly List<SimulatedNode> _newcomers = [];

    /// <summary>
    /// Healthy nodes that are not members, or may soon be removed. Such a node may be the leader until its removal is complete.
    /// </summary>
    private readonly List<SimulatedNode> _outsiders = [];

    /// <summary>The nodes of the core that stay members. A change in progress may remove the other nodes.</summary>
    private readonly List<SimulatedNode> _staying = [];
    private Membership[] _inForce = [];
    private SickNode? _sick;
    private bool _isAsExpected = true;

    public LivenessPhase(SimulatedCluster cluster, Plan plan)
    {
        _cluster = cluster;
        _plan = plan;
        _random = plan.Random.Fork(Purpose.Liveness);
    }

    public IEnumerable<Wait> Run()
    {
        _cluster.Clients.MayAsk = false;
        if (!PickCore())
        {
            Record("no quorum can vote: safety only");
            yield break;
        }

        Record("liveness, core " + string.Join(' ', _core.Select(node => node.Id)));
        _staying.AddRange(_core.Where(WillStay));
        _sick = PickSickNode();
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            if (_core.Contains(node) || node == _sick?.Node)
            {
                Heal(node);
            }
            else
            {
                LeaveFaulty(node);
            }
        }

        _sick?.Node.SetHang(HungDisks.DrawHang(_random));
        HealLinks();
        SimulatedNode[] leaving = [.. _newcomers.Where(node => !WillStay(node))];
        _newcomers.RemoveAll(leaving.Contains);
        _outsiders.AddRange(leaving);

        SimulatedNode[] asked = ForwardsToLeader ? [.. _staying] : [.. _core, .. _newcomers, .. _outsiders];
        _cluster.Serve(asked.Select(node => node.Id));
        _cluster.Clients.KeepOnly(asked);

        // A slow link from outside the core may still hold messages of an earlier leader, which delay an election. So the timeout
        // starts when the last of these messages has arrived.
        yield return new Wait(_cluster, HasLeader, DelayFromOutsideUs());
        using IEnumerator<IEnumerable<Wait>> expectations = Expectations().GetEnumerator();
        while (_isAsExpected && expectations.MoveNext())
        {
            foreach (Wait wait in expectations.Current)
            {
                yield return wait;
            }
        }

        if (_isAsExpected)
        {
            // Stop draining, because the queues are empty. Otherwise the polls of clients would be most of the events of a
            // simulation.
            _cluster.Clients.Drain = false;
            IEnumerable<Wait> stability = StableLeader.Expect(
                _cluster, () => Leader, StableTimeouts * ElectionTimeoutUs,
                () => Expect(HasLeader, TimeoutsToALeader, "no leader after a higher term has reached the core"));
            foreach (Wait wait in stability)
            {
                yield return wait;
            }
        }

        Record("end");
    }

    /// <summary>
    /// The longest election timeout in the core, in simulated microseconds, assuming the slowest possible clock. The value is at
    /// least twice the minimum election timeout.
    /// </summary>
    private long ElectionTimeoutUs =>
        Math.Max(2 * _plan.Replica.Raft.ElectionTimeoutTicks, _core.Max(node => node.Replica?.Core.ElectionTimeoutTicks ?? 0))
        * _plan.Replica.Raft.TickMilliseconds * 1_250L;

    /// <summary>
    /// Whether requests can be sent to the staying nodes. If forwarding is off, or no node is certain to stay, requests must go
    /// to the leader.
    /// </summary>
    private bool ForwardsToLeader => _plan.Replica.Forward && _staying.Count > 0;

    /// <summary>The conditions that the core must reach, in order.</summary>
    private IEnumerable<IEnumerable<Wait>> Expectations()
    {
        yield return Expect(HasLeader, TimeoutsToALeader, "no leader");
        yield return Expect(() => !_cluster.Clients.AnyWaits, TimeoutsToTheEnd, "a request does not end");
        _cluster.Clients.BeginProbes(ForwardsToLeader ? _staying.Select(node => node.Id) : [Probe.Leader]);
        yield return Expect(() => _cluster.Clients.Probes.Left == 0, TimeoutsToTheEnd, "a request gets no response");
        if (_sick is not null)
        {
            yield return _sick.ExpectEndOfRun();
            yield return Expect(HasLeader, TimeoutsToALeader, "no leader after the node with the hung disk was stopped");
        }

        _cluster.Clients.BeginDrain();
        yield return Expect(() => IsDrained() && !_cluster.Clients.AnyWaits, TimeoutsToTheEnd, "the queues are not empty");
        yield return Expect(() => _newcomers.TrueForAll(HasArrived), TimeoutsToTheEnd, "a new node is not a voter");
        yield return Expect(IsRaised, TimeoutsToTheEnd, "the cluster does not get the version that all members support");
        yield return Expect(IsDateRight, TimeoutsToTheEnd, "the date does not follow the wall clocks");
        yield return Expect(AreEqual, TimeoutsToTheEnd, "the states are not equal");
        yield return Expect(
            KnowIfTheyAreMembers, TimeoutsToTheEnd, "a member believes that it was removed, or a removed node does not know it");

        // A node trusts its disk only some time after a hang. Until then, it has a reason to transfer its leadership.
        yield return Expect(
            () => _staying.TrueForAll(node => node.Replica?.Stall == Stall.None), TimeoutsToTheEnd, "a node still stalls");

        // Wait for a leader once more. If a new voter has replaced the leader, the leader transfers leadership.
        yield return Expect(HasLeader, TimeoutsToALeader, "no leader at the end");
    }

    private long DelayFromOutsideUs() => _cluster.Nodes.Where(node => !_core.Contains(node))
        .SelectMany(from => _core.Select(to => _cluster.Network[from.Id, to.Id])).Where(link => !link.IsCut)
        .Select(link => link.LastArrivalAt - _cluster.Now).Append(0).Max();

    private bool PickCore()
    {
        _inForce = _cluster.Model.Configurations.MayBeInForce();
        List<SimulatedNode> mayVote = [.. _cluster.Nodes.Where(MayVote)];
        if (!IsMajority(mayVote) || _plan.ChecksSafetyOnly)
        {
            return false;
        }

        int size = (int)_random.Between(_inForce.Length > 0 ? _inForce[0].Majority : _plan.InitialNodes, mayVote.Count);
        while (_core.Count < size || !IsMajority(_core))
        {
            SimulatedNode node = mayVote[_random.Below(mayVote.Count)];
            mayVote.Remove(node);
            _core.Add(node);
        }

        return true;
    }

    /// <summary>
    /// Picks a voter outside the core, whose disk will hang. Nodes report a stall only in the newest cluster version, so a
    /// simulation with an upgrade has no such node.
    /// </summary>
    private SickNode? PickSickNode() =>
        _plan.IsOn(FaultKind.HungDisk) && !_plan.IsOn(FaultKind.Upgrade) && ForwardsToLeader && _inForce.Length > 0
        && _cluster.Nodes.FirstOrDefault(node => !_core.Contains(node) && MayVote(node) && WillStay(node)) is { } sick
            ? new SickNode(_cluster, sick)
            : null;

    /// <summary>
    /// Whether these nodes are a majority in every configuration that may be in force. A change in progress may be completed or
    /// reverted. Before the first commit, all initial nodes are needed.
    /// </summary>
    private bool IsMajority(List<SimulatedNode> nodes) => _inForce.Length == 0
        ? nodes.Count(node => node.Id <= _plan.InitialNodes) == _plan.InitialNodes
        : _inForce.All(
            membership => Majorities.IsMajority(membership, voter => nodes.Exists(node => node.Identity.Server == voter)));

    /// <summary>
    /// Whether a node may be part of the core: its disk is intact, and the node may be a voter. Before the first commit every
    /// initial node qualifies, because the creator of the cluster may not know its voters yet.
    /// </summary>
    private bool MayVote(SimulatedNode node) => !node.IsBroken && !node.Disk.IsDamaged
        && (_inForce.Length == 0 ? node.Id <= _plan.InitialNodes : node.Folder.KeepsIdentity
            && _inForce.Any(membership => membership.Counts(node.Identity.Server)));

    /// <summary>Whether a node stays a member. A node that is being removed or replaced may leave during this phase.</summary>
    private bool WillStay(SimulatedNode node)
    {
        var number = new NodeId((uint)node.Id);
        bool mayStay = _inForce.All(membership =>
            membership.Find(number) is { Suffrage: not Suffrage.Outgoing }
            && membership.Members.All(member => member.Replaces != number));
        return mayStay && _cluster.Faults.Changes.All(change => change.RemovedNode != number);
    }

    private void Heal(SimulatedNode node)
    {
        node.SyncUs = Plan.HealthySyncUs;
        node.SetHang(Stall.None);
        node.Disk.EndFaults();
        node.CrashAfterSteps(0);
        node.Process?.Resume();
        node.Process?.FinishStopping();
        if (_plan.IsOn(FaultKind.Upgrade))
        {
            // The operator completes the upgrade.
            node.Program.Replace(Upgrades.Newer);
        }

        node.StaysDown = false;
        node.Start();
        node.ShortenDiskLatency();
        _cluster.Network.EndFaults(node.Id);
    }

    /// <summary>
    /// Chooses the faults of a node outside the core. A node that is about to become a voter has no faults. Other nodes are
    /// stopped, are cut off, can only send, or can only receive.
    /// </summary>
    private void LeaveFaulty(SimulatedNode node)
    {
        bool isSound = !node.IsBroken && !node.Disk.IsDamaged && _inForce.Length > 0;
        bool isMember = _inForce.All(
            membership => membership.Find(new NodeId((uint)node.Id)) is { Suffrage: not Suffrage.Outgoing });
        bool isNewcomer = isSound && isMember && !_inForce.Any(membership => membership.Counts(node.Identity.Server));

        // The cluster must not need a standby, so half of the standbys keep their faults.
        isNewcomer &= !(isNewcomer && _inForce.All(each => each.IsStandby(new NodeId((uint)node.Id))) && _random.Percent(50));
        bool isOutsider = isSound && !isMember && _random.Percent(50);
        int kind = isNewcomer ? 4 : isOutsider ? 5 : _random.Below(4);
        _cluster.Trace.Record(_cluster.Now, node.Id, TraceKind.Fault, kind, text: "keeps its faults");
        switch (kind)
        {
            case 0:
                node.StaysDown = true;
                node.Kill(powerIsLost: false);
                break;
            case 4:
                _newcomers.Add(node);
                Heal(node);
                break;
            case 5:
                // Treat the node as a healthy non-member. The node may believe that it is a voter, and must not disrupt the core.
                _outsiders.Add(node);
                Heal(node);
                break;
            default:
                foreach (SimulatedNode other in _core)
                {
                    _cluster.Network[node.Id, other.Id].Cuts += kind is 1 or 2 ? 1 : 0;
                    _cluster.Network[other.Id, node.Id].Cuts += kind is 1 or 3 ? 1 : 0;
                }

                break;
        }
    }

    private void HealLinks()
    {
        foreach (SimulatedNode from in _cluster.Nodes)
        {
            foreach (SimulatedNode to in _cluster.Nodes)
            {
                if (_cluster.Network.IsHealthy(from.Id) && _cluster.Network.IsHealthy(to.Id) && from != to)
                {
                    Link link = _cluster.Network[from.Id, to.Id];
                    link.Cuts = 0;
                    link.StalledUntil = 0;
                    link.LastArrivalAt = 0;
                    link.BusyUntil = 0;
                }
            }
        }
    }

    private bool IsDrained()
    {
        ReferenceMachine? reference = _cluster.Model.Cluster?.Reference;
        reference?.CatchUp();

        // Ignore exclusive queues, because only the owning session can drain them. The same holds for the queues and the wills
        // of MQTT.
        return reference?.Machine.State.Queues.InOrder.All(queue => queue.Messages.Count == 0 || queue.Owner != 0
            || queue.Role != QueueRole.Ordinary || queue.Name == QueueName.OfExchange(0, MqttTopics.Exchange)) != false;
    }

    /// <summary>The leader with the highest term among the nodes with healthy links, or null.</summary>
    private SimulatedNode? Leader => SimulatedCluster.LeaderOf(_sick is null ? HealthyNodes : HealthyNodes.Append(_sick.Node));

    private bool HasLeader() =>
        Leader is { } leader && _staying.TrueForAll(node => node.Replica?.Core.Leader == leader.Replica!.Identity.Server);

    private bool HasArrived(SimulatedNode newcomer) =>
        _cluster.Model.Cluster?.Committed.Configuration.Membership is { } membership
        && (membership.Counts(newcomer.Identity.Server) || membership.IsStandby(new NodeId((uint)newcomer.Id)));

    /// <summary>
    /// Whether the cluster has reached the newer version. Always true if there is no upgrade, or if a member still has faults.
    /// </summary>
    private bool IsRaised()
    {
        Membership? membership = _cluster.Model.Cluster?.Committed.Configuration.Membership;
        bool hasAll = _plan.IsOn(FaultKind.Upgrade)
            && membership?.Members.All(member => HealthyNodes.Any(node => node.Id == member.Node.Value)) == true;
        return !hasAll || membership!.Version == Upgrades.Newer.Newest;
    }

    private IEnumerable<SimulatedNode> HealthyNodes => [.. _core, .. _newcomers, .. _outsiders];

    /// <summary>
    /// Whether every healthy removed node knows of its removal, and no healthy member believes that it was removed.
    /// </summary>
    private bool KnowIfTheyAreMembers()
    {
        Membership? membership = _cluster.Model.Cluster?.Committed.Configuration.Membership;
        return membership is null || HealthyNodes.All(node => node.Replica is not { } replica || !WasAdmitted(replica)
            || replica.IsRemoved == (membership.Find(replica.Identity.Server.Node) is null));
    }

    private static bool WasAdmitted(QueueReplica replica) =>
        replica.Core.Membership?.Find(replica.Identity.Server.Node) is { } member
        ? member.Server == replica.Identity.Server
        : replica.Core.WasEverVoter;

    /// <summary>Whether the date of the cluster is between the earliest and the latest wall clock of the healthy nodes.</summary>
    private bool IsDateRight()
    {
        const int ErrorMs = 2 * Queues.LogCalendar.ToleranceMs;
        long[] clocks = [.. HealthyNodes.Select(node => node.Clocks().WallMs)];
        return Leader?.Replica is { } leader && leader.Machine.Calendar.DateOf(leader.Now.Milliseconds) is var dateMs
            && dateMs >= clocks.Min() - ErrorMs && dateMs <= clocks.Max() + ErrorMs;
    }

    private bool AreEqual()
    {
        ulong committed = _cluster.Model.Cluster?.Committed.Last ?? 0;
        return _staying.Concat(_newcomers)
            .All(node => node.Replica is { } replica && replica.AppliedIndex.Value == committed
                && replica.Core.Log.Last.Index.Value == committed);
    }

    private IEnumerable<Wait> Expect(Func<bool> condition, int timeouts, string otherwise)
    {
        // Compute the deadline again while waiting, for two reasons. A late message of a previous leader may lengthen the
        // election timeout. And a large snapshot in small pieces takes a long time, so the deadline restarts whenever a snapshot
        // transfer makes progress.
        (long begun, long furthest, bool came) = (_cluster.Now, FurthestOfSnapshots, false);
        for (long left = timeouts * ElectionTimeoutUs; !came && left > 0
            && _cluster.Findings.First is null; left = begun + (timeouts * ElectionTimeoutUs) - _cluster.Now)
        {
            var wait = new Wait(_cluster, condition, left);
            yield return wait;
            came = wait.IsMet;
            (begun, furthest) = FurthestOfSnapshots > furthest ? (_cluster.Now, FurthestOfSnapshots) : (begun, furthest);
        }

        if (!came && _cluster.Findings.First is null && IsStillAMajority())
        {
            _cluster.Findings.Report(
                "I19", $"{otherwise} within {timeouts} election timeouts without faults in the core ({Describe()})");
        }

        _isAsExpected = came && _cluster.Findings.First is null;
    }

    private long FurthestOfSnapshots => _cluster.Nodes.Sum(node => node.FurthestOfSnapshots);

    /// <summary>
    /// Whether the healthy nodes are still a majority. A leader may have made faulty nodes voters just before this phase. Without
    /// a healthy majority, progress is not guaranteed.
    /// </summary>
    private bool IsStillAMajority()
    {
        _inForce = _cluster.Model.Configurations.MayBeInForce();
        return IsMajority([.. _core, .. _newcomers, .. _outsiders]);
    }

    private string Describe() => string.Join("; ", _core.Select(node => node.Replica is { } replica
        ? $"n{node.Id} {replica.Core.Role} term {replica.Core.CurrentTerm} log {replica.Core.Log.Last} commit "
            + $"{replica.Core.CommitIndex} applied {replica.AppliedIndex}"
        : $"n{node.Id} down"));

    private void Record(string phase) => _cluster.Trace.Record(_cluster.Now, 0, TraceKind.Phase, _cluster.Events, text: phase);
}
