using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Testing.Http;

/// <summary>
/// A queue engine with its log in memory. Each request is committed at once, in an entry of its own. Time passes only when a test
/// says so.
/// </summary>
internal sealed class MemoryQueues
{
    private readonly EngineResults _results = new();
    private readonly BatchWriter _writer = new();
    private readonly Dictionary<ulong, byte[]> _log = [];
    private readonly uint _run;
    private QueueEngine _engine = new();
    private long _nowMs = 1_000_000;
    private ulong _batches;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public MemoryQueues(EngineLimits limits)
    {
        Append(BatchWriter.Alone(new ChangeLimits(LimitChanges.To(limits))));
        Append(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        _run = _results.Requests[0].RunOpened.Id;
    }

    /// <summary>The index of the last entry.</summary>
    public ulong LastIndex => _engine.LastIndex;

    /// <summary>The limits in force.</summary>
    public EngineLimits Limits => _engine.Limits;

    /// <summary>Completes with the next entry.</summary>
    public Task Changed => _changed.Task;

    /// <summary>Reads the engine.</summary>
    public TValue Read<TValue>(Func<QueueEngine, TValue> read) => read(_engine);

    /// <summary>Replaces the engine by one that is restored from its snapshot.</summary>
    public void InstallSnapshot()
    {
        using EngineSnapshot snapshot = _engine.Capture();
        _engine = QueueEngine.Restore(snapshot.Encode(10_000), _engine.StateHash);
    }

    /// <summary>Advances time, and executes everything that is due.</summary>
    public void Advance(long milliseconds)
    {
        _nowMs += milliseconds;
        do
        {
            Append(BatchWriter.Alone(new AdvanceTime()));
        }
        while (_engine.NextAdvanceMs <= _nowMs);
    }

    /// <summary>Executes a request. A receive from an empty queue writes no entry.</summary>
    public OperationResult Apply(in QueueRequest request)
    {
        if (request.ReceivesFrom is { } queue && _engine.FindQueue(queue) is { Settings.IsStream: false } info
            && !_engine.CanReceiveFrom(queue))
        {
            return ResultOf(new RequestResult { Received = new(info.Id) });
        }

        _writer.TryAdd(request.Encoded.Span).ShouldBeTrue();
        Append(_writer.Complete(_run, ++_batches));
        RequestResult reply = _results.Requests[0];
        bool isDone = reply.Refusal == Refusal.None;
        return ResultOf(reply) with
        {
            Messages = isDone && request.Kind == OperationKind.Receive
                ? [.. _results.Deliveries.Take(reply.Received.Deliveries).Select(MessageOf)] : [],
            Settled = isDone && request.Kind == OperationKind.Settle
                ? [.. _results.Settled.Take(reply.Settled.Receipts)] : [],
            Published = isDone && request.Kind == OperationKind.Transaction
                ? [.. _results.Published.Take(reply.Committed.Publishes)] : [],
        };
    }

    private void Append(byte[] payload)
    {
        ulong index = _engine.LastIndex + 1;
        _log.Add(index, payload);
        _engine.Apply(new CommittedEntry(index, _nowMs, payload), _results);
        TaskCompletionSource changed = _changed;
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        changed.TrySetResult();
    }

    private OperationResult ResultOf(RequestResult reply) =>
        new(RequestOutcome.Replied, new NodeId(1)) { Reply = reply, Index = _engine.LastIndex };

    /// <summary>A message with its content.</summary>
    public ReceivedMessage MessageOf(Delivery delivery) =>
        new(delivery, MessageContent.Of(_log[delivery.Message.Entry], delivery.Message));
}
