namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// The longest interruption that an episode may cause. The bounds depend on the election timeout before and after the episode,
/// whichever is longer: a failed election may have raised it. Each bound includes one second for a busy machine. An episode that
/// exceeds a bound is repeated once.
/// </summary>
internal sealed class Bounds(Episode episode, TimeSpan electionTimeout)
{
    private static readonly TimeSpan BusyMachine = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A link that dropped packets stalls for about as long again, because TCP doubles its retransmission timeout. After this
    /// time the nodes close the connection and open a new one.
    /// </summary>
    private static readonly TimeSpan MaxOfTcp = TimeSpan.FromSeconds(4);

    /// <summary>The bound for overlapping faults. The bound is generous, to allow for a busy machine.</summary>
    private static readonly TimeSpan MaxOfSeveral = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The first follower starts an election after at most two election timeouts, because timers are drawn from one to two
    /// timeouts. The election takes up to one more.
    /// </summary>
    private TimeSpan UntilLed => (3 * electionTimeout) + BusyMachine;

    /// <summary>
    /// A returning node learns the leader from the next heartbeat and receives the missing entries. If the return causes an
    /// election, the election takes at most two election timeouts, because no timer has to expire first. The test needs two
    /// observations to see the recovery.
    /// </summary>
    private TimeSpan UntilWell =>
        (2 * electionTimeout) + BusyMachine
        + (episode.PlannedFaults.Any(plannedFault => plannedFault.Fault.DropsPackets) ? MaxOfTcp : TimeSpan.Zero);

    /// <summary>A node that has to recover or to become a member needs some seconds: three times the planned duration.</summary>
    private TimeSpan UntilOver =>
        episode.PlannedFaults[0].Duration + (3 * TimeSpan.FromSeconds(episode.PlannedFaults[0].Fault.RecoverySeconds))
        + BusyMachine;

    private bool IsSingle => episode.PlannedFaults.Count == 1;

    /// <summary>Extends a fault that has to depose the leader, if a busy machine has raised the election timeout.</summary>
    public PlannedFault LongEnough(PlannedFault plannedFault) =>
        HasToDepose(plannedFault) && plannedFault.Duration < UntilLed ? plannedFault with { Duration = UntilLed } : plannedFault;

    /// <summary>Describes the violations that count on any machine, however busy.</summary>
    public IEnumerable<string> ViolationsIn(EpisodeReport report)
    {
        // If a follower fails together with the leader, the rest may be too few for an election. The leader then goes on.
        bool lacksVoters = report.StopsTheMajority && episode.PlannedFaults.Count(each => each.Fault.StopsANode) > 1;
        if (!report.IsAnotherTerm && !lacksVoters && episode.PlannedFaults.FirstOrDefault(HasToDepose) is { } plannedFault)
        {
            yield return $"{plannedFault}: the leader did not change";
        }

        if (report.IsAnotherTerm && episode.PlannedFaults is [{ Fault.KeepsLeader: true }])
        {
            yield return "there was an election";
        }

        if (episode.IsPlannedChange && report.Failures.Length > 0)
        {
            yield return $"requests failed: {report.Failures}";
        }
    }

    /// <summary>Describes the exceeded time limits. The limits hold only on a machine that is not overloaded.</summary>
    public IEnumerable<string> DelaysIn(EpisodeReport report)
    {
        TimeSpan maxSilence = IsSingle && !episode.PlannedFaults[0].Fault.SlowsAll ? UntilLed : MaxOfSeveral;
        if (!report.StopsTheMajority && report.Silence >= maxSilence)
        {
            yield return
                $"interrupted for {report.Silence.TotalSeconds:0.00} s, and {maxSilence.TotalSeconds:0.00} s is the limit";
        }

        if (report.Again >= MaxOfSeveral)
        {
            yield return
                $"the next publish was acknowledged only after {report.Again.TotalSeconds:0.00} s";
        }

        if (IsSingle && report.Well >= UntilWell)
        {
            yield return
                $"the cluster was stable only after {report.Well.TotalSeconds:0.00} s, and {UntilWell.TotalSeconds:0.00} s "
                + "is the limit";
        }

        if (IsSingle && report.To + report.Well - report.From >= UntilOver)
        {
            yield return
                $"the episode ended only after {(report.To + report.Well - report.From).TotalSeconds:0.00} s, and "
                + $"{UntilOver.TotalSeconds:0.00} s is the limit";
        }
    }

    private bool HasToDepose(PlannedFault plannedFault) =>
        plannedFault.Fault.Deposes && plannedFault.Target is Target.Leader or Target.Everybody
        && (plannedFault.IsLongForAnyLink || plannedFault.Duration >= UntilLed);
}
