namespace RaftMQ.Replica.Batches;

/// <summary>
/// Sends the requests of this node to the leader in batches. Each batch is sent again to every new leader until this node has
/// applied the batch. This class also opens a run for this process, when there is something to send or when the run of the
/// previous process is still open.
/// </summary>
internal sealed class BatchSender
{
    private const int CleaningMs = 200;

    private readonly ReplicaContext _context;
    private readonly BatchIntake _intake;
    private readonly ProcessRun _run;
    private readonly BatchWindow<PendingOperation> _window;

    /// <summary>Whether <see cref="MayHaveDeliveredEarly"/> held for the previous process.</summary>
    private readonly bool _followsEarlyDeliveries;
    private (ServerId? Leader, Term Term) _sentTo;
    private long _noProposalBeforeMs;
    private long _nextCleaningMs;
    private bool _mayHaveMoreToSend;
    private long _appliedMs = long.MinValue;

    /// <summary>The last tick at which no batch was in flight.</summary>
    private long _emptyMs;

    /// <summary>The number of waiting requests that may linger, and the end of their wait in monotonic milliseconds.</summary>
    private (int Count, long UntilMs) _lingering;

    public BatchSender(ReplicaContext context, BatchIntake intake)
    {
        (_context, _intake) = (context, intake);
        _emptyMs = context.NowMs;
        _followsEarlyDeliveries = MayHaveDeliveredEarly;
        _run = new ProcessRun(context.Identity.Server.Node.Value, context.Options.Seed);
        _window = new BatchWindow<PendingOperation>(Send, context.Options.MaxBatchBytes);
    }

    public bool HasSent => _window.HasSent;

    /// <inheritdoc cref="ProcessRun.Id"/>
    public uint Run => _run.Id;

    /// <inheritdoc cref="ProcessRun.IsReplaced"/>
    public bool IsReplaced => _run.IsReplaced;

    /// <summary>
    /// Whether this node is stopping, and must first end its run. That entry proves to the next process that no entry with an
    /// early delivery was lost. Without it, the next process marks the waiting messages as redelivered
    /// (src/RaftMQ.Replica/README.md#early-delivery).
    /// </summary>
    public bool MustEndRun => _context.IsStopping && MayHaveDeliveredEarly && _run.Id != 0;

    /// <summary>Whether there is something to send in the next turn.</summary>
    public bool HasWork => _mayHaveMoreToSend && _window.Waiting.Count > 0 && CanSend;

    /// <summary>How many batches in flight have only <see cref="PendingOperation.IsBestEffort"/> requests.</summary>
    public int BestEffortBatches => _window.CountSent(static operation => operation.IsBestEffort);

    /// <summary>The bytes of the requests that are in no batch yet.</summary>
    public long WaitingBytes => _window.Waiting.Bytes;

    /// <summary>Whether this node has a leader, and may send batches to it.</summary>
    public bool CanSend => _context is { IsExcluded: false, IsStandby: false, IsLagging: false, Core.Leader: not null }
        && _context.Core.DurableIndex > LogIndex.Zero;

    /// <summary>
    /// Whether this node can send, and one of its batches was applied recently. If so, the later batches will probably be
    /// applied, too.
    /// </summary>
    public bool MakesProgress =>
        CanSend && _appliedMs >= _context.NowMs - _context.Options.LeaderWaitMilliseconds - _window.TransferMs;

    /// <summary>Whether batches have been in flight for longer than the request timeout, and none was applied.</summary>
    public bool IsStuck =>
        _context.NowMs - Math.Max(_appliedMs, _emptyMs) > _context.Options.RequestTimeoutMilliseconds + _window.TransferMs
        && HasSent;

    /// <summary>
    /// Whether this node has led as the only voter, and so may have delivered messages while it synced. A stopping process and
    /// the next process must agree on this, so it depends only on what is on the disk. A restored folder has no vote.
    /// </summary>
    private bool MayHaveDeliveredEarly => !_context.Options.CommitsAsInPaper && _context.Core.VotedFor == _context.Identity.Server
        && _context.Core.Membership is { Voters.Count: 1 } members && members.Counts(_context.Identity.Server);

    /// <summary>Adds a request to the next batch.</summary>
    public void Add(PendingOperation operation)
    {
        ((IBatchedRequest)operation).IsSent = false;
        _window.Waiting.Add(operation);
        _mayHaveMoreToSend = true;

        // Do not linger in a queue with groups: the next message of the group waits for this acknowledgement.
        if (operation.Request is SettleRequest { MayLinger: true } settle && !_context.Machine.HasGroups(settle.Queue))
        {
            long untilMs = _context.NowMs + (settle.IsBestEffort
                ? _context.Options.BestEffortLingerMilliseconds : _context.Options.LingerMilliseconds);
            _lingering = (_lingering.Count + 1, _lingering.Count == 0 ? untilMs : Math.Min(untilMs, _lingering.UntilMs));
        }
    }

    /// <summary>Sends the lingering requests in this turn.</summary>
    public void StopLingering() => _lingering = default;

    /// <summary>Whether a request waits because its virtual host is rate limited, and not because of a failure.</summary>
    public bool IsSlowedDown(PendingOperation operation) =>
        _window.Waiting.IsSlowedDown(operation, _context.NowMs - _context.Options.LeaderWaitMilliseconds);

    public void Update()
    {
        _mayHaveMoreToSend = false;
        if (!CanSend)
        {
            return;
        }

        if (_sentTo != (_context.Core.Leader, _context.Core.CurrentTerm))
        {
            _sentTo = (_context.Core.Leader, _context.Core.CurrentTerm);
            _noProposalBeforeMs = 0;
            _window.SendAgain();
        }

        bool needsRun = _run.Id == 0 && (_window.Waiting.Count > 0 || HasFormerRun) && _context.RunEndedMs is null;
        if (needsRun && _context.NowMs >= _noProposalBeforeMs)
        {
            _noProposalBeforeMs = _context.NowMs + _context.ElectionTimeoutMs;
            Send(BatchWriter.Alone(_run.Proposal(OwnRun) with
            {
                LostAfterMs = (uint)_context.Options.LostNodeMilliseconds,
                MarksRedelivered = _followsEarlyDeliveries,
            }));
        }

        if (MustEndRun && !HasSent && _window.Waiting.Count == 0 && _context.RunEndedMs is null)
        {
            _context.RunEndedMs = _context.NowMs;
            Send(BatchWriter.Alone(new EndRun(_run.Id)));
        }

        if (_window.Waiting.Count > _lingering.Count || _context.NowMs >= _lingering.UntilMs)
        {
            StopLingering();
            _window.Waiting.MaxWorkPerEntry = _context.Machine.Limits.MaxWorkPerEntry;
            _window.Send(_context.NowMs);
        }
    }

    /// <summary>Retransmits the batches in flight if no batch was applied for a while.</summary>
    public void OnTick()
    {
        _emptyMs = HasSent ? _emptyMs : _context.NowMs;
        if (_context.NowMs >= _nextCleaningMs)
        {
            _nextCleaningMs = _context.NowMs + CleaningMs;
            _window.Waiting.RemoveEnded(_context.NowMs);
        }

        _window.Waiting.OnTick(_context.NowMs, _context.Options.Raft.TickMilliseconds);
        if (CanSend)
        {
            _window.OnTick(_context.NowMs, _context.ElectionTimeoutMs);
        }
    }

    /// <summary>Called when a new link to a server is up. Messages on the previous link may have been lost.</summary>
    public void OnLinkUp(ServerId server)
    {
        if (server == _context.Core.Leader && CanSend)
        {
            _noProposalBeforeMs = 0;
            _window.SendAgain();
        }
    }

    /// <summary>Called for each applied entry that has requests.</summary>
    /// <returns>The requests of this process in the entry, in the order of their results.</returns>
    public IReadOnlyList<BatchPart<PendingOperation>> OnApplied(in LogEntry entry, EngineResults results)
    {
        if (results.Run == 0)
        {
            UpdateRun();
            return [];
        }

        if (results.Run != _run.Id || results.IsSkipped)
        {
            return [];
        }

        _mayHaveMoreToSend = true;
        if (_window.IsNext(entry.Payload.Span))
        {
            _appliedMs = _context.NowMs;
            return _window.OnApplied(results, _context.NowMs);
        }

        // The unknown batch has used up a sequence number. The requests that this node sent under that number get no results, and
        // time out.
        _context.InvalidMessages.OnApplied(entry.Index, "it contains a batch of this node that this node has not sent");
        _window.TakeUpTo(_context.Machine.FindRun(results.Run)!.Value.LastBatch);
        return [];
    }

    /// <summary>Called when a snapshot has replaced the state.</summary>
    /// <returns>The requests that the snapshot contains, or may contain. Their results are lost.</returns>
    public IReadOnlyList<PendingOperation> OnSnapshotInstalled()
    {
        ulong last = OwnRun is { } run && run.Id == _run.Id ? run.LastBatch : ulong.MaxValue;
        IReadOnlyList<PendingOperation> lost = _run.Id == 0 ? [] : _window.TakeUpTo(last);
        UpdateRun();
        return lost;
    }

    private NodeRunInfo? OwnRun => _context.Machine.LastRunOf(_context.Identity.Server.Node.Value);

    /// <summary>
    /// Whether the run of this node's previous process is still open. After a quick restart, it is possible that no other node
    /// has noticed the restart, so this process must replace that run itself.
    /// </summary>
    private bool HasFormerRun => _context.IsCaughtUp && OwnRun is { HasEnded: false };

    private void UpdateRun()
    {
        uint before = _run.Id;
        _run.Update(OwnRun);
        if (_run.Id == before)
        {
            return;
        }

        if (before != 0)
        {
            _window.End();
        }

        if (_run.Id != 0)
        {
            _window.Begin(_run.Id);
        }

        _mayHaveMoreToSend = true;
    }

    private void Send(ReadOnlyMemory<byte> entry)
    {
        ServerId self = _context.Identity.Server;
        if (_context.Core.Leader == self)
        {
            _intake.Add(self, entry);
        }
        else if (_context.Core.Leader is { } leader)
        {
            _context.Ports.Send(new BatchMessage(self, leader, entry));
        }
    }
}
