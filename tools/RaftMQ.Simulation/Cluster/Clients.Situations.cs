using System.Text;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>Counts rare situations that are visible in the replies to clients.</summary>
internal sealed partial class Clients
{
    private readonly Dictionary<string, ulong> _firstDone = [];
    private bool _diskWasFull;
    private bool _memoryWasFull;

    private void Count(in OperationResult result, Attempt attempt, SimulatedNode node)
    {
        Operation operation = attempt.Operation;
        bool isDone = result is { Outcome: RequestOutcome.Replied, Reply.Refusal: Refusal.None };
        bool isPublish = operation.Request?.Kind == OperationKind.Publish;
        if (_diskWasFull && isDone && isPublish)
        {
            _diskWasFull = false;
            _cluster.Situations.Count(Situation.DiskFullRefusedAndRecovered);
        }

        if (_memoryWasFull && isDone && isPublish)
        {
            _memoryWasFull = false;
            _cluster.Situations.Count(Situation.MemoryFullRefusedAndRecovered);
        }

        _memoryWasFull |= result.Reply.Resource == Resource.MemoryBytes && isPublish;
        _diskWasFull |= result.Outcome == RequestOutcome.DiskFull && isPublish;
        if (isDone)
        {
            CountWaits(result, attempt, node);
        }

        if (operation.Request is { Key.IsEmpty: false } request && isDone)
        {
            CountKey(Encoding.UTF8.GetString(request.Key.Span), result, attempt, node);
        }
    }

    private void CountWaits(in OperationResult result, Attempt attempt, SimulatedNode node)
    {
        if (attempt.Operation.Request is ReceiveRequest { WaitMs: > 0 } && result.Messages.Count > 0
            && result.Messages[0].Delivery.Message.Entry > attempt.CommittedBefore)
        {
            _cluster.Situations.Count(Situation.LongPollWoken);
        }

        if (attempt.LeaseEndsMs <= node.Replica!.Machine.LastTimeMs)
        {
            _cluster.Situations.Count(Situation.LeaseEndedDuringSettle);
        }
    }

    private void CountKey(string key, in OperationResult result, Attempt attempt, SimulatedNode node)
    {
        if (!_firstDone.TryGetValue(key, out ulong first))
        {
            _firstDone.Add(key, result.Index);
            return;
        }

        if (!result.Reply.IsDuplicate)
        {
            _cluster.Situations.Count(Situation.KeyExpiredThenUsed);
            return;
        }

        Invariants.ClusterHistory cluster = _cluster.Model.Cluster!;
        if (cluster.Committed.TermAt(first) < cluster.Committed.TermAt(result.Index))
        {
            _cluster.Situations.Count(Situation.DedupHitAfterFailover);
        }

        _cluster.Situations.CountIf(first <= node.Process!.RestoredUpTo, Situation.DedupHitAfterRestore);
        if (first <= node.CommittedAtStart)
        {
            _cluster.Situations.Count(Situation.DedupHitAfterRestart);
        }
    }
}
