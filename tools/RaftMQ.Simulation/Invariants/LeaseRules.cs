using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks that a message has one holder at a time, and that only the receipt of the last delivery settles the message (I15). Also
/// checks that the delivery count of a message starts at 1 and rises by one (I16). These checks need no model of the engine.
/// </summary>
internal sealed class LeaseRules(Findings findings, QueueEngine machine)
{
    private readonly Dictionary<(uint Queue, Receipt Receipt), Lease> _all = [];
    private readonly Dictionary<uint, List<Lease>> _byConsumer = [];
    private readonly List<Lease> _open = [];

    /// <summary>The leases that had not ended after the last entry.</summary>
    public IReadOnlyList<Lease> Open => _open;

    public Lease? Find(uint queue, Receipt receipt) => _all.GetValueOrDefault((queue, receipt));

    /// <summary>The previous delivery of the same message; null for the first delivery.</summary>
    public Lease? Before(in Delivery delivery) =>
        Find(delivery.Queue, new Receipt(delivery.Position, delivery.Message.DeliveryCount - 1));

    /// <summary>The deliveries to a consumer, in order. Simulated clients never reuse a consumer id.</summary>
    public IReadOnlyList<Lease> OfConsumer(uint id) => _byConsumer.GetValueOrDefault(id) ?? [];

    /// <summary>
    /// Checks an entry that was applied. Settle requests are checked before deliveries, because their receipts come from earlier
    /// entries.
    /// </summary>
    public void OnApplied(IReadOnlyList<IOperation> operations, EngineResults results)
    {
        (IOperation Operation, RequestResult Result)[] done =
            [.. operations.Zip(results.Requests).Where(pair => pair.Second is { Refusal: Refusal.None, IsDuplicate: false })];
        foreach ((IOperation operation, RequestResult result) in done)
        {
            IReadOnlyList<Settle> settles = operation is Settle one ? [one] : operation is Transaction all ? all.Settles : [];
            foreach (Settle settle in settles)
            {
                int place = operation is Settle ? result.Settled.FirstReceipt : 0;
                foreach (Receipt receipt in settle.Receipts)
                {
                    if (operation is Transaction || results.Settled[place++] == SettleResult.Done)
                    {
                        OnSettled(settle, receipt, results.Run);
                    }
                }
            }
        }

        Lease[] leases = [.. results.Deliveries.Select(OnDelivered)];
        foreach ((IOperation operation, RequestResult result) in done)
        {
            for (int i = 0; operation is Receive { LeaseMs: > 0 } receive && i < result.Received.DeliveryCount; i++)
            {
                leases[result.Received.FirstDelivery + i].UntilMs = machine.LastTimeMs + receive.LeaseMs;
            }
        }

        RemoveEnded(isTimeStep: operations[0] is AdvanceTime);
    }

    private void OnSettled(in Settle settle, Receipt receipt, uint run)
    {
        findings.Checks++;
        if (Find(settle.Queue, receipt) is not { End: null, Next: null } lease)
        {
            findings.Report("I15", $"entry {machine.LastIndex} settles the stale {receipt} of queue {settle.Queue}");
        }
        else if (settle.Outcome != SettleOutcome.Extend)
        {
            lease.End = (settle.Outcome, run);
        }
        else if (lease.UntilMs != long.MaxValue)
        {
            lease.UntilMs = machine.LastTimeMs + settle.DelayMs!.Value;
        }
    }

    private Lease OnDelivered(Delivery delivery)
    {
        findings.Checks++;
        var receipt = new Receipt(delivery.Position, delivery.Message.DeliveryCount);
        (Lease? same, Lease? before) = (Find(delivery.Queue, receipt), Before(delivery));

        // A retried receive request returns its messages again, with the same delivery counts.
        bool isRepeated = Holder.IsReceive(delivery.Holder) && same?.Delivery.Holder == delivery.Holder;
        if (same is null ? before is null && receipt.DeliveryCount != 1 : !isRepeated)
        {
            findings.Report("I16", $"entry {machine.LastIndex} repeats or skips a number: {receipt} of queue {delivery.Queue}");
        }
        else if (before is not null && IsLive(before))
        {
            findings.Report("I15", $"entry {machine.LastIndex} delivers a held message: {receipt} of queue {delivery.Queue}");
        }

        Lease lease = same ?? Add(delivery, receipt);
        before?.Next = lease;
        return lease;
    }

    private bool IsLive(Lease lease) => lease.End is null && lease.UntilMs > machine.LastTimeMs
        && (Holder.IsReceive(lease.Delivery.Holder)
            || machine.State.Consumers.Find(lease.Delivery.Holder) is { HasEnded: false });

    private Lease Add(in Delivery delivery, Receipt receipt)
    {
        var lease = new Lease(delivery, machine.LastIndex)
        {
            Queue = machine.State.Queues.Find(delivery.Queue)?.Name,
            Session = machine.State.Consumers.Find(delivery.Holder)?.Session ?? 0,
            Process = machine.FindRun(Holder.RunOf(delivery.Holder))?.Nonce,
        };
        _all.Add((delivery.Queue, receipt), lease);
        _open.Add(lease);
        if (!Holder.IsReceive(delivery.Holder))
        {
            _byConsumer.TryAdd((uint)delivery.Holder, []);
            _byConsumer[(uint)delivery.Holder].Add(lease);
        }

        return lease;
    }

    private void RemoveEnded(bool isTimeStep) => _open.RemoveAll(lease =>
    {
        bool hasEnded = !machine.IsHeldBy(lease.Delivery);
        lease.ExpiredAt = hasEnded && isTimeStep && lease.UntilMs <= machine.LastTimeMs ? machine.LastIndex : 0;
        return hasEnded;
    });
}
