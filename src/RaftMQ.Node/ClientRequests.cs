using System.Runtime.InteropServices;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node;

/// <summary>
/// Passes the requests of clients to the replica, and limits how many are under way. Every request
/// gets a result, also if there is no replica yet or any more. May be used from any thread.
/// </summary>
/// <param name="options">The limits.</param>
/// <param name="inbox">The inputs of the replica.</param>
/// <param name="leader">Returns the leader that this node knows, if any.</param>
internal sealed class ClientRequests(NodeOptions options, Inbox<ReplicaInput> inbox, Func<NodeId?> leader)
{
    /// <summary>Reads name no virtual host, so they count as a further one.</summary>
    private const long Reads = -1;

    private readonly Dictionary<long, (int Count, long Bytes)> _ofHosts = [];
    private readonly TaskCompletionSource _recovery = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private bool _hasEnded;
    private int _count;
    private long _bytes;

    /// <summary>The requests under way.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>The bytes of their commands.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The log is read, so the replica takes requests.</summary>
    public void OnRecovered() => _recovery.TrySetResult();

    /// <summary>Passes on a request if that exceeds neither a limit nor the share of its virtual host.</summary>
    /// <param name="request">The request.</param>
    /// <param name="bytes">The size of its command.</param>
    /// <param name="cancellation">The client has gone.</param>
    public async ValueTask<TResult> RunLimitedAsync<TResult>(
        PendingRequest<TResult> request, int bytes, CancellationToken cancellation)
    {
        long host = request is PendingOperation operation ? operation.Request.Client.VirtualHost : Reads;

        // A request above the limit is accepted if it is the only one. It must not take the part that is kept for others.
        bytes = (int)Math.Min(bytes, SharedLimit.ShareOf(options.MaxRequestBytes, 0));
        NodeLimit exceeded = Enter(host, bytes);
        try
        {
            if (exceeded == NodeLimit.None)
            {
                return await RunAsync(request, cancellation).ConfigureAwait(false);
            }

            var limit =
                new LimitReached(exceeded, exceeded == NodeLimit.Requests ? options.MaxRequests : options.MaxRequestBytes);
            request.Refuse(RequestOutcome.Overloaded, leader(), limit);
            return request.Result;
        }
        finally
        {
            Leave(host, bytes);
        }
    }

    /// <summary>Passes on a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellation">The client has gone.</param>
    public ValueTask<TResult> RunAsync<TResult>(PendingRequest<TResult> request, CancellationToken cancellation)
    {
        if (!_recovery.Task.IsCompleted)
        {
            return RunAfterRecoveryAsync(request, cancellation);
        }

        var source = new RequestSource<TResult>(request, inbox);
        if (!TryPost(new RequestInput(request)))
        {
            request.Refuse(RequestOutcome.Stopping, leader());
            return ValueTask.FromResult(request.Result);
        }

        return source.WaitAsync(cancellation);
    }

    /// <summary>The node has ended. Refuses the requests that no replica has handled.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
        }

        var left = new Queue<ReplicaInput>();
        inbox.Take(ref left, 0);
        foreach (ReplicaInput input in left)
        {
            if (input is RequestInput { Request: var request })
            {
                request.Refuse(RequestOutcome.Stopping, leader());
                ((RequestSource)request.Owner!).Complete();
            }
        }
    }

    /// <summary>Counts a request, also if it must be refused.</summary>
    /// <returns>The limit that it exceeds, if any.</returns>
    private NodeLimit Enter(long host, int bytes)
    {
        lock (_ofHosts)
        {
            ref (int Count, long Bytes) own = ref CollectionsMarshal.GetValueRefOrAddDefault(_ofHosts, host, out _);
            (own, _count, _bytes) = ((own.Count + 1, own.Bytes + bytes), _count + 1, _bytes + bytes);
            return own.Count > SharedLimit.ShareOf(options.MaxRequests, _count - own.Count) ? NodeLimit.Requests
                : bytes > 0 && own.Bytes > SharedLimit.ShareOf(options.MaxRequestBytes, _bytes - own.Bytes)
                    ? NodeLimit.RequestBytes
                : NodeLimit.None;
        }
    }

    private void Leave(long host, int bytes)
    {
        lock (_ofHosts)
        {
            (_count, _bytes) = (_count - 1, _bytes - bytes);
            _ofHosts.Remove(host, out (int Count, long Bytes) own);
            if (own.Count > 1)
            {
                _ofHosts.Add(host, (own.Count - 1, own.Bytes - bytes));
            }
        }
    }

    /// <summary>
    /// While the log is read, nothing handles requests or deadlines. So a request waits here, as
    /// long as it would wait for a leader.
    /// </summary>
    private async ValueTask<TResult> RunAfterRecoveryAsync<TResult>(
        PendingRequest<TResult> request, CancellationToken cancellation)
    {
        var timeout = TimeSpan.FromMilliseconds(options.Replica.LeaderWaitMilliseconds);
        await Task.WhenAny(_recovery.Task, Task.Delay(timeout, cancellation)).ConfigureAwait(false);
        if (_recovery.Task.IsCompleted)
        {
            return await RunAsync(request, cancellation).ConfigureAwait(false);
        }

        request.Refuse(cancellation.IsCancellationRequested ? RequestOutcome.Cancelled : RequestOutcome.NotReady, leader());
        return request.Result;
    }

    /// <summary>Posts an input unless the node has ended: then nobody would answer.</summary>
    private bool TryPost(ReplicaInput input)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            inbox.Post(input);
            return true;
        }
    }
}
