using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>Counts rare situations of the queues that are visible in the committed log.</summary>
internal sealed class QueueSituations(SituationCounts situations, CommittedLog committed, QueueEngine machine, LeaseRules leases)
{
    private readonly SettleSituations _settles = new(situations, machine, leases);
    private readonly ExpirySituations _expiries = new(situations, machine);
    private readonly Dictionary<uint, ulong> _activeConsumers = [];
    private readonly HashSet<ulong> _processesWithRuns = [];
    private long _parked;
    private long _moved;

    /// <summary>Whether any queue has pending work, because a request used up its work budget.</summary>
    public static bool HasWorkLeft(QueueEngine queues) =>
        queues.State.VirtualHosts.States.Any(host => queues.State.Queues.NextWithWork(host) is not null);

    public void BeforeEntry(in CommittedEntry entry)
    {
        bool isNewTerm = committed.TermAt(entry.Index) > committed.TermAt(machine.LastIndex);
        situations.CountIf(isNewTerm && HasWorkLeft(machine), Situation.WorkLeftAtFailover);
        _expiries.BeforeEntry(entry.TimeMs);
    }

    /// <summary>Called after an entry was applied. Not called for a skipped entry.</summary>
    public void AfterEntry(IReadOnlyList<IOperation> operations, EngineResults results)
    {
        ulong term = committed.TermAt(machine.LastIndex);
        foreach (Delivery delivery in results.Deliveries)
        {
            Count(delivery, term);
        }

        long parked = machine.State.Queues.InOrder.Sum(queue => queue.Messages.Parked);
        QueueCounters all = machine.Totals().Counters;
        long moved = all[Departure.DeadLettered] + all[Departure.Moved];
        situations.CountIf(parked > _parked, Situation.MessageParked);
        situations.CountIf(
            moved > _moved && committed.TermOfCommit(machine.LastIndex) > term, Situation.DeadLetterDuringFailover);
        (_parked, _moved) = (parked, moved);
        _expiries.AfterEntry(operations);
        for (int i = 0; i < operations.Count; i++)
        {
            Count(operations[i], results.Requests[i]);
            _settles.OnApplied(operations[i], results.Requests[i], results);
        }
    }

    private void Count(in Delivery delivery, ulong term)
    {
        Queue? queue = machine.State.Queues.Find(delivery.Queue);
        bool isSubscribed = machine.State.Consumers.Find(delivery.Holder) is { IsSubscribed: true };
        situations.CountIf(isSubscribed, Situation.ConsumerServed);
        situations.CountIf(
            leases.Before(delivery) is { } before && committed.TermAt(before.Index) < term, Situation.RedeliveredAfterFailover);
        situations.CountIf(queue is { Layers.Policy: not null }, Situation.DeliveredUnderPolicy);
        situations.CountIf(queue is { Name.VirtualHost: > 0 }, Situation.DeliveredInVirtualHost);
        if (isSubscribed && queue is { Settings.SingleActiveConsumer: true })
        {
            ulong active = _activeConsumers.GetValueOrDefault(queue.Id, delivery.Holder);
            situations.CountIf(active != delivery.Holder, Situation.ActiveConsumerChanged);
            _activeConsumers[queue.Id] = delivery.Holder;
        }
    }

    private void Count(IOperation operation, in RequestResult result)
    {
        switch (operation)
        {
            case RedriveQueue redrive when result.Purged.Messages > 0:
                situations.Count(redrive.ToSource ? Situation.DeadLetterReturned : Situation.MessageRedriven);
                break;
            case Publish { Content.Exchange: { IsEmpty: false } exchange } publish when result.Published.QueueCount > 0:
                ExchangeType? type = machine.FindExchange(publish.VirtualHost, new Utf8Text(exchange))?.Settings.Type;
                situations.CountIf(type == ExchangeType.Direct, Situation.RoutedByKey);
                situations.CountIf(type == ExchangeType.Headers, Situation.RoutedByHeaders);
                situations.CountIf(type is ExchangeType.ConsistentHash or ExchangeType.ModulusHash, Situation.RoutedByHash);
                break;
            case ForwardDeadLetters:
                situations.Count(Situation.DeadLetterHeadersRead);
                break;
            case OpenRun open when result.Refusal == Refusal.None:
                // A process opens a second run only if its first run was ended.
                situations.CountIf(!_processesWithRuns.Add(open.Nonce), Situation.LiveRunEnded);
                break;
            case OpenRun open when _processesWithRuns.Contains(open.Nonce):
                situations.CountIf(machine.LastRunOf(open.Node)?.Nonce != open.Nonce, Situation.LateOpenRun);
                break;
            default:
                break;
        }
    }
}
