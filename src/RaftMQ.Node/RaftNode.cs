using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Consumers;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Node;

/// <summary>
/// One node of a cluster, with threads of its own. All members may be called from any thread.
/// </summary>
public sealed partial class RaftNode : IAsyncDisposable, IPeerEvents
{
    /// <summary>
    /// The most inputs that wait for the replica. More messages of peers are dropped.
    /// </summary>
    private const int MaxWaitingInputs = 131_072;

    private NodeOptions _options;
    private readonly BudgetedFileSystem _files;
    private readonly IPeerNetwork _network;
    private readonly ILogger _logger;
    private readonly Action<ReplicaEvent> _report;
    private readonly Inbox<ReplicaInput> _inbox = new();
    private readonly ClientRequests _requests;
    private readonly TaskCompletionSource<NodeEnd> _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly BodyBudget _popped;
    private readonly ConcurrentDictionary<Utf8Text, Action<MessageContent>> _replies = [];
    private ServingPeriod _serving = new();
    private NodeStatus _status;
    private bool _networkStarted;
    private int _stopRequested;

    private RaftNode(
        NodeOptions options, IFileSystem files, IPeerNetwork network, ILogger logger, Action<ReplicaEvent> report)
    {
        _options = options;
        _files = new BudgetedFileSystem(files, options.DiskBudgetBytes ?? long.MaxValue, options.Wal.ReserveBytes);
        _network = network;
        _logger = logger;
        _report = report;
        _requests = new ClientRequests(options, _inbox, () => Status.Leader);
        _popped = new BodyBudget(options.MaxPoppedBytes);
        _status = new NodeStatus
        {
            Identity = new ServerIdentity(ClusterId.None, new ServerId(options.Node, 0)),
            Serving = _serving,
        };
        Inquiries = new PeerInquiries(network, () => Status.Identity, logger);
    }

    /// <summary>Questions to and from other nodes.</summary>
    public PeerInquiries Inquiries { get; }

    /// <summary>The current state of the node. Never blocks.</summary>
    public NodeStatus Status => Volatile.Read(ref _status);

    /// <summary>The number of requests under way, and the bytes of their commands.</summary>
    public (int Count, long Bytes) RequestsUnderWay => (_requests.Count, _requests.Bytes);

    /// <summary>Ends when the node has ended, by request or by itself.</summary>
    public Task<NodeEnd> Completion => _completion.Task;

    /// <summary>Starts a node. It reads its data folder on its own thread.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="files">The data folder. The node locks it until it ends.</param>
    /// <param name="network">The connections to other nodes. The caller disposes it after the
    /// node.</param>
    /// <param name="logger">The log of the node.</param>
    /// <param name="report">Gets the events of the replica, on the node's thread; must not
    /// block.</param>
    public static RaftNode Start(
        NodeOptions options, IFileSystem files, IPeerNetwork network, ILogger logger, Action<ReplicaEvent> report)
    {
        var node = new RaftNode(options, files, network, logger, report);
        new Thread(node.Run) { IsBackground = true, Name = "raftmq-replica" }.Start();
        return node;
    }

    /// <summary>
    /// Carries out a request to the queues. Ends at the latest at the request timeout, or when the
    /// time is over for which a take waits. The messages of a take count in
    /// <see cref="NodeOptions.MaxPoppedBytes"/> until <see cref="Release"/> is called.
    /// </summary>
    /// <param name="request">The request. Its bytes must not be changed afterwards.</param>
    /// <param name="cancellation">The client has gone. A request that was not sent to the leader is
    /// dropped. Messages that a take gets after that return to their queue.</param>
    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation) =>
        SubmitAsync(request, null, cancellation);

    /// <summary>As the other overload, for a request that subscribes or cancels a
    /// consumer.</summary>
    /// <param name="request">The request.</param>
    /// <param name="consumer">The consumer. It gets its messages from now on, or no more.</param>
    /// <param name="cancellation">The client has gone.</param>
    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, IDeliveryTarget? consumer, CancellationToken cancellation)
    {
        int bytes = request.Encoded.Length;
        int max = _options.Wal.MaxPayloadBytes - BatchWriter.OverheadBytes;
        if (bytes > max)
        {
            return ValueTask.FromResult(new OperationResult(RequestOutcome.Replied, Status.Leader)
            {
                Reply = new RequestResult { Refusal = Refusal.MessageTooLarge, Limit = max },
                IsLargerThanEntry = true,
            });
        }

        BodyReservation? reservation = request.Kind == OperationKind.Take ? new BodyReservation(_popped) : null;
        var operation = new PendingOperation(request) { BodyReservation = reservation, Consumer = consumer };
        ValueTask<OperationResult> result = _requests.RunLimitedAsync(operation, bytes, cancellation);
        return reservation is null ? result : SettleAsync(reservation, result);

        static async ValueTask<OperationResult> SettleAsync(BodyReservation reservation, ValueTask<OperationResult> take)
        {
            OperationResult taken = await take.ConfigureAwait(false);
            reservation.Settle(taken);
            return taken;
        }
    }

    /// <summary>The client has received the messages of its take, or has gone.</summary>
    public void Release(in OperationResult result) =>
        _popped.Release(BodyBudget.CountedBytes(result.Messages.Sum(message => message.Delivery.Message.Length)));

    /// <summary>Receives the replies to one client, until <see cref="EndReplies"/>.</summary>
    /// <param name="name">The name of the client in <see cref="DirectReply"/>.</param>
    /// <param name="receive">Gets each reply, on the thread of the replica. It must not block, and
    /// copy what it keeps.</param>
    /// <returns>The routing key on the default exchange that leads to the client.</returns>
    public string BeginReplies(Utf8Text name, Action<MessageContent> receive)
    {
        _replies[name] = receive;
        return DirectReply.KeyOf(_options.Node.Value, name.ToString());
    }

    /// <summary>The client has gone.</summary>
    public void EndReplies(Utf8Text name) => _replies.TryRemove(name, out _);

    /// <summary>Reads the queues. The read is linearizable on every node.</summary>
    /// <param name="read">Reads the value, on the thread of the replica. It must be fast and change
    /// nothing.</param>
    /// <param name="cancellation">The client has gone.</param>
    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _requests.RunLimitedAsync(new PendingRead<TValue>(read), 0, cancellation);

    /// <summary>
    /// Reads the queues as far as this node has applied the log. It needs no leader. The limit of
    /// requests does not apply, so that an overloaded node can still be observed.
    /// </summary>
    /// <inheritdoc cref="ReadAsync"/>
    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _requests.RunAsync(new PendingRead<TValue>(read) { IsLocal = true }, cancellation);

    /// <summary>Reads messages with their contents, and leaves them where they are.</summary>
    /// <param name="find">Finds the messages, on the thread of the replica. It must be fast and
    /// change nothing. All contents together should have a few MiB at most.</param>
    /// <param name="isLocal">Whether the state of this node is enough. Otherwise the read is
    /// linearizable.</param>
    /// <param name="cancellation">The client has gone.</param>
    public ValueTask<ReadResult<IReadOnlyList<TakenMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation) =>
        _requests.RunLimitedAsync(new PendingMessages(find, isLocal), 0, cancellation);

    /// <summary>
    /// Changes the members of the cluster, or its leader. Only the leader does that. It ends when
    /// the first step is committed, at the latest at the request timeout. Every later leader
    /// completes the other steps.
    /// </summary>
    /// <param name="change">The change. Addresses are host:port.</param>
    /// <param name="cancellation">The operator has gone. A change that was not proposed yet is
    /// dropped.</param>
    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) =>
        _requests.RunAsync(new PendingChange(change), cancellation);

    /// <summary>
    /// Returns a snapshot of this node with all waiting messages, in pieces. It contains everything
    /// that was applied when this method was called. The backup ends if the next piece is not
    /// requested within a minute.
    /// </summary>
    /// <param name="cancellation">The client has gone.</param>
    /// <exception cref="BackupEndedException">The backup could not begin, or is
    /// incomplete.</exception>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        PendingBackup? request = null;
        try
        {
            BackupPiece piece;
            do
            {
                request = new PendingBackup(request);
                piece = await _requests.RunAsync(request, cancellation).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                if (piece.Outcome != RequestOutcome.Replied)
                {
                    throw new BackupEndedException(piece.Outcome);
                }

                yield return piece.Data;
            }
            while (!piece.IsLast);
        }
        finally
        {
            _inbox.Post(new RequestGoneInput(request!));
        }
    }

    /// <summary>
    /// Stops the node. Requests under way still get their results. It takes about three seconds at
    /// most.
    /// </summary>
    /// <param name="handOver">Whether a leader first hands leadership over.</param>
    public async Task StopAsync(bool handOver)
    {
        if (Interlocked.Exchange(ref _stopRequested, 1) == 0)
        {
            _inbox.Post(new StopInput(handOver));
        }

        await Completion.ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync(handOver: false).ConfigureAwait(false);

    void IPeerEvents.OnPeerMet(ServerIdentity peer, string? address) => _inbox.Post(new PeerMetInput(peer, address));

    void IPeerEvents.OnStranger(NodeId node, ClusterVersions understands) => _inbox.Post(new StrangerInput(node, understands));

    void IPeerEvents.OnLinkUp(ServerId server, ClusterVersions understands)
    {
        Inquiries.OnLinkUp(server);
        _inbox.Post(new LinkUpInput(server, understands));
    }

    void IPeerEvents.OnLinkDown(ServerId server)
    {
        Inquiries.OnLinkDown(server);
        _inbox.Post(new LinkDownInput(server));
    }

    void IPeerEvents.OnProcessEnded(ServerId server) => _inbox.Post(new ProcessEndedInput(server));

    void IPeerEvents.OnMessage(ClusterId cluster, PeerMessage message)
    {
        if (message is Inquiry inquiry)
        {
            Inquiries.OnMessage(cluster, inquiry);
            return;
        }

        // All other nodes together may send more than fits into memory. They send it again. A
        // single batch always fits.
        int bytes = message is BatchMessage batch ? batch.Entry.Length : 0;
        long waiting = _inbox.Bytes;
        bool fits = bytes == 0 || waiting == 0 || waiting + bytes <= _options.MaxRequestBytes;
        if (_inbox.Count < MaxWaitingInputs && fits)
        {
            _inbox.Post(new PeerMessageInput(cluster, message), bytes);
        }
    }

    private void Run()
    {
        NodeEnd end;
        try
        {
            end = RunUntilEnd();
        }
        catch (Exception e) when (e is StorageRefusedException or StorageDamagedException)
        {
            end = new NodeEnd(NodeEndReason.DataRefused, e.Message);
        }
        catch (EntryFailedException e)
        {
            end = new NodeEnd(NodeEndReason.EntryFailed, e.Message) { FailedEntry = e };
        }
        catch (TooManyOpenFilesException e)
        {
            end = new NodeEnd(NodeEndReason.DiskFailed, e.Message);
        }
        catch (UnauthorizedAccessException e)
        {
            end = NodeEnd.AccessDenied(_files.Description, e);
        }
        catch (Exception e) when (e is StorageFailedException or IOException)
        {
            end = new NodeEnd(NodeEndReason.DiskFailed, $"the data folder {_files.Description} cannot be used: {e.Message}");
        }
        catch (Exception e)
        {
            end = new NodeEnd(NodeEndReason.Defect, e.ToString());
        }

        _requests.End();
        Publish(Status with { Phase = NodePhase.Stopped, Role = Role.Follower, Leader = null, IsCaughtUp = false });
        _completion.SetResult(end);
    }
}
