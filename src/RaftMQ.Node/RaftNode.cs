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
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Node;

/// <summary>
/// One node of a cluster, with threads of its own. All members may be called from any thread.
/// </summary>
public sealed partial class RaftNode : IQueueService, IAsyncDisposable, IPeerEvents
{
    /// <summary>
    /// The most inputs that wait for the replica. More messages of peers are dropped.
    /// </summary>
    private const int MaxWaitingInputs = 131_072;

    private NodeOptions _options;
    private BudgetedFileSystem _files = null!;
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
    private volatile bool _isStarted;
    private bool _networkStarted;
    private int _stopRequested;

    /// <summary>Creates a node that is not started yet. Requests wait as they do during recovery.</summary>
    /// <param name="network">The caller disposes the network after the node.</param>
    /// <param name="report">Receives the events of the replica, on the replica thread. It must not block.</param>
    public RaftNode(NodeOptions options, IPeerNetwork network, ILogger logger, Action<ReplicaEvent> report)
    {
        _options = options;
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

    /// <inheritdoc/>
    public NodeStatus Status => Volatile.Read(ref _status);

    /// <inheritdoc/>
    public (int Count, long Bytes) RequestsUnderWay => (_requests.Count, _requests.Bytes);

    /// <summary>Ends when the node has ended, by request or by itself.</summary>
    public Task<NodeEnd> Completion => _completion.Task;

    /// <summary>Starts the replica thread, which recovers the data folder. Call it once, and not after a stop.</summary>
    /// <param name="files">The data folder. The node locks it until the node ends.</param>
    public void Start(IFileSystem files)
    {
        _files = new BudgetedFileSystem(files, _options.DiskBudgetBytes ?? long.MaxValue, _options.Wal.ReserveBytes);
        _isStarted = true;
        new Thread(Run) { IsBackground = true, Name = "raftmq-replica" }.Start();
    }

    /// <inheritdoc/>
    public ValueTask<OperationResult> SubmitAsync(QueueRequest request, CancellationToken cancellation) =>
        SubmitAsync(request, null, cancellation);

    /// <inheritdoc/>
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

    /// <inheritdoc/>
    public void Release(in OperationResult result) =>
        _popped.Release(BodyBudget.CountedBytes(result.Messages.Sum(message => message.Delivery.Message.Length)));

    /// <inheritdoc/>
    public string BeginReplies(Utf8Text name, Action<MessageContent> receive)
    {
        _replies[name] = receive;
        return DirectReply.KeyOf(_options.Node.Value, name.ToString());
    }

    /// <inheritdoc/>
    public void EndReplies(Utf8Text name) => _replies.TryRemove(name, out _);

    /// <inheritdoc/>
    public ValueTask<ReadResult<TValue>> ReadAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        _requests.RunLimitedAsync(new PendingRead<TValue>(read), 0, cancellation);

    /// <inheritdoc/>
    public ValueTask<ReadResult<TValue>> ReadLocalAsync<TValue>(Func<QueueEngine, TValue> read, CancellationToken cancellation) =>
        Status.Phase == NodePhase.Recovering
            ? ValueTask.FromResult(new ReadResult<TValue>(RequestOutcome.NotReady, 0, null))
            : _requests.RunAsync(new PendingRead<TValue>(read) { IsLocal = true }, cancellation);

    /// <inheritdoc/>
    public ValueTask<ReadResult<IReadOnlyList<TakenMessage>>> ReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, bool isLocal, CancellationToken cancellation) =>
        _requests.RunLimitedAsync(new PendingMessages(find, isLocal), 0, cancellation);

    /// <inheritdoc/>
    public ValueTask<ChangeResult> ChangeAsync(ClusterChange change, CancellationToken cancellation) =>
        _requests.RunAsync(new PendingChange(change), cancellation);

    /// <inheritdoc/>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BackupAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        PendingBackup? request = null;
        try
        {
            BackupPiece piece;
            do
            {
                bool isFirst = request is null;
                request = new PendingBackup(request);
                piece = await _requests.RunAsync(request, cancellation).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                if (piece.Outcome != RequestOutcome.Replied)
                {
                    throw new BackupEndedException(piece.Outcome);
                }

                if (isFirst)
                {
                    yield return BackupFile.Head();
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
            if (_isStarted)
            {
                _inbox.Post(new StopInput(handOver));
            }
            else
            {
                End(new NodeEnd(NodeEndReason.Stopped, "stopped"));
            }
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

        End(end);
    }

    private void End(NodeEnd end)
    {
        _requests.End();
        Publish(Status with { Phase = NodePhase.Stopped, Role = Role.Follower, Leader = null, IsCaughtUp = false });
        _completion.SetResult(end);
    }
}
