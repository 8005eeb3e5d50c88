using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Broker;

/// <summary>What the client protocols need of a node. Tests have one without Raft.</summary>
public interface IQueueService
{
    /// <summary>The current state of the node. Never waits.</summary>
    NodeStatus Status { get; }

    /// <summary>The most bytes that the body of a message may have now.</summary>
    int MaxMessageBytes => Status.Limits?.MaxMessageBytes ?? MessageContent.MaxBodyBytes;

    /// <summary>The number of requests under way, and the bytes of their commands.</summary>
    (int Count, long Bytes) RequestsUnderWay { get; }

    /// <summary>
    /// Carries out a request to the queues. If it returns messages, call <see cref="Release"/>
    /// when they are sent.
    /// </summary>
    ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation);

    /// <summary>The client has received the messages of its take, or has gone.</summary>
    void Release(in OperationResult result);

    /// <summary>Reads the queues. The read is linearizable.</summary>
    ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation);

    /// <summary>Reads the queues as this node has them. It needs no leader.</summary>
    ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation);

    /// <summary>Reads messages with their contents, and leaves them where they are.</summary>
    /// <param name="find">Finds the messages. It must be fast and change nothing.</param>
    /// <param name="isLocal">Whether the state of this node is enough. Otherwise the read is
    /// linearizable.</param>
    /// <param name="cancellation">The client has gone.</param>
    ValueTask<ReadResult<IReadOnlyList<TakenMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation);

    /// <summary>Changes the members of the cluster, or its leader. Only the leader does
    /// that.</summary>
    ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation);

    /// <summary>Everything that the node holds, as a file for <c>raftmq restore</c>, in
    /// pieces.</summary>
    /// <exception cref="BackupEndedException">It could not begin, or is incomplete.</exception>
    IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync(CancellationToken cancellation);
}
