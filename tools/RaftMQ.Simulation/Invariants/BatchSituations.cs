using RaftMQ.Consensus;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica;
using RaftMQ.Replica.Peers;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Counts batches that reach a leader twice or before the previous batch, and transactions that are resent in a later term.
/// </summary>
internal sealed class BatchSituations(SituationCounts situations)
{
    private readonly Dictionary<(uint Run, ulong Number), Term> _firstSentIn = [];
    private readonly HashSet<(Term Term, uint Run, ulong Number)> _received = [];

    public void OnSending(Term term, BatchMessage message)
    {
        (uint Run, ulong Number) header = Batch.ReadHeader(message.Entry.Span);
        if (!_firstSentIn.TryAdd(header, term) && _firstSentIn[header] < term && Batch.TryRead(message.Entry, out Batch batch))
        {
            foreach (Request request in batch)
            {
                situations.CountIf(request.Kind == OperationKind.Transaction, Situation.TransactionSentToNextLeader);
            }
        }
    }

    public void OnReceived(QueueReplica replica, BatchMessage message)
    {
        (uint id, ulong batch) = Batch.ReadHeader(message.Entry.Span);
        Term term = replica.Core.CurrentTerm;
        if (replica.Core.Role != Role.Leader)
        {
            return;
        }

        _received.Add((term, id, batch));
        if (replica.Machine.FindRun(id) is not { } run)
        {
            return;
        }

        // Count a gap only if the leader has applied an entry of its own term. Before that, the missing batch may be in an entry
        // of an earlier term that is not applied yet.
        bool isGap = !run.HasEnded && batch > run.LastBatch + 1 && !_received.Contains((term, id, batch - 1))
            && replica.Core.Log.TermAt(replica.AppliedIndex) == term;
        situations.CountIf(batch <= run.LastBatch, Situation.RepeatedBatchDropped);
        situations.CountIf(isGap, Situation.GapDropped);
        situations.CountIf(isGap && _firstSentIn.GetValueOrDefault((id, batch - 1), term) < term, Situation.GapAfterFailover);
    }
}
