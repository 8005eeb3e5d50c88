namespace RaftMQ.Replica.Requests;

/// <summary>
/// Tracks the requests of this node's clients, from arrival to result. An operation that is not in a batch yet was certainly not
/// executed. Once it is in a batch, it gets its result when this node applies the batch. Reads need no log entry, and go to the
/// <see cref="ReadTracker"/>.
/// </summary>
/// <remarks>
/// <code>
///   Reading ─────▶ Waiting ◀────▶ Sent ─────▶ Loading          Any stage may lead to Done.
///      │              ▲            │
///      └─────────▶ Polling ◀───────┘
/// </code>
/// This file moves an operation between these stages. At each step, it asks the kind of the <see cref="QueueRequest"/>, and each
/// kind has its own file. Such a step returns the result that ends the operation, or null if the operation goes on.
/// </remarks>
internal sealed partial class ClientRequests(
    ReplicaContext context, Deadlines deadlines, ReadTracker reads, BatchSender batches, ContentLoader contents,
    SpaceAdmission space)
{
    private readonly LongPolls _polls = new(context, deadlines, batches);
    private readonly StreamPolls _streamPolls = new(context, deadlines);
    private readonly Subscriptions _subscriptions = new(context);

    /// <summary>Whether requests are in flight or wait for their payloads. An orderly stop waits for these requests.</summary>
    public bool IsBusy => batches.HasSent || contents.IsBusy;

    /// <summary>Whether a client of this node waits for a message.</summary>
    public bool AwaitsMessages => _polls.Any || _streamPolls.Any || _subscriptions.Any;

    public void Start(PendingOperation operation)
    {
        operation.PollUntilMs = context.NowMs + (operation.Request is ReceiveRequest receive ? receive.WaitMs : 0);
        operation.BeginWait(context, deadlines);
        bool looksLikeRead = false;
        if (RefusalOf(operation) is { } refusal)
        {
            End(operation, refusal);
        }
        else if (!context.TryRead(operation, LooksLikeRead, out looksLikeRead))
        {
            Refuse(operation, RequestOutcome.ReadFailed);
        }
        else if (looksLikeRead)
        {
            BeginRead(operation);
        }
        else
        {
            WriteListsBefore(operation);
            Write(operation);
        }
    }

    /// <summary>Lets a reader wait at the end of a stream.</summary>
    public void Start(PendingStreamPoll poll) => _streamPolls.Start(poll);

    /// <summary>Ends a request whose client has disconnected.</summary>
    public void Cancel(PendingRequest request)
    {
        if (!request.HasEnded)
        {
            GiveUp(request, RequestOutcome.Cancelled);
        }
    }

    /// <summary>Ends all requests, the oldest first.</summary>
    /// <param name="ifNotDone">The outcome of the requests that were certainly not executed.</param>
    public void EndAll(RequestOutcome ifNotDone)
    {
        foreach (PendingRequest request in deadlines.ByAge())
        {
            GiveUp(request, ifNotDone);
        }

        WithdrawResults();
    }

    public void OnTick()
    {
        if (context.Ports.IsStuck)
        {
            WithdrawResults();
        }

        while (deadlines.TakeDue(context.NowMs) is { } due)
        {
            if (due is PendingOperation operation)
            {
                Expire(operation);
            }
            else if (due is PendingStreamPoll poll)
            {
                _streamPolls.End(poll, RequestOutcome.Replied);
            }
            else
            {
                reads.Expire(due);
            }
        }

        reads.Retry();
        Unroutable.OnTick();
    }

    public void ServeReads()
    {
        while (reads.TakeNext() is { } request)
        {
            if (request is PendingOperation operation)
            {
                EndIfDone(operation, ContinueAfterRead(operation));
            }
            else
            {
                reads.Serve(request);
            }
        }
    }

    public void OnLoaded(IReadOnlyList<ReadOnlyMemory<byte>> payloads)
    {
        foreach ((IContentRequest request, ReceivedMessage[] messages) in contents.OnLoaded(payloads))
        {
            if (request is PendingOperation receive)
            {
                End(receive, ResultWith(receive, messages));
            }
            else if (request is DeadLetterHeaderSource headers)
            {
                headers.OnLoaded(messages);
            }
            else
            {
                reads.End((PendingMessages)request, messages);
            }
        }
    }

    /// <summary>
    /// Ends all long polls, because this node is cut off and no message will come. The clients try another node.
    /// </summary>
    public void EndLongPolls()
    {
        _streamPolls.EndAll(RequestOutcome.NoLeader);
        foreach (PendingOperation receive in _polls.All())
        {
            GiveUp(receive, RequestOutcome.NoLeader);
        }
    }

    /// <summary>Passes the results of an applied entry to its requests.</summary>
    public void OnApplied(in LogEntry entry, EngineResults results)
    {
        (LogIndex index, uint run) = (entry.Index, batches.Run);
        IReadOnlyList<BatchPart<PendingOperation>> own = batches.OnApplied(entry, results);
        if (own.Count > 0 && results.DroppedNotes > 0)
        {
            context.Ports.Report(new NotesDropped(results.DroppedNotes));
        }

        // A client gets the messages of a consumer before it learns that the consumer is cancelled.
        _subscriptions.OnApplied(run, own, results);
        int place = 0;
        foreach ((PendingOperation operation, int count) in own)
        {
            EndIfDone(operation, ContinueAfterApply(operation, results, place..(place + count), index));
            place += count;
        }

        foreach (uint queue in results.ReadyQueues)
        {
            _polls.Wake(queue);
            _streamPolls.Wake(queue);
        }

        if (run != 0 && batches.Run != run)
        {
            _subscriptions.OnLost();
            _polls.WakeOneOfEachQueue();
        }
    }

    /// <summary>
    /// Called when a snapshot has replaced the log. The snapshot may contain the effects of requests, but not their results.
    /// </summary>
    public void OnSnapshotInstalled()
    {
        _subscriptions.OnLost();
        _streamPolls.EndAll(RequestOutcome.Replied);
        foreach (PendingOperation operation in batches.OnSnapshotInstalled())
        {
            if (operation.HasEnded)
            {
                continue;
            }

            if (operation.Request.Key.IsEmpty)
            {
                Refuse(operation, RequestOutcome.OutcomeUnknown);
            }
            else
            {
                // A retry with the same request key gets the stored result.
                operation.MayBeInSnapshot = true;
                batches.Add(operation);
            }
        }

        _polls.WakeOneOfEachQueue();
    }

    /// <summary>
    /// Whether an operation would change nothing in this node's state. That state may be stale, so it only decides what to try
    /// first: a read or a log entry. So a new object does not pay for both.
    /// </summary>
    private static bool LooksLikeRead(QueueEngine queues, PendingOperation operation) => operation.Request switch
    {
        PublishListRequest list => LooksUnroutable(queues, list),
        SettleRequest => false,
        ReceiveRequest receive => receive.ReceivesFrom is { } queue && LooksEmpty(queues, queue),
        ChangeRequest change => ResultOfRepetition(queues, change) is not null,
    };

    /// <summary>Continues an operation whose read index is applied, so that the state is recent enough.</summary>
    private OperationResult? ContinueAfterRead(PendingOperation operation) => operation.Request switch
    {
        PublishListRequest list => ServeList(operation, list),
        SettleRequest => throw new InvariantViolatedException("a settlement is never served by a read"),
        ReceiveRequest receive => ServeReceive(operation, receive),
        ChangeRequest declaration => ServeDeclaration(operation, declaration),
    };

    /// <param name="places">The places of the operation among the results. Only a list has more than one.</param>
    private OperationResult? ContinueAfterApply(PendingOperation operation, EngineResults results, Range places, LogIndex index)
    {
        ReadOnlySpan<RequestResult> replies = results.RequestsAt(places);
        Invariant.Require(operation.Request is PublishListRequest || replies.Length == 1, "a single request has one result");
        return operation.Request switch
        {
            PublishListRequest list => OnListApplied(operation, list, replies, index),
            SettleRequest => ResultOfSettle(results, replies[0], index),
            ReceiveRequest receive => OnReceiveApplied(operation, receive, results, replies[0], index),
            ChangeRequest change => ResultOfChange(change, results, replies[0], index),
        };
    }

    /// <summary>Ends an operation whose deadline has passed, or gives it a new deadline.</summary>
    private void Expire(PendingOperation operation)
    {
        Invariant.Require(!operation.HasEnded, "an ended operation has no deadline");
        if (operation.Stage == OperationStage.Polling)
        {
            EndIfDone(operation, ExpirePoll(operation));
        }
        else if (operation.Stage is OperationStage.Sent or OperationStage.Loading && operation.DeadlineMs > context.NowMs)
        {
            // Only the time for finding a leader is over.
            deadlines.Set(operation, operation.DeadlineMs);
        }
        else if (TimeoutOf(operation) is { } outcome)
        {
            GiveUp(operation, outcome);
        }
        else
        {
            operation.BeginWait(context, deadlines);
        }
    }

    /// <summary>The outcome of an operation whose time is over; null if the operation keeps waiting.</summary>
    private RequestOutcome? TimeoutOf(PendingOperation operation) => operation.Request switch
    {
        PublishListRequest { Fence: not null } or ChangeRequest { Fence: not null } => TimeoutOfFenced(operation),
        SettleRequest when operation.IsBehindLostPublish => RequestOutcome.NotReady,
        PublishListRequest or SettleRequest or ReceiveRequest or ChangeRequest => TimeoutOfStage(operation),
    };

    private RequestOutcome? TimeoutOfStage(PendingOperation operation) => operation.Stage switch
    {
        OperationStage.Reading => reads.HasIndex(operation) ? RequestOutcome.NotReady : RequestOutcome.NoLeader,
        OperationStage.Waiting when batches.IsSlowedDown(operation) => null,
        OperationStage.Waiting => context.Core.Leader is null ? RequestOutcome.NoLeader : RequestOutcome.Overloaded,
        _ => RequestOutcome.OutcomeUnknown,
    };

    private void BeginRead(PendingOperation operation)
    {
        operation.Stage = OperationStage.Reading;
        RememberList(operation);
        reads.RequestIndex(operation);
    }

    /// <summary>Sends a request to the log, unless there is no space for it.</summary>
    private void Write(PendingOperation operation)
    {
        operation.Stage = OperationStage.Waiting;
        if (operation.Fence is { IsBroken: true })
        {
            Refuse(operation, RequestOutcome.Overloaded);
        }
        else if (space.Admit(operation, batches.WaitingBytes) is { } lackOfSpace)
        {
            End(operation, lackOfSpace);
        }
        else
        {
            batches.Add(operation);
        }
    }

    /// <summary>
    /// Ends a request without a result. The outcome is <see cref="RequestOutcome.OutcomeUnknown"/> if the request may still be
    /// executed, and <paramref name="ifNotDone"/> otherwise.
    /// </summary>
    private void GiveUp(PendingRequest request, RequestOutcome ifNotDone)
    {
        if (request is PendingOperation operation)
        {
            Refuse(operation, MayHappen(operation) ? RequestOutcome.OutcomeUnknown : ifNotDone);
        }
        else if (request is PendingStreamPoll poll)
        {
            _streamPolls.End(poll, ifNotDone);
        }
        else
        {
            reads.End(request, ifNotDone);
        }
    }

    private void WithdrawResults() => context.Ports.WithdrawResults(request =>
    {
        if (request is PendingOperation operation)
        {
            ReturnUnseen(operation);
        }
    });

    private static bool MayHappen(PendingOperation operation) =>
        operation is { MayBeInSnapshot: true } or { PartResults: not null }
            or { Stage: OperationStage.Sent or OperationStage.Loading };

    private OperationResult? RefusalOf(PendingOperation operation)
    {
        if (context.Refusal is { } outcome)
        {
            return ResultOf(outcome);
        }

        if (operation is { Fence.IsBroken: true } or { Request: SettleRequest { Behind.IsBroken: true } })
        {
            // The request follows a paused publish.
            return ResultOf(RequestOutcome.Overloaded);
        }

        return space.RefusalOfLog(operation.Request);
    }

    private OperationResult ResultOf(RequestOutcome outcome) => new(outcome, context.Core.Leader?.Node);

    private OperationResult ResultOf(in RequestResult reply, LogIndex index) =>
        new(RequestOutcome.Replied, context.Core.Leader?.Node) { Reply = reply, Index = index.Value };

    private void Refuse(PendingOperation operation, RequestOutcome outcome) => End(operation, ResultOf(outcome));

    private void EndIfDone(PendingOperation operation, OperationResult? result)
    {
        if (result is { } final)
        {
            End(operation, final);
        }
    }

    private void End(PendingOperation operation, in OperationResult result)
    {
        if (operation.HasEnded)
        {
            return;
        }

        deadlines.Remove(operation);
        reads.Forget(operation);
        ForgetList(operation);
        _polls.Remove(operation);
        bool leavesMessage = operation is { Stage: OperationStage.Waiting, PolledQueue: not 0 };
        ReturnUnseen(operation);
        operation.End(result);
        if (!operation.IsOfNode)
        {
            context.Ports.Complete(operation);
        }

        if (leavesMessage)
        {
            // Pass the wake-up to the next long poll.
            _polls.Wake(operation.PolledQueue);
        }
    }
}
