namespace RaftMQ.Replica.Requests;

internal enum OperationStage : byte
{
    /// <summary>The request is in no batch, so it was certainly not executed.</summary>
    Waiting,

    /// <summary>The request would change nothing on this node, and a linearizable read must confirm that.</summary>
    Reading,

    /// <summary>A receive request waits for a message.</summary>
    Polling,

    /// <summary>The request is in a batch that was sent to the leader.</summary>
    Sent,

    /// <summary>A receive request was applied, and its payloads are being read from disk.</summary>
    Loading,

    Done,
}

/// <summary>A request to the queues, from a client or from the node itself.</summary>
public sealed class PendingOperation(QueueRequest request) : PendingRequest<OperationResult>, IBatchedRequest, IContentRequest
{
    private OperationResult _result;

    public QueueRequest Request => request;

    /// <summary>The consumer that the request subscribes or cancels.</summary>
    public IDeliveryTarget? Consumer { get; init; }

    public override OperationResult Result => _result;

    public override bool HasEnded => Stage == OperationStage.Done;

    /// <summary>Whether the request promises nothing (<see cref="PublishListRequest.IsBestEffort"/>).</summary>
    public bool IsBestEffort => request is PublishListRequest { IsBestEffort: true } or SettleRequest { IsBestEffort: true };

    /// <summary>The fence of the request's own publishes; null for none.</summary>
    internal PublishFence? Fence => request switch
    {
        PublishListRequest list => list.Fence,
        ChangeRequest transaction => transaction.Fence,
        SettleRequest or ReceiveRequest => null,
    };

    /// <summary>The session that holds a queue or a message if the request succeeds; null for none.</summary>
    internal IHoldingSession? HoldingSession => request switch
    {
        ReceiveRequest receive => receive.HoldingSession,
        ChangeRequest declaration => declaration.HoldingSession,
        PublishListRequest or SettleRequest => null,
    };

    /// <summary>Whether the request is a settlement that must not be sent: an earlier publish is lost or paused.</summary>
    internal bool IsBehindLostPublish =>
        Stage == OperationStage.Waiting && request is SettleRequest { Behind: { HasLostPublish: true } or { IsBroken: true } };

    /// <summary>Whether the result was read from entries that are committed.</summary>
    internal bool IsOfCommittedState { get; set; }

    /// <summary>
    /// A refusal by the node reveals no uncommitted entry, unless a part of its list was applied and has results. Nor does a
    /// successful best-effort request, because its client is told nothing.
    /// </summary>
    internal override bool MayLeaveEarly => IsOfCommittedState
        || (_result.Published.Count == 0 && (_result.Outcome != RequestOutcome.Replied || IsBestEffort));

    bool IBatchedRequest.HasEnded => HasEnded || IsBehindLostPublish;

    internal OperationStage Stage { get; set; }

    /// <summary>
    /// Whether a snapshot replaced the log while the request was in flight. The state may contain the request's effect.
    /// </summary>
    internal bool MayBeInSnapshot { get; set; }

    /// <summary>Whether the node itself sends the request, so that no client waits for the result.</summary>
    internal bool IsOfNode { get; init; }

    /// <summary>Until when the request waits for a leader, in monotonic milliseconds.</summary>
    internal long LeaderDeadlineMs { get; set; }

    /// <summary>Until when the request waits for its result, in monotonic milliseconds.</summary>
    internal long DeadlineMs { get; set; }

    /// <summary>Until when a receive request waits for a message, in monotonic milliseconds.</summary>
    internal long PollUntilMs { get; set; }

    /// <summary>The id of the queue on which the receive request last waited; 0 for none.</summary>
    internal uint PolledQueue { get; set; }

    /// <summary>The position among the long polls of <see cref="PolledQueue"/>, while the receive request waits.</summary>
    internal LinkedListNode<PendingOperation>? PollPlace { get; set; }

    /// <summary>The messages that a receive request got, while their payloads are being read.</summary>
    internal Delivery[] Received { get; set; } = [];

    /// <summary>The reply that belongs to <see cref="Received"/>, and its log index.</summary>
    internal (RequestResult Reply, LogIndex Index) Applied { get; set; }

    /// <summary>The results so far of a list that is applied in several entries; null until the first part is applied.</summary>
    internal List<RequestResult>? PartResults { get; set; }

    Delivery[] IContentRequest.Received => Received;

    LogIndex IContentRequest.AppliedIndex => Applied.Index;

    ReadOnlyMemory<byte> IBatchedRequest.Encoded => request.Encoded;

    string IBatchedRequest.User => request.User ?? "";

    ClientLabel? IBatchedRequest.Label => request.Label;

    RequestClient IBatchedRequest.Client => request.Client;

    int IBatchedRequest.AppliedCount { get; set; }

    int IBatchedRequest.SentCount { get; set; }

    int IBatchedRequest.ListCount => request is PublishListRequest list ? list.Count : 0;

    int IBatchedRequest.Messages => request.Messages;

    /// <summary>Sets the stage. A request that was sent but not executed goes back to waiting.</summary>
    bool IBatchedRequest.IsSent
    {
        set => Stage = HasEnded ? Stage : value ? OperationStage.Sent : OperationStage.Waiting;
    }

    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default) =>
        End(new OperationResult(outcome, leader) { Limit = limit });

    /// <summary>The messages of the result go back to <see cref="Received"/>, because the client will never see them.</summary>
    internal override void WithdrawResult()
    {
        Received = [.. _result.Messages.Select(message => message.Delivery)];
        _result = new OperationResult(RequestOutcome.OutcomeUnknown, _result.Leader);
    }

    /// <summary>Starts the waits for a leader and for the result.</summary>
    internal void BeginWait(ReplicaContext context, Deadlines deadlines)
    {
        LeaderDeadlineMs = context.NowMs + context.Options.LeaderWaitMilliseconds;
        DeadlineMs = context.NowMs + Math.Max(context.Options.RequestTimeoutMilliseconds, context.Options.LeaderWaitMilliseconds)
            + SlowLink.TransferMs(request.Encoded.Length);
        deadlines.Set(this, LeaderDeadlineMs);
    }

    internal void End(in OperationResult result)
    {
        Invariant.Require(Stage != OperationStage.Done, "a request ends once");
        if (result.Outcome is RequestOutcome.Overloaded or RequestOutcome.DiskFull)
        {
            Fence?.Break();
        }
        else if (result.Outcome != RequestOutcome.Replied)
        {
            Fence?.HasLostPublish = true;
        }

        (Stage, Received, _result) = (OperationStage.Done, [], result);
        if (result.Outcome == RequestOutcome.OutcomeUnknown && request is PublishListRequest { WantsEachResult: true })
        {
            _result = result with { Published = [.. PartResults ?? []], FirstUnsent = ((IBatchedRequest)this).SentCount };
        }
    }
}
