using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Counts settle requests that arrive late, or that coincide with the end of a consumer or queue.</summary>
internal sealed class SettleSituations(SituationCounts situations, QueueEngine machine, LeaseRules leases)
{
    private readonly HashSet<ulong> _cancelled = [];
    private readonly HashSet<ulong> _sessionsWithUnsent = [];

    /// <summary>Called after a request was applied. The leases still have their state from before the request's entry.</summary>
    public void OnApplied(IOperation operation, in RequestResult result, EngineResults results)
    {
        switch (operation)
        {
            case Settle settle when result is { Refusal: Refusal.None, IsDuplicate: false }:
                Count(settle, results.Settled.Take(result.Settled.Receipts), results.Run);
                break;
            case Transaction { Publishes.Count: > 0 } transaction when result.Refusal == Refusal.StaleReceipt:
                situations.CountIf(
                    LeasesOf(transaction.Settles[result.RefusedOperation])
                        .Exists(lease => lease is { ExpiredAt: > 0, Next: not null }),
                    Situation.LateTransactionRefused);
                break;
            case Cancel cancel:
                _cancelled.Add(Holder.Of(results.Run, cancel.Consumer));
                break;
            case EndSession end:
                ulong session = Holder.Of(results.Run, end.Session);
                situations.CountIf(
                    _sessionsWithUnsent.Remove(session) && leases.Open.Any(lease => lease.Session == session),
                    Situation.SessionLostWithUnsent);
                break;
            default:
                break;
        }
    }

    private void Count(in Settle settle, IEnumerable<SettleResult> results, uint run)
    {
        var done = new List<Lease>();
        foreach ((Lease? lease, SettleResult result) in LeasesOf(settle).Zip(results))
        {
            if (lease is not null && result == SettleResult.Done)
            {
                done.Add(lease);
                situations.CountIf(settle.Outcome == SettleOutcome.Accept && lease.ExpiredAt > 0, Situation.LateAcceptDone);
            }
            else if (lease is not null)
            {
                CountRefused(lease, settle.Outcome, result == SettleResult.Stale, run);
            }
        }

        if (settle.Outcome == SettleOutcome.Unseen)
        {
            _sessionsWithUnsent.UnionWith(done.Select(lease => lease.Session));
        }
        else if (done.Find(IsOfCancelled) is { } cancelled)
        {
            situations.CountIf(
                done.Exists(lease => lease.Session == cancelled.Session && !IsOfCancelled(lease)),
                Situation.SettleOverTwoConsumers);
        }
    }

    private void CountRefused(Lease lease, SettleOutcome outcome, bool isStale, uint run)
    {
        bool isStaleAccept = isStale && outcome == SettleOutcome.Accept;
        situations.CountIf(isStale, Situation.StaleReceiptRefused);
        situations.CountIf(isStaleAccept && lease.ExpiredAt == lease.Next?.Index, Situation.LateAcceptAfterRedelivery);
        situations.CountIf(
            isStaleAccept && lease is { End.Outcome: SettleOutcome.Unseen, Next.ExpiredAt: > 0 }, Situation.UnseenReceiptRefused);
        situations.CountIf(
            isStale && outcome is SettleOutcome.Accept or SettleOutcome.Extend
                && lease is { End: (SettleOutcome.Release, var releasedBy), Next: null } && releasedBy != run,
            Situation.ReleasedReceiptRefused);
        situations.CountIf(
            lease.End is null && Holder.RunOf(lease.Delivery.Holder) != run && lease.Process == machine.FindRun(run)!.Value.Nonce,
            Situation.SettleOfEndedRun);
        situations.CountIf(
            lease.Queue is { } name && machine.State.Queues.Find(name)?.Id > lease.Delivery.Queue,
            Situation.ReceiptOfPredecessor);
    }

    private bool IsOfCancelled(Lease lease) => _cancelled.Contains(lease.Delivery.Holder);

    private List<Lease?> LeasesOf(in Settle settle)
    {
        var found = new List<Lease?>();
        foreach (Receipt receipt in settle.Receipts)
        {
            found.Add(leases.Find(settle.Queue, receipt));
        }

        return found;
    }
}
