using RaftMQ.Consensus;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Batches;
using RaftMQ.Replica.Consumers;

namespace RaftMQ.Replica.Requests;

/// <summary>How far a request to the queues has come.</summary>
internal enum OperationStage : byte
{
    /// <summary>It is in no batch, so it was certainly not done.</summary>
    Waiting,

    /// <summary>It is a take. Its queue looks empty here, and a read has to confirm that.</summary>
    Reading,

    /// <summary>It is a take, and waits for a message.</summary>
    Polling,

    /// <summary>It is in a batch that was sent to the leader.</summary>
    Sent,

    /// <summary>It was applied, and the messages that it took are being read.</summary>
    Loading,

    /// <summary>It has ended.</summary>
    Done,
}

/// <summary>A request to the queues: of a client, or of the node itself.</summary>
/// <param name="request">The request.</param>
public sealed class PendingOperation(QueueRequest request) : PendingRequest<OperationResult>, IBatchedRequest, IContentRequest
{
    private OperationResult _result;

    /// <summary>The request.</summary>
    public QueueRequest Request => request;

    /// <summary>Reserves memory for the messages of a take; null for no limit.</summary>
    public IBodyReservation? BodyReservation { get; init; }

    /// <summary>
    /// The consumer that the request subscribes or cancels. With another request, it only learns when the run is lost.
    /// </summary>
    public IDeliveryTarget? Consumer { get; init; }

    /// <inheritdoc/>
    public override OperationResult Result => _result;

    /// <inheritdoc/>
    public override bool HasEnded => Stage == OperationStage.Done;

    internal OperationStage Stage { get; set; }

    /// <summary>Whether a snapshot replaced the log while it was under way. The state may contain it.</summary>
    internal bool MayBeInSnapshot { get; set; }

    /// <summary>Whether the node itself sends it, so that nobody waits for its result.</summary>
    internal bool IsOfNode { get; init; }

    /// <summary>Until when it waits for a leader, in monotonic milliseconds.</summary>
    internal long LeaderDeadlineMs { get; set; }

    /// <summary>Until when it waits for its result, in monotonic milliseconds.</summary>
    internal long DeadlineMs { get; set; }

    /// <summary>Until when a take waits for a message, in monotonic milliseconds.</summary>
    internal long PollUntilMs { get; set; }

    /// <summary>The number of the queue for whose messages it waited last; 0 for none.</summary>
    internal uint PolledQueue { get; set; }

    /// <summary>Its place among the takes that wait for this queue, while it waits.</summary>
    internal LinkedListNode<PendingOperation>? PollPlace { get; set; }

    /// <summary>The messages that a take got, while they are read.</summary>
    internal Delivery[] Taken { get; set; } = [];

    /// <summary>The reply that belongs to <see cref="Taken"/>, and its log index.</summary>
    internal (RequestResult Reply, LogIndex Index) Applied { get; set; }

    /// <summary>The results of a list that is applied in several entries; null until the first of them.</summary>
    internal List<RequestResult>? PartResults { get; set; }

    Delivery[] IContentRequest.Taken => Taken;

    LogIndex IContentRequest.AppliedIndex => Applied.Index;

    ReadOnlyMemory<byte> IBatchedRequest.Encoded => request.Encoded;

    string IBatchedRequest.User => request.User ?? "";

    RequestClient IBatchedRequest.Client => request.Client;

    int IBatchedRequest.AppliedCount { get; set; }

    int IBatchedRequest.ListCount => request.ListCount;

    int IBatchedRequest.Messages => request.Messages;

    /// <summary>A request that the run of this process did not bring into the log goes back to waiting.</summary>
    bool IBatchedRequest.IsSent
    {
        set => Stage = HasEnded ? Stage : value ? OperationStage.Sent : OperationStage.Waiting;
    }

    /// <inheritdoc/>
    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default) =>
        End(new OperationResult(outcome, leader) { Limit = limit });

    /// <summary>Starts the waits for a leader and for the result.</summary>
    internal void BeginWait(ReplicaContext context, Deadlines deadlines)
    {
        LeaderDeadlineMs = context.NowMs + context.Options.LeaderWaitMilliseconds;
        DeadlineMs = context.NowMs + Math.Max(context.Options.RequestTimeoutMilliseconds, context.Options.LeaderWaitMilliseconds);
        deadlines.Set(this, LeaderDeadlineMs);
    }

    internal void End(in OperationResult result)
    {
        Invariant.Require(Stage != OperationStage.Done, "a request ends once");
        if (result.Outcome is RequestOutcome.Overloaded or RequestOutcome.DiskFull)
        {
            request.Chain?.Break();
        }

        (Stage, Taken, _result) = (OperationStage.Done, [], result);
    }
}
