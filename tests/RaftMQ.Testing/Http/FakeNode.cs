using System.Runtime.CompilerServices;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;
using Refusal = RaftMQ.Queues.Results.Refusal;

namespace RaftMQ.Testing.Http;

/// <summary>
/// A node without Raft: the real queue engine with a lock. Every request is committed at once, unless a test sets another
/// outcome.
/// </summary>
internal sealed class FakeNode : IQueueService
{
    private readonly EngineLimits _limits;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _abandoned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _polled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private MemoryQueues? _queues;

    public FakeNode(EngineLimits limits) => _limits = limits;

    /// <summary>The result of every request from now on.</summary>
    public OperationResult? Prescribed { get; set; }

    /// <summary>Every request is applied at index 42 from now on, with this result.</summary>
    public void Prescribe(RequestResult reply) =>
        Prescribed = new OperationResult(RequestOutcome.Replied, null) { Reply = reply, Index = 42 };

    /// <summary>This many requests are still executed before <see cref="Prescribed"/> applies.</summary>
    public int PrescribedAfter { get; set; }

    /// <summary>Whether linearizable reads ignore <see cref="Prescribed"/>.</summary>
    public bool ReadsSucceed { get; set; }

    /// <summary>Whether requests wait until their client disconnects.</summary>
    public bool Holds { get; set; }

    /// <summary>What requests wait for before they are executed, as for a leader or a commit.</summary>
    public Task Ready { get; set; } = Task.CompletedTask;

    /// <summary>Completes when a request is held.</summary>
    public Task Held => _held.Task;

    /// <summary>Completes when a held request was cancelled by its client.</summary>
    public Task Abandoned => _abandoned.Task;

    /// <summary>Completes when a receive waits for a message.</summary>
    public Task Polled => _polled.Task;

    /// <summary>Whether the status keeps the old users, as on a slow follower.</summary>
    public bool Lags { get; set; }

    /// <summary>Whether a receive from an empty queue ends at once.</summary>
    public bool IgnoresWaits { get; init; }

    /// <summary>Requests that were submitted.</summary>
    public int Submitted { get; private set; }

    /// <summary>Whether a receive is executed only after its client has disconnected.</summary>
    public bool ReceivesForDisconnectedClients { get; set; }

    public NodeStatus Status { get; set; } = new()
    {
        Phase = NodePhase.Member,
        Role = Role.Leader,
        Term = new Term(3),
        Leader = new NodeId(1),
        CaughtUpAtMs = 0,
        Secret = new ClusterSecret(42),
        Identity = new ServerIdentity(new ClusterId(UInt128.One), new ServerId(new NodeId(1), 0xabc)),
        Membership = new Membership(
        [
            new Member(new NodeId(1), 0xabc, "127.0.0.1:7001", "127.0.0.1:8081"),
            new Member(new NodeId(2), 0xdef, "127.0.0.1:7002", "127.0.0.1:8082"),
        ]),
    };

    public (int Count, long Bytes) RequestsUnderWay { get; set; }

    /// <summary>How changes of the cluster end.</summary>
    public ChangeResult ChangeEnds { get; set; }

    /// <summary>The changes that were asked for.</summary>
    public List<ClusterChange> Changes { get; } = [];

    /// <summary>Whether changes wait until their client disconnects.</summary>
    public bool HoldsChanges { get; set; }

    public async ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation)
    {
        Changes.Add(change);
        if (HoldsChanges)
        {
            await HoldAsync(cancellation);
        }

        return ChangeEnds;
    }

    /// <summary>The pieces of a backup. If the last one is null, the backup fails there.</summary>
    public IReadOnlyList<byte[]?>? Backup { get; set; }

    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        await Task.Yield();
        foreach (byte[]? piece in Backup ?? throw new BackupEndedException(RequestOutcome.Overloaded))
        {
            yield return piece ?? throw new BackupEndedException(RequestOutcome.OutcomeUnknown);
        }
    }

    public async ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation)
    {
        Submitted++;
        if (Holds)
        {
            await HoldAsync(cancellation);
            return new OperationResult(RequestOutcome.Cancelled, null);
        }

        if (ReceivesForDisconnectedClients && request.Kind == OperationKind.Receive)
        {
            await HoldAsync(cancellation);
        }
        else
        {
            await Ready.WaitAsync(cancellation);
        }

        return Prescribed is { } end && Submitted > PrescribedAfter ? end : await ApplyAsync(request, cancellation);
    }

    public ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation) =>
        consumer is null ? SubmitAsync(request, cancellation) : throw new NotSupportedException("HTTP has no consumers");

    public string BeginReplies(Utf8Text name, Action<MessageContent> receive) =>
        throw new NotSupportedException("HTTP has no direct replies");

    public void EndReplies(Utf8Text name) => throw new NotSupportedException("HTTP has no direct replies");

    /// <summary>The bytes of messages that were received and are not released yet.</summary>
    public int ReceivedBytes { get; private set; }

    public void Release(in OperationResult result) => ReceivedBytes -= BytesOf(result);

    /// <summary>What reads wait for.</summary>
    public Task ReadyToRead { get; set; } = Task.CompletedTask;

    public async ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        await ReadyToRead;
        lock (_gate)
        {
            return Prescribed is { } end && !ReadsSucceed
                ? new ReadResult<TValue>(end.Outcome, 0, end.Leader) { Limit = end.Limit }
                : new ReadResult<TValue>(RequestOutcome.Replied, Queues.LastIndex, new NodeId(1), Queues.Read(read));
        }
    }

    /// <summary>How many local reads there were.</summary>
    public int LocalReads { get; private set; }

    /// <summary>Local reads wait for this task, and are refused if its result is false.</summary>
    public Task<bool> ServesLocalReads { get; set; } = Task.FromResult(true);

    public async ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        lock (_gate)
        {
            LocalReads++;
        }

        bool isServed = await ServesLocalReads;
        lock (_gate)
        {
            return isServed
                ? new ReadResult<TValue>(RequestOutcome.Replied, Queues.LastIndex, Status.Leader, Queues.Read(read))
                : new ReadResult<TValue>(RequestOutcome.NoLeader, 0, null);
        }
    }

    public ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation) =>
        ReadAsync<IReadOnlyList<ReceivedMessage>>(queues => [.. find(queues).Select(Queues.MessageOf)], cancellation);

    /// <summary>Ends at once, so the reader polls. Tests of waiting use a real node.</summary>
    public ValueTask<RequestOutcome> WaitForAppendAsync(
        uint stream, long nextOffset, int waitMs, CancellationToken cancellation) =>
        new(cancellation.IsCancellationRequested ? RequestOutcome.Cancelled : RequestOutcome.Replied);

    /// <summary>The hash of the state, and the index of its last entry.</summary>
    public (ulong Hash, ulong Index) State
    {
        get
        {
            lock (_gate)
            {
                return (Queues.Read(queues => queues.ComputeStateHash()), Queues.LastIndex);
            }
        }
    }

    /// <inheritdoc cref="MemoryQueues.InstallSnapshot"/>
    public void InstallSnapshot()
    {
        lock (_gate)
        {
            Queues.InstallSnapshot();
        }
    }

    /// <summary>Lets log time pass.</summary>
    public void Advance(long milliseconds)
    {
        lock (_gate)
        {
            Queues.Advance(milliseconds);
        }
    }

    /// <summary>The first request creates the queues, as in a new cluster.</summary>
    private MemoryQueues Queues => _queues ??= new MemoryQueues(_limits);

    private async ValueTask<OperationResult> ApplyAsync(QueueRequest request, CancellationToken cancellation)
    {
        long until = Environment.TickCount64 + (IgnoresWaits ? 0 : request.WaitMs);
        while (true)
        {
            (OperationResult result, Task changed) = Apply(request);
            long waitMs = until - Environment.TickCount64;
            bool isEmptyReceive =
                request.Kind == OperationKind.Receive && result.Reply.Refusal == Refusal.None && result.Messages.Count == 0;
            if (!isEmptyReceive || waitMs <= 0)
            {
                return result;
            }

            _polled.TrySetResult();
            await changed.WaitAsync(TimeSpan.FromMilliseconds(waitMs), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (cancellation.IsCancellationRequested)
            {
                return new OperationResult(RequestOutcome.Cancelled, null);
            }
        }
    }

    private (OperationResult Result, Task Changed) Apply(in QueueRequest request)
    {
        lock (_gate)
        {
            OperationResult result = Queues.Apply(request);
            Status = Status with
            {
                AppliedIndex = new LogIndex(Queues.LastIndex),
                Limits = Queues.Limits,
                Accounts = Lags ? Status.Accounts : Queues.Read(queues => queues.Accounts),
                VirtualHosts = Queues.Read(queues => queues.VirtualHosts()),
            };
            ReceivedBytes += BytesOf(result);
            return (result, Queues.Changed);
        }
    }

    private static int BytesOf(in OperationResult result) => result.Messages.Sum(message => message.Content.Body.Length);

    private async Task HoldAsync(CancellationToken cancellation)
    {
        _held.TrySetResult();
        try
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellation);
        }
        catch (OperationCanceledException)
        {
            _abandoned.TrySetResult();
        }
    }
}
