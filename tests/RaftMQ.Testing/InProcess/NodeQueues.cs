using System.Collections.Concurrent;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Testing.InProcess;

/// <summary>Wraps a node, to record the requests of AMQP clients and to inject faults.</summary>
public sealed class NodeQueues(RaftNode node) : IQueueService
{
    /// <summary>Whether the requests of AMQP clients are refused for now.</summary>
    public bool IsRefusing { get; set; }

    /// <summary>Whether new requests of AMQP clients are executed, but reported with an unknown outcome.</summary>
    public bool LosesResults { get; set; }

    /// <summary>The number of refused requests.</summary>
    public int Refused { get; private set; }

    /// <summary>The requests of AMQP clients wait for this task.</summary>
    public Task Pause { get; set; } = Task.CompletedTask;

    /// <summary>Runs before message payloads are read from the log.</summary>
    public Func<Task> BeforeLoad { get; set; } = () => Task.CompletedTask;

    /// <summary>Whether linearizable reads and reads of messages throw on the thread of the replica.</summary>
    public bool ReadsThrow { get; set; }

    /// <summary>How many clients have stopped receiving direct replies.</summary>
    public int EndedReplies { get; private set; }

    /// <summary>How many requests of AMQP clients have settled messages.</summary>
    public int Settles => Submitted.Count(kind => kind == OperationKind.Settle);

    /// <summary>The requests of AMQP clients in order, including paused requests.</summary>
    public ConcurrentQueue<OperationKind> Submitted { get; } = new();

    /// <summary>The user that each request of an AMQP client names for the log.</summary>
    public ConcurrentQueue<string?> Senders { get; } = new();

    public NodeStatus Status => node.Status;

    public (int Count, long Bytes) RequestsUnderWay => node.RequestsUnderWay;

    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation) =>
        node.SubmitAsync(request, cancellation);

    public async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        (Task pause, bool losesResult) = (Pause, LosesResults);
        Senders.Enqueue(request.User);
        Submitted.Enqueue(request.Kind);
        await pause;
        if (!IsRefusing)
        {
            OperationResult result = await node.SubmitAsync(request, consumer, cancellation);
            return losesResult ? new OperationResult(RequestOutcome.OutcomeUnknown, null) : result;
        }

        Refused++;
        return new OperationResult(RequestOutcome.NotReady, null);
    }

    public string BeginReplies(Utf8Text name, Action<MessageContent> receive) => node.BeginReplies(name, receive);

    public void EndReplies(Utf8Text name)
    {
        node.EndReplies(name);
        EndedReplies++;
    }

    public void Release(in OperationResult result) => node.Release(result);

    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        node.ReadAsync(OrThrow(read), cancellation);

    public async ValueTask<ReadResult<IReadOnlyList<ReceivedMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation)
    {
        await BeforeLoad();
        return await node.ReadMessagesAsync(OrThrow(find), isLocal, cancellation);
    }

    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        node.ReadLocalAsync(read, cancellation);

    public ValueTask<RequestOutcome> WaitForAppendAsync(
        uint stream, long nextOffset, int waitMs, CancellationToken cancellation) =>
        node.WaitForAppendAsync(stream, nextOffset, waitMs, cancellation);

    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) =>
        node.ChangeAsync(change, cancellation);

    public IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation) => node.BackupAsync(cancellation);

    private Func<QueueEngine, T> OrThrow<T>(Func<QueueEngine, T> read) =>
        ReadsThrow ? _ => throw new InvalidOperationException("a bug in a read") : read;
}
