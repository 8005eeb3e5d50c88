namespace RaftMQ.Replica.Batches;

/// <summary>
/// Appends the batches of all nodes to the log while this node leads: each batch once, and in the order of its run. The leader
/// never refuses a batch, because that would block the later batches of the run. A batch waits here while the log is full. If a
/// batch is dropped, its node sends it again.
/// </summary>
internal sealed class BatchIntake(ReplicaContext context, DiskCapacity capacity)
{
    private readonly BatchOrder _order = new();
    private readonly Queue<WaitingBatch> _waiting = new();
    private readonly Dictionary<ServerId, long> _waitingBytes = [];
    private Term _term;

    /// <summary>The index that must be applied before the first waiting batch can be judged; null if it waits for none.</summary>
    private LogIndex? _awaitedIndex;

    /// <summary>Whether a batch has waited for an entry that is applied now.</summary>
    public bool HasWork => context.Applied.Index >= _awaitedIndex;

    /// <summary>Checks an entry that another node has sent for the log, and queues the entry.</summary>
    /// <param name="isReadable">See <see cref="PeerMessageInput.AreBatchesReadable"/>.</param>
    /// <returns>The reason if the entry is invalid and was dropped; otherwise null.</returns>
    public string? Receive(BatchMessage message, bool isReadable)
    {
        (ServerId from, ReadOnlyMemory<byte> entry) = (message.From, message.Entry);
        if (context.Core.Role != Role.Leader)
        {
            return null;
        }

        if (entry.Length > LogEntry.MaxPayloadBytes)
        {
            return $"it sends a batch of {entry.Length} bytes; {LogEntry.MaxPayloadBytes} are allowed";
        }

        if (!isReadable)
        {
            return "it sends a batch that this program cannot read";
        }

        if (Batch.ReadHeader(entry.Span).Run == 0 && !OpensRunOf(from.Node, entry))
        {
            return "it sends an entry that only a leader may propose";
        }

        Add(from, entry);
        return null;
    }

    /// <summary>Adds an entry that needs no check, because this node has made it.</summary>
    public void Add(ServerId from, ReadOnlyMemory<byte> entry)
    {
        // Drop the batch if too many bytes of its node are waiting, which happens only when the node retransmits batches. If
        // nothing of the node is waiting, accept a batch of any size.
        long bytes = _waitingBytes.GetValueOrDefault(from);
        if (bytes == 0 || bytes + entry.Length <= BatchWindow<PendingOperation>.MaxSentBytes)
        {
            _waiting.Enqueue(new WaitingBatch(from, entry, context.Core.PossibleCommitIndex));
            _waitingBytes[from] = bytes + entry.Length;
        }
    }

    /// <summary>Appends the batches that the log can accept now.</summary>
    public void Update()
    {
        _awaitedIndex = null;
        if (context.Core.Role != Role.Leader || context.Core.CurrentTerm != _term)
        {
            // Drop the waiting batches of the old term. Every node sends its batches again to the leader of a new term.
            _term = context.Core.CurrentTerm;
            _waiting.Clear();
            _waitingBytes.Clear();
            _order.BeginTerm();
        }

        while (context.MayPropose && _waiting.TryPeek(out WaitingBatch next) && TryAppend(next))
        {
            _waiting.Dequeue();
            _waitingBytes[next.From] -= next.Entry.Length;
        }
    }

    /// <returns>False if the batch has to wait.</returns>
    private bool TryAppend(in WaitingBatch waiting)
    {
        (ServerId from, ReadOnlyMemory<byte> entry, LogIndex senderApplied) = waiting;
        (uint id, ulong batch) = Batch.ReadHeader(entry.Span);
        NodeRunInfo? run = id == 0 ? null : context.Machine.FindRun(id);
        bool isNext = id == 0 || (run?.Node == from.Node.Value && _order.IsNext(run, batch));
        if (!isNext)
        {
            // The sender may have applied an entry that opens its run or cuts a batch, and that this leader has not applied yet.
            bool mayBeAhead = run is null || BatchOrder.FollowsCut(run, batch);
            var known = LogIndex.Max(senderApplied, context.Core.CommitIndex);
            _awaitedIndex = mayBeAhead && context.Applied.Index < known ? known : null;
            return _awaitedIndex is null;
        }

        if (!capacity.AcceptsEntries)
        {
            return false;
        }

        ProposeResult result = context.Core.Propose(context.Clock.Now, entry);
        if (result.Outcome != ProposeOutcome.Proposed)
        {
            return false;
        }

        if (id != 0)
        {
            _order.OnAppended(id, batch);
        }

        context.Core.AwaitCommit(from, result.Position.Index);
        return true;
    }

    private static bool OpensRunOf(NodeId node, ReadOnlyMemory<byte> entry) => Batch.TryRead(entry, out Batch batch)
        && batch.WithUsers().First().Request.ReadOperation() is OpenRun open && open.Node == node.Value;

    /// <param name="SenderApplied">The highest index that the sender may have applied when it sent the batch.</param>
    private readonly record struct WaitingBatch(ServerId From, ReadOnlyMemory<byte> Entry, LogIndex SenderApplied);
}
