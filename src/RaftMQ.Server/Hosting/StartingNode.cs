using System.Runtime.CompilerServices;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// The node as the HTTP API sees it. The listener starts before the node, so that clients find the
/// port open while the disk is being read. Until then, requests wait here.
/// </summary>
internal sealed class StartingNode(NodeId self) : IConsumerService
{
    private readonly TaskCompletionSource<RaftNode> _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NodeStatus _before = new() { Identity = new ServerIdentity(ClusterId.None, new ServerId(self, 0)) };
    private volatile RaftNode? _node;

    public NodeStatus Status => _node?.Status ?? _before;

    public (int Count, long Bytes) RequestsUnderWay => _node?.RequestsUnderWay ?? default;

    /// <summary>The node has started.</summary>
    public void Open(RaftNode node)
    {
        _node = node;
        _opened.SetResult(node);
    }

    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation) =>
        _node is { } node ? node.SubmitAsync(request, cancellation) : SubmitOnceOpenAsync(request, cancellation);

    public async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        RaftNode node = _node ?? await _opened.Task.WaitAsync(cancellation);
        return await node.SubmitAsync(request, consumer, cancellation);
    }

    public async ValueTask<ReadResult<IReadOnlyList<TakenMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation)
    {
        RaftNode node = _node ?? await _opened.Task.WaitAsync(cancellation);
        return await node.ReadMessagesAsync(find, isLocal, cancellation);
    }

    /// <remarks>The virtual host of the client was read before, so the node is open.</remarks>
    public string BeginReplies(Utf8Text name, Action<MessageContent> receive) => _node!.BeginReplies(name, receive);

    public void EndReplies(Utf8Text name) => _node?.EndReplies(name);

    public void Release(in OperationResult result) => _node?.Release(result);

    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _node is { } node ? node.ReadAsync(read, cancellation) : ReadOnceOpenAsync(read, cancellation);

    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _node is { Status.Phase: not NodePhase.Recovering } node ? node.ReadLocalAsync(read, cancellation)
        : ValueTask.FromResult(new ReadResult<TValue>(RequestOutcome.NotReady, 0, null));

    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) =>
        _node is { } node ? node.ChangeAsync(change, cancellation)
        : ValueTask.FromResult(new ChangeResult(ChangeOutcome.NotLeader, null, null));

    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        RaftNode node = _node ?? throw new BackupEndedException(RequestOutcome.NoLeader);
        bool hasBegun = false;
        await foreach (ReadOnlyMemory<byte> piece in node.BackupAsync(cancellation))
        {
            if (!hasBegun)
            {
                hasBegun = true;
                yield return BackupFile.Head();
            }

            yield return piece;
        }
    }

    private async ValueTask<OperationResult> SubmitOnceOpenAsync(QueueRequest request, CancellationToken cancellation)
    {
        RaftNode node = await _opened.Task.WaitAsync(cancellation);
        return await node.SubmitAsync(request, cancellation);
    }

    private async ValueTask<ReadResult<TValue>> ReadOnceOpenAsync<TValue>(
        Func<QueueEngine, TValue> read, CancellationToken cancellation)
    {
        RaftNode node = await _opened.Task.WaitAsync(cancellation);
        return await node.ReadAsync(read, cancellation);
    }
}
