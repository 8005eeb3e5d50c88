using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks what leaves a single node that has applied entries before their commit (I8,
/// src/RaftMQ.Replica/README.md#early-delivery). Results and snapshots must wait for the commit, which <see cref="CommitRules"/>
/// compares with the disks. Only some deliveries may leave earlier.
/// </summary>
internal sealed class OutputRules(SimulatedCluster cluster)
{
    /// <summary>The deliveries of this turn that left while the state was ahead of the commit index.</summary>
    private readonly List<Suspect> _suspects = [];

    /// <summary>For each committed message that was delivered early: the delivery, and the entry that has made it.</summary>
    private readonly Dictionary<(uint Queue, ulong Position), (Delivery Delivery, LogPosition Entry)> _seenEarly = [];

    private ClusterHistory History => cluster.Model.Cluster!;

    /// <summary>Called when an output that must wait leaves a node.</summary>
    /// <param name="index">The entry whose effects the output reveals.</param>
    public void RequireCommitted(SimulatedNode node, ulong index, string output)
    {
        cluster.Findings.Checks++;
        RaftCore core = node.Replica!.Core;
        if (index > core.CommitIndex.Value)
        {
            cluster.Findings.Report("I8", $"{output} for entry {index} leaves node {node.Id}; {core.CommitIndex} is committed");
        }
    }

    /// <summary>
    /// Checks the result of a request that promises nothing (src/RaftMQ.Mqtt/README.md#qos-0). A publish that is dropped without
    /// an entry must have seen every subscription that was committed before it (I13).
    /// </summary>
    /// <param name="index">The entry of the request, or the state from which it was served.</param>
    public void OnBestEffortResult(SimulatedNode node, QueueRequest request, ulong index, ulong committedBefore)
    {
        cluster.Findings.Checks++;
        bool hasEntry = index > committedBefore && PayloadAt(node, index).Span.IndexOf(request.Encoded.Span) >= 0;
        cluster.Situations.CountIf(!hasEntry, Situation.DroppedWithoutEntry);
        cluster.Situations.CountIf(hasEntry && index > node.Replica!.Core.CommitIndex.Value, Situation.BestEffortBeforeSync);
        if (index < committedBefore)
        {
            cluster.Findings.Report(
                "I13", $"node {node.Id} drops a publish at index {index}; {committedBefore} was committed before");
        }
    }

    /// <summary>Called when a consumer, or a receive request of a session, gets a message.</summary>
    /// <param name="isCommitted">Tells at the end of the turn whether the committed log has this delivery.</param>
    public void OnDelivered(
        SimulatedNode node, in Delivery delivery, Func<bool> isCommitted, EarlyDeliveries accepted = EarlyDeliveries.All)
    {
        RequireFlag(delivery);
        (RaftCore core, LogIndex applied) = (node.Replica!.Core, node.Replica.AppliedIndex);
        if (applied > core.CommitIndex)
        {
            bool hasGroups = node.Replica.Machine.SettingsOf(delivery.Queue)?.MaxPerGroup > 0;
            var entry = new LogPosition(applied, core.Log.TermAt(applied)!.Value);
            _suspects.Add(new Suspect(delivery, entry, hasGroups, isCommitted, accepted));
        }
    }

    /// <summary>Checks the deliveries of a turn. The commits of that turn must have been observed.</summary>
    public void OnTurnEnded(SimulatedNode node)
    {
        if (_suspects.Count == 0)
        {
            return;
        }

        History.Reference.CatchUp();
        foreach (Suspect early in _suspects.Where(suspect => !suspect.IsCommitted()))
        {
            cluster.Findings.Checks++;
            cluster.Situations.Count(Situation.DeliveredEarly);
            Delivery delivery = early.Delivery;
            bool isCommittedMessage = IsDeliverable(History.Reference.Machine, delivery);
            if (delivery.QueueType != QueueType.Classic || early.HasGroups || !IsAccepted(node, early)
                || !(isCommittedMessage || IsOfPlainPublish(delivery, PayloadAt(node, delivery.Message.Entry))))
            {
                cluster.Findings.Report("I8", $"node {node.Id} delivers before the commit of entry {early.Entry}: {delivery}");
            }

            if (isCommittedMessage)
            {
                RequireOpenRun(node, delivery);
                _seenEarly[(delivery.Queue, delivery.Position)] = (delivery, early.Entry);
                cluster.Faults.OnEarlyDelivery(node);
            }
        }

        _suspects.Clear();
    }

    /// <summary>The payload of an entry that a node has applied, whether it is committed or not.</summary>
    public ReadOnlyMemory<byte> PayloadAt(SimulatedNode node, ulong index)
    {
        if (index <= History.Committed.Last)
        {
            return History.Committed[index].Payload;
        }

        // The history knows only what was given to a disk, and a single node writes some entries late.
        RaftLog log = node.Replica!.Core.Log;
        return log.TryGet(new LogIndex(index), out LogEntry entry)
            || History.Entries.TryGet(index, log.TermAt(new LogIndex(index))!.Value.Value, out entry) ? entry.Payload : default;
    }

    private bool IsAccepted(SimulatedNode node, Suspect early) => early.Accepted == EarlyDeliveries.All
        || (early.Accepted == EarlyDeliveries.Transient && !MessageProperties.IsPersistent(
            MessageContent.Of(PayloadAt(node, early.Delivery.Message.Entry), early.Delivery.Message).Properties));

    /// <summary>Whether the committed state has the message in its queue, and does not keep it from the consumers.</summary>
    private static bool IsDeliverable(QueueEngine committed, in Delivery delivery) =>
        committed.State.Queues.Find(delivery.Queue) is { } queue
        && queue.Messages.TryGet(delivery.Position, out StoredMessage stored)
        && (stored.Holder is 0 or Holder.Isolated or Holder.Blocked || !Holder.IsQueue(stored.Holder));

    private static bool IsOfPlainPublish(in Delivery delivery, ReadOnlyMemory<byte> payload)
    {
        Batch.TryRead(payload, out Batch batch);
        foreach (Request request in batch)
        {
            if (request.ReadOperation() is Publish publish && publish.Content.Offset == delivery.Message.Offset)
            {
                return request.Key.IsEmpty && publish is { Id.IsEmpty: true, DelayMs: 0 }
                    && delivery.Origin is null or { Deaths.Count: 0, WasDelayed: false };
            }
        }

        return false;
    }

    /// <summary>
    /// Checks that a crash at this moment would be noticed (I16). <see cref="RequireFlag"/> alone needs an orderly stop, an early
    /// delivery and a power loss within one sync, which few seeds have.
    /// </summary>
    private void RequireOpenRun(SimulatedNode node, in Delivery delivery)
    {
        if (History.Reference.Machine.LastRunOf((uint)node.Id) is not { HasEnded: false })
        {
            cluster.Findings.Report("I16", $"node {node.Id} delivers early, and has no committed open run: {delivery}");
        }
    }

    /// <summary>Checks that a message is marked if a consumer has seen it, and a crash has lost that delivery (I16).</summary>
    private void RequireFlag(in Delivery delivery)
    {
        if (!_seenEarly.Remove((delivery.Queue, delivery.Position), out (Delivery Delivery, LogPosition Entry) seen)
            || !IsLost(seen.Entry) || delivery.Message.PublishedMs != seen.Delivery.Message.PublishedMs)
        {
            return;
        }

        cluster.Findings.Checks++;
        cluster.Situations.Count(Situation.EarlyDeliveryLost);
        bool hasGroups = History.Reference.Machine.SettingsOf(delivery.Queue)?.MaxPerGroup > 0;
        if (!delivery.IsRedelivered && !hasGroups)
        {
            cluster.Findings.Report("I16", $"a crash has lost a delivery, and the next one is not marked: {delivery}");
        }
    }

    private bool IsLost(LogPosition entry) =>
        entry.Index.Value <= History.Committed.Last && History.Committed.TermAt(entry.Index.Value) != entry.Term.Value;

    /// <param name="Entry">The last applied entry when the delivery left.</param>
    private sealed record Suspect(
        Delivery Delivery, LogPosition Entry, bool HasGroups, Func<bool> IsCommitted, EarlyDeliveries Accepted);
}
