using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Node.Limits;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Testing.InProcess;

/// <summary>
/// Stands between the broker and its real node. It records the requests, and injects the faults that a real cluster has only at
/// rare moments. Until a test sets a fault, it changes nothing.
/// </summary>
public sealed class FaultyNode(RaftNode node, TimeProvider clock) : IQueueService
{
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _abandoned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _polled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly FakeTimeProvider _stopped = new();
    private Tuple<NodeStatus, NodeStatus>? _pinned;
    private (int, long)? _inFlight;
    private int _localReads;
    private int _pausedReads;

    public TimeProvider Clock => clock;

    /// <summary>
    /// Stands still unless <see cref="ServesLocalReads"/> makes the reads hang. On a busy machine a read can take more than a
    /// second, and the test would get a status without queues.
    /// </summary>
    public TimeProvider StatusClock => ServesLocalReads.IsCompleted ? _stopped : clock;

    /// <summary>
    /// A status that a test sets stays in force. Only its applied index, limits, users and virtual hosts follow the log.
    /// </summary>
    public NodeStatus Status
    {
        get => _pinned is var (pinned, was) && node.Status is var real
            ? pinned with
            {
                AppliedIndex = pinned.AppliedIndex == was.AppliedIndex ? real.AppliedIndex : pinned.AppliedIndex,
                Limits = pinned.Limits == was.Limits ? real.Limits : pinned.Limits,
                Accounts = Lags ? pinned.Accounts : real.Accounts,
                VirtualHosts = real.VirtualHosts,
            }
            : node.Status;
        set
        {
            _pinned = new(value, node.Status);
            node.Status.Changed.Pulse();
        }
    }

    /// <summary>Whether the status keeps the old users, as on a slow follower.</summary>
    public bool Lags
    {
        get;
        set => (Status, field) = (Status, value);
    }

    public (int Count, long Bytes) RequestsInFlight
    {
        get => _inFlight ?? node.RequestsInFlight;
        set => _inFlight = value;
    }

    /// <summary>The requests in order, including those that are paused or refused.</summary>
    public ConcurrentQueue<OperationKind> Submitted { get; } = new();

    /// <summary>Sees each request before the node does.</summary>
    public Action<QueueRequest> OnSubmit { get; set; } = _ => { };

    /// <summary>The user that each request names for the log.</summary>
    public ConcurrentQueue<string?> Senders { get; } = new();

    /// <summary>How many requests have settled messages.</summary>
    public int Settles => Submitted.Count(kind => kind == OperationKind.Settle);

    /// <summary>Requests wait for this task, as for a leader or a commit.</summary>
    public Task Pause { get; set; } = Task.CompletedTask;

    /// <summary>Requests are executed, but their results wait for this task.</summary>
    public Task HoldsResults { get; set; } = Task.CompletedTask;

    /// <summary>The result of every request and linearizable read from now on. They are not executed.</summary>
    public OperationResult? Prescribed { get; set; }

    /// <summary><see cref="Prescribed"/> applies only when more than this many requests are submitted.</summary>
    public int PrescribedAfter { get; set; }

    /// <summary>Whether linearizable reads ignore <see cref="Prescribed"/>.</summary>
    public bool ReadsSucceed { get; set; }

    /// <summary>Whether requests are refused for now. Reads succeed.</summary>
    public bool IsRefusing
    {
        set => (ReadsSucceed, Prescribed) = (true, value ? new OperationResult(RequestOutcome.NotReady, null) : null);
    }

    /// <summary>How many requests got the <see cref="Prescribed"/> result.</summary>
    public int Refused { get; private set; }

    /// <summary>Whether new requests are executed, but reported with an unknown outcome.</summary>
    public bool LosesResults { get; set; }

    /// <summary>Whether requests and changes of the cluster wait until their client disconnects.</summary>
    public bool Holds { get; set; }

    /// <summary>Whether a receive is executed only after its client has disconnected.</summary>
    public bool ReceivesForDisconnectedClients { get; set; }

    /// <summary>Completes when a request is held.</summary>
    public Task Held => _held.Task;

    /// <summary>Completes when a held request was cancelled by its client.</summary>
    public Task Abandoned => _abandoned.Task;

    /// <summary>Completes when the node has got a receive, or a read of a stream, that may wait for a message.</summary>
    public Task Polled => _polled.Task;

    /// <summary>Whether receives and readers of streams never wait for a message.</summary>
    public bool IgnoresWaits { get; set; }

    /// <summary>How many clients have stopped receiving direct replies.</summary>
    public int EndedReplies { get; private set; }

    /// <summary>Linearizable reads wait for this task.</summary>
    public Task ReadyToRead { get; set; } = Task.CompletedTask;

    /// <summary>How many linearizable reads have had to wait for <see cref="ReadyToRead"/>.</summary>
    public int PausedReads => Volatile.Read(ref _pausedReads);

    /// <summary>Runs when a linearizable read has its result, before the caller gets that result.</summary>
    public Func<Task> AfterRead { get; set; } = () => Task.CompletedTask;

    /// <summary>Runs before message payloads are read from the log.</summary>
    public Func<Task> BeforeLoad { get; set; } = () => Task.CompletedTask;

    /// <summary>Whether linearizable reads and reads of messages throw on the thread of the replica.</summary>
    public bool ReadsThrow { get; set; }

    /// <summary>Whether each read sees the state as a node does that has just installed a snapshot.</summary>
    public bool ReadsSnapshots { get; set; }

    public int LocalReads => Volatile.Read(ref _localReads);

    /// <summary>Local reads wait for this task, and are refused if its result is false.</summary>
    public Task<bool> ServesLocalReads { get; set; } = Task.FromResult(true);

    /// <summary>The changes of the cluster that were asked for.</summary>
    public List<ClusterChange> Changes { get; } = [];

    /// <summary>How changes of the cluster end without being executed; null to execute them.</summary>
    public ChangeResult? ChangeEnds { get; set; }

    /// <summary>The pieces of a backup; null for a real backup. A piece that is null fails the backup.</summary>
    public IReadOnlyList<byte[]?>? Backup { get; set; }

    /// <summary>The hash of the state, and the index of its last entry.</summary>
    public (ulong Hash, ulong Index) State =>
        node.ReadLocalAsync(state => (state.ComputeStateHash(), state.LastIndex), default).AsTask().Result.Value;

    /// <summary>
    /// Reports fixed ids and addresses, and a second member that has no link. So a test can expect exact texts.
    /// </summary>
    public void ReportTwoMembers() => Status = Status with
    {
        Term = new Term(3),
        Identity = new ServerIdentity(new ClusterId(UInt128.One), new ServerId(new NodeId(1), 0xabc)),
        Membership = new Membership(
        [
            new Member(new NodeId(1), 0xabc, "127.0.0.1:7001", "127.0.0.1:8081"),
            new Member(new NodeId(2), 0xdef, "127.0.0.1:7002", "127.0.0.1:8082"),
        ]),
    };

    /// <summary>Reports that the node has been behind its leader for a long time.</summary>
    public void FallBehind() => Status = Status with { IsCaughtUp = false, CaughtUpAtMs = 0, LogTimeOffsetMs = null };

    /// <summary>Every request is applied at index 42 from now on, with this result.</summary>
    public void Prescribe(RequestResult reply) =>
        Prescribed = new OperationResult(RequestOutcome.Replied, null) { Reply = reply, Index = 42 };

    public ValueTask<IDisposable> ReserveAsync(PublishListRequest list, CancellationToken cancellation) =>
        node.ReserveAsync(list, cancellation);

    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation) =>
        SubmitAsync(request, null, cancellation);

    public async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        (Task pause, bool losesResult) = (Pause, LosesResults);
        Senders.Enqueue(request.User);
        Submitted.Enqueue(request.Kind);
        OnSubmit(request);
        if (Holds || (ReceivesForDisconnectedClients && request.Kind == OperationKind.Receive))
        {
            await HoldAsync(cancellation);
            if (Holds)
            {
                return new OperationResult(RequestOutcome.Cancelled, null);
            }

            cancellation = default;
        }

        await pause.WaitAsync(consumer is null ? cancellation : default);
        if (Prescribed is { } prescribed && Submitted.Count > PrescribedAfter)
        {
            Refused++;
            return prescribed;
        }

        QueueRequest sent = IgnoresWaits && request is ReceiveRequest receive ? receive with { WaitMs = 0 } : request;
        ValueTask<OperationResult> submitted = node.SubmitAsync(sent, consumer, cancellation);
        if (request is ReceiveRequest { WaitMs: > 0 })
        {
            _polled.TrySetResult();
        }

        OperationResult result = await submitted;
        await HoldsResults;
        return losesResult ? new OperationResult(RequestOutcome.OutcomeUnknown, null) : result;
    }

    public string BeginReplies(Utf8Text name, ReplyTarget target) => node.BeginReplies(name, target);

    public void EndReplies(Utf8Text name)
    {
        node.EndReplies(name);
        EndedReplies++;
    }

    public async ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        Task ready = ReadyToRead;
        Interlocked.Add(ref _pausedReads, ready.IsCompleted ? 0 : 1);
        await ready;
        ReadResult<TValue> result = Refusal<TValue>() ?? await node.ReadAsync(OrThrow(OfSnapshot(read)), cancellation);
        await AfterRead();
        return result;
    }

    public async ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, Reservation memory, ReadConsistency consistency, CancellationToken cancellation)
    {
        await BeforeLoad();
        return Refusal<IReadOnlyList<ReceivedMessage>>()
            ?? await node.ReadMessagesAsync(OrThrow(find), memory, consistency, cancellation);
    }

    public async ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        await RefusalOfLocalReadAsync<TValue>() ?? await node.ReadLocalAsync(OfSnapshot(read), cancellation);

    public async ValueTask<ReadResult<TValue>> ReadUncommittedAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        await RefusalOfLocalReadAsync<TValue>() ?? await node.ReadUncommittedAsync(OfSnapshot(read), cancellation);

    public ValueTask<RequestOutcome> WaitForAppendAsync(
        uint stream, long nextOffset, int waitMs, CancellationToken cancellation)
    {
        _polled.TrySetResult();
        return IgnoresWaits ? new(RequestOutcome.Replied) : node.WaitForAppendAsync(stream, nextOffset, waitMs, cancellation);
    }

    public async ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation)
    {
        Changes.Add(change);
        await (Holds ? HoldAsync(cancellation) : Task.CompletedTask);
        return ChangeEnds ?? await node.ChangeAsync(change, cancellation);
    }

    public IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation) =>
        Backup is null ? node.BackupAsync(cancellation) : PiecesOf(Backup, cancellation);

    private async Task<ReadResult<TValue>?> RefusalOfLocalReadAsync<TValue>()
    {
        Interlocked.Increment(ref _localReads);
        return await ServesLocalReads ? null : new ReadResult<TValue>(RequestOutcome.NoLeader, 0, null);
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesOf(
        IReadOnlyList<byte[]?> pieces, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (byte[]? piece in pieces)
        {
            await Task.Yield();
            cancellation.ThrowIfCancellationRequested();
            yield return piece ?? throw new BackupEndedException(RequestOutcome.OutcomeUnknown);
        }
    }

    private ReadResult<TValue>? Refusal<TValue>() =>
        Prescribed is { } end && !ReadsSucceed ? new ReadResult<TValue>(end.Outcome, 0, end.Leader) { Limit = end.Limit } : null;

    private Func<QueueEngine, T> OrThrow<T>(Func<QueueEngine, T> read) =>
        ReadsThrow ? _ => throw new InvalidOperationException("a bug in a read") : read;

    private Func<QueueEngine, T> OfSnapshot<T>(Func<QueueEngine, T> read) => !ReadsSnapshots ? read : state =>
    {
        using EngineSnapshot snapshot = state.Capture();
        return read(QueueEngine.Restore(snapshot.Encode(10_000), state.StateHash, state.Features));
    };

    private async Task HoldAsync(CancellationToken cancellation)
    {
        _held.TrySetResult();
        await new TaskCompletionSource().Task.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _abandoned.TrySetResult();
    }
}
