using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Capacity;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Batches;

/// <summary>
/// The leader's side: appends the batches of all nodes to the log, each once and in the order of its run. It never refuses a
/// batch, because the later batches could not follow. A batch waits here while the log is full. A dropped batch is sent again by
/// its node.
/// </summary>
/// <param name="capacity">Whether the disk has any space left.</param>
internal sealed class BatchIntake(ReplicaContext context, DiskCapacity capacity)
{
    private readonly BatchOrder _order = new();
    private readonly Queue<(ServerId From, ReadOnlyMemory<byte> Entry)> _waiting = new();
    private readonly Dictionary<ServerId, long> _waitingBytes = [];
    private Term _term;

    /// <summary>Another node has sent an entry for the log.</summary>
    /// <returns>Why the entry was dropped, if no correct node sends such an entry.</returns>
    public string? Receive(ServerId from, ReadOnlyMemory<byte> entry)
    {
        if (context.Core.Role != Role.Leader)
        {
            return null;
        }

        if (entry.Length > LogEntry.MaxPayloadBytes)
        {
            return $"it sends a batch of {entry.Length} bytes; {LogEntry.MaxPayloadBytes} are allowed";
        }

        if (!Batch.TryRead(entry, out Batch batch))
        {
            return "it sends a batch that this program cannot read";
        }

        if (batch.Run == 0 && !OpensRunOf(from.Node, batch))
        {
            return "it sends an entry that only a leader may propose";
        }

        Add(from, entry);
        return null;
    }

    /// <summary>Adds an entry that needs no check, because this node has made it.</summary>
    public void Add(ServerId from, ReadOnlyMemory<byte> entry)
    {
        // One batch is always accepted, however large it is. A node sends more than the limit only if it repeats itself.
        long bytes = _waitingBytes.GetValueOrDefault(from);
        if (bytes == 0 || bytes + entry.Length <= BatchWindow<PendingOperation>.MaxSentBytes)
        {
            _waiting.Enqueue((from, entry));
            _waitingBytes[from] = bytes + entry.Length;
        }
    }

    /// <summary>Appends the batches that the log can accept now.</summary>
    public void Update()
    {
        if (context.Core.Role != Role.Leader || context.Core.CurrentTerm != _term)
        {
            // Every node sends its batches again to the leader of each new term.
            _term = context.Core.CurrentTerm;
            _waiting.Clear();
            _waitingBytes.Clear();
            _order.BeginTerm();
        }

        while (context.LeadsWithFullState && _waiting.TryPeek(out (ServerId From, ReadOnlyMemory<byte> Entry) next)
            && TryAppend(next.From, next.Entry))
        {
            _waiting.Dequeue();
            _waitingBytes[next.From] -= next.Entry.Length;
        }
    }

    /// <returns>False if the batch has to wait.</returns>
    private bool TryAppend(ServerId from, ReadOnlyMemory<byte> entry)
    {
        (uint id, ulong batch) = Batch.ReadHeader(entry.Span);
        RunInfo? run = id == 0 ? null : context.Machine.FindRun(id);
        bool isNext = id == 0 || (run?.Node == from.Node.Value && _order.IsNext(run, batch));
        if (!isNext)
        {
            return !BatchOrder.FollowsCut(run, batch) || context.Applied.Index >= context.Core.CommitIndex;
        }

        if (capacity.IsExhausted)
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

    private static bool OpensRunOf(NodeId node, Batch batch)
    {
        foreach (Request request in batch)
        {
            return request.ReadOperation() is OpenRun open && open.Node == node.Value;
        }

        return false;
    }
}
