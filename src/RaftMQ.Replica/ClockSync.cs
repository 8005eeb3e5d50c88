namespace RaftMQ.Replica;

/// <summary>
/// The only place that reads wall clocks for the queues (src/RaftMQ.Replica/README.md#log-time). Followers copy the log time of
/// the leader, so it passes from one leader to the next without any wall clock. The leader needs the wall clocks for two things:
/// to measure an outage of the whole cluster, and to keep the <see cref="LogCalendar"/> right. Both need a majority of the
/// clocks.
/// </summary>
internal sealed class ClockSync(ReplicaContext context)
{
    /// <summary>The maximum age of a report whose clock readings are still used.</summary>
    private const int FreshMs = 5_000;

    /// <summary>The shortest time between two entries that only mark the time; see <see cref="WantsMark"/>.</summary>
    private const int MinMarkMs = 1_000;

    private const ulong LatestMs = Message.MaxTimeMs;

    private readonly Dictionary<NodeId, (StatusReport Report, long ReceivedMs)> _reports = [];

    /// <summary>
    /// Reports are stamped at the next reading of the clock. The last reading may be old, and would make them look stale.
    /// </summary>
    private readonly Dictionary<NodeId, StatusReport> _arrived = [];
    private Term _servingTerm;
    private long _tickedMs;
    private long _skippedToMs;

    /// <summary>The last log time at which this node has seen a leader serve.</summary>
    private long _servedMs;

    /// <summary>When the outage began that has ended at <see cref="ServingSinceMs"/>; null if the log has it already.</summary>
    private long? _outageFromMs;

    /// <summary>
    /// How far the calendar was behind this node's wall clock when the node began to lead. A follower copies log time from
    /// reports, so a new leader's log time lacks the delay of the last report. That is a second or more under overload.
    /// </summary>
    private long _lostAtElectionMs;

    /// <summary>The step that the wall clocks have made, and that the calendar does not have yet.</summary>
    private ClockStep? _seen;

    /// <inheritdoc cref="Queues.Apply.AdvanceTime.ServingSinceMs"/>
    public long ServingSinceMs { get; private set; }

    /// <inheritdoc cref="Queues.Apply.AdvanceTime.OutageMs"/>
    public long OutageMs => HasOfflineSessions ? Math.Max(0, ServingSinceMs - _outageFromMs ?? 0) : 0;

    /// <summary>
    /// The step to add to the calendar, once the change of the clocks has lasted long enough. A brief error is never added.
    /// </summary>
    public ClockStep? DueStep => NowMs - _seen?.FromMs >= context.Options.ClockStepMilliseconds ? _seen : null;

    /// <summary>Whether the leader needs an entry that advances time, even if nothing is due.</summary>
    public bool WantsEntry => DueStep is not null || context.Machine.LastTimeMs < _skippedToMs || OutageMs > 0 || WantsMark;

    private bool HasOfflineSessions => context.Machine is { Features.SubtractsOutages: true, NextSessionEndMs: < long.MaxValue };

    /// <summary>
    /// If all nodes crash, their last entry is the only sign of when the outage began. So an idle cluster writes an entry
    /// whenever a tenth of the time until the next expiry of a session has passed. That is about 100 entries for a day.
    /// </summary>
    private bool WantsMark => HasOfflineSessions && NowMs - context.Machine.LastTimeMs
        >= Math.Max(MinMarkMs, (context.Machine.NextSessionEndMs - context.Machine.LastTimeMs) / 10);

    private long NowMs => context.Clock.Now.Milliseconds;

    public void OnReport(StatusReport report)
    {
        _arrived[report.From.Node] = report;
        if (report.From == context.Core.Leader && report.LogTimeMs is { } timeMs)
        {
            context.Clock.Follow(Math.Max(timeMs, context.Core.Log.LastTime.Milliseconds));
            _servedMs = timeMs;
        }
    }

    /// <inheritdoc cref="SkipTimeInput"/>
    public void SkipTo(long timeMs)
    {
        if (context.MayPropose)
        {
            context.Clock.Set(Math.Max(NowMs, timeMs));
            (_skippedToMs, _seen) = (NowMs, null);
        }
    }

    /// <summary>Sets the clock of a new leader. Call this method before anything is proposed.</summary>
    public void Update()
    {
        if (!context.Clock.IsSet && context.LeadsWithFullState)
        {
            TrySetClock();
        }

        if (context.MayPropose && _servingTerm != context.Core.CurrentTerm)
        {
            (_servingTerm, _seen, _outageFromMs) = (context.Core.CurrentTerm, null, null);
            EndOutage();
            long behindMs = context.WallMs - context.Machine.Calendar.DateOf(NowMs);
            _lostAtElectionMs = Math.Clamp(behindMs, 0, context.Options.LostNodeMilliseconds);
        }
    }

    public void OnTick()
    {
        foreach ((NodeId node, StatusReport report) in _arrived)
        {
            _reports[node] = (report, context.NowMs);
        }

        _arrived.Clear();

        // A process that was paused for this long has lost its clients, as in an outage.
        if (context.NowMs - _tickedMs >= context.Options.CutOffMilliseconds)
        {
            EndOutage();
        }

        bool isServing = context.MayPropose && _servingTerm == context.Core.CurrentTerm;
        _servedMs = isServing ? NowMs : _servedMs;
        _outageFromMs = HasOfflineSessions ? _outageFromMs : null;
        _tickedMs = context.NowMs;
        long? offsetMs = context.MayPropose ? AgreedDateMs() - NowMs : null;

        // The wait begins again if the clocks jump again.
        bool isSame = Math.Abs(offsetMs - _seen?.OffsetMs ?? long.MaxValue) <= LogCalendar.ToleranceMs;
        _seen = offsetMs is null ? null : new ClockStep(isSame ? _seen!.Value.FromMs : NowMs, offsetMs.Value);
    }

    /// <summary>Called when the request is in the log. Warns of a step, unless it only makes up for an election.</summary>
    public void OnProposed(in AdvanceTime advance)
    {
        _outageFromMs = null;
        if (advance.Step is not { } step)
        {
            return;
        }

        long changeMs = NowMs + step.OffsetMs - context.Machine.Calendar.DateOf(NowMs);
        if (changeMs < 0 || changeMs > _lostAtElectionMs + LogCalendar.ToleranceMs)
        {
            context.Ports.Report(new ClocksChanged(changeMs));
        }

        (_seen, _lostAtElectionMs) = (null, 0);
    }

    private void EndOutage()
    {
        ServingSinceMs = NowMs;
        _outageFromMs ??= Math.Max(_servedMs, context.Machine.LastTimeMs);
    }

    /// <summary>
    /// Copies log time from a node that has kept running. If a majority has restarted, only their wall clocks can tell how long
    /// the outage was. Log time then jumps to the date that a majority has reached, so one wrong clock cannot end a lease or a
    /// time to live early.
    /// </summary>
    private void TrySetClock()
    {
        long? runningMs = context.Core.Peers.Max(peer => ReadingOf(peer.Server, report => report.LogTimeMs));
        if (runningMs is not null)
        {
            context.Clock.Set(Math.Max(NowMs, runningMs.Value));
        }
        else if (Quorum.IsMajority(context.Core.Membership!, server => WallClockOf(server) is not null))
        {
            long outageMs = DateOfMajorityMs() - context.Machine.Calendar.DateOf(NowMs);

            // If the outage is about as long as the clocks were last set back, they were probably wrong and are corrected now.
            long setBackMs = -context.Machine.Calendar.LastChangeMs;
            bool isCorrection = outageMs >= setBackMs - LogCalendar.ToleranceMs && outageMs < 2 * setBackMs;
            context.Clock.Set(NowMs + Math.Max(0, isCorrection ? outageMs - setBackMs : outageMs));
        }
    }

    /// <summary>
    /// The date on which a majority of the clocks agrees, if it differs from the calendar; null if the calendar may be right.
    /// </summary>
    private long? AgreedDateMs()
    {
        long dateMs = context.Machine.Calendar.DateOf(NowMs);
        long reachedMs = DateOfMajorityMs();
        if (reachedMs > dateMs + LogCalendar.ToleranceMs)
        {
            return reachedMs;
        }

        // Counting from the other end of the sorted clocks gives the earliest date that a majority has not passed.
        ulong leftMs = Quorum.ReachedByMajority(context.Core.Membership!, server => LatestMs - DateOn(server) ?? 0);
        long notPassedMs = (long)(LatestMs - leftMs);
        return notPassedMs < dateMs - LogCalendar.ToleranceMs ? notPassedMs : null;
    }

    /// <summary>The latest date that the clocks of a majority have reached; 0 if too few clocks are known.</summary>
    private long DateOfMajorityMs() => (long)Quorum.ReachedByMajority(context.Core.Membership!, server => DateOn(server) ?? 0);

    /// <returns>Null if the clock is unknown, or shows a date that the queues cannot store.</returns>
    private ulong? DateOn(ServerId server) => WallClockOf(server) is >= 0 and <= Message.MaxTimeMs and var ms ? (ulong)ms : null;

    private long? WallClockOf(ServerId server) =>
        server == context.Identity.Server ? context.WallMs : ReadingOf(server, report => report.WallMs);

    /// <summary>What a clock of another server shows now, according to its last report.</summary>
    private long? ReadingOf(ServerId server, Func<StatusReport, long?> clock) =>
        _reports.TryGetValue(server.Node, out (StatusReport Report, long ReceivedMs) last) && last.Report.From == server
        && context.NowMs - last.ReceivedMs is < FreshMs and var ageMs ? clock(last.Report) + ageMs : null;
}
