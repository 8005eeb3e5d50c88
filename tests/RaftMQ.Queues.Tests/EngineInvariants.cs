using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Statistics;
using RaftMQ.Queues.Trash;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Simulation.Invariants;

namespace RaftMQ.Queues.Tests;

/// <summary>
/// The invariants of the engine, checked after each entry. They are listed in its RULES.md. Q7, a part of Q8, and Q14 to Q17 are
/// in <see cref="RequestInvariants"/>.
/// </summary>
internal sealed class EngineInvariants
{
    private readonly Promises _promises = new();

    /// <summary>The delivery count of each message after the previous entry.</summary>
    private Dictionary<(uint Queue, ulong Position), int> _deliveryCounts = [];

    /// <summary>The snapshot after the previous entry.</summary>
    private byte[][]? _before;
    private ClusterFeatures _featuresBefore;
    private SnapshotScalars? _recordBefore;
    private (uint, FenceSet)[] _fencesBefore = [];
    private NodeRunInfo[] _runsBefore = [];
    private long _publishedBefore;
    private long _deletedBefore;
    private long _memoryBefore;

    public void BeforeEntry(QueueEngine engine)
    {
        // A new cluster version changes the state between two entries.
        _before = _before is null || engine.Features != _featuresBefore ? Encode(engine) : _before;
        _recordBefore = SnapshotScalars.Of(engine.State);
        _fencesBefore = [.. engine.VirtualHosts().Select(FencesOf)];
        _runsBefore = [.. engine.State.Runs.InOrder];
        _publishedBefore = Published(engine);
        _deletedBefore = DeletedOneByOne(engine);
        _memoryBefore = engine.MemoryBytes;
        _promises.BeforeEntry(engine);
    }

    /// <returns>A restored copy of the engine.</returns>
    public QueueEngine AfterEntry(QueueEngine engine, ReadOnlyMemory<byte> payload, EngineResults results, QueueEngine twin)
    {
        ulong hash = engine.ComputeStateHash();
        engine.StateHash.ShouldBe(hash, "Q4: the hash kept is the hash of the state");
        twin.StateHash.ShouldBe(hash, "Q4: the same entries lead to the same state");
        CheckTotals(engine);
        CheckPromises(engine, payload, results);
        foreach (Queue queue in engine.State.Queues.InOrder)
        {
            CheckQueue(queue, engine.State);
        }

        CheckPools(engine.State);
        CheckWaitingLists(engine.State);
        CheckSessions(engine.State);
        CheckSharedAndRetained(engine.State);
        CheckDeliveryCounts(engine, results);
        CheckDeliveries(engine, results);
        CheckBudget(engine, payload, results);
        CheckRuns(engine, results);

        byte[][] chunks = Encode(engine);
        CheckUnchanged(engine, results, chunks);
        (_before, _featuresBefore) = (chunks, engine.Features);
        var check = new SnapshotCheck(hash, engine.Features);
        Array.ForEach(chunks, chunk => check.Add(chunk));
        check.Complete();
        QueueEngine restored =
            QueueEngine.Restore(chunks.Select(chunk => new ReadOnlyMemory<byte>(chunk)), hash, engine.Features);
        if (!DerivedState.Of(restored.State).SequenceEqual(DerivedState.Of(engine.State)))
        {
            DerivedState.Of(restored.State).ShouldBe(DerivedState.Of(engine.State), "Q3: a restored copy derives the same state");
        }

        return restored;
    }

    private static byte[][] Encode(QueueEngine engine)
    {
        using EngineSnapshot snapshot = engine.Capture();
        byte[][] chunks = [.. snapshot.Encode(chunkBytes: 1).Select(chunk => chunk.ToArray())];
        chunks.Sum(chunk => chunk.Length).ShouldBeLessThanOrEqualTo((int)engine.MaxSnapshotBytes);
        return chunks;
    }

    private static void CheckTotals(QueueEngine engine)
    {
        Message[] messages = [.. engine.State.Queues.InOrder.Concat(engine.State.Queues.PendingCleanup)
            .SelectMany(queue => queue.Messages.InOrder(), (_, stored) => stored.Message)];
        Message[] bodies = [.. messages.DistinctBy(message => (message.Entry, message.Offset))];

        // Packing takes the flag from the last copy of a body. Only a copy from the trash can then count that body again.
        Message[] counted = engine.Limits.BlockPositions == EngineLimits.Default.BlockPositions ? bodies
            : [.. messages.Where(each => each.IsShared).DistinctBy(each => (each.Entry, each.Offset)),
                .. messages.Where(each => !each.IsShared)];
        long bytes = counted.Sum(message => message.Length);
        (engine.Used(Resource.Messages), engine.MessageBytes).ShouldBe((messages.Length, bytes), "Q2: totals are the sums");
        TrashEntry[] kept = [.. engine.State.Trash.InOrder.Where(entry => entry.Queue is not null)];
        Message[] trashed = [.. kept.SelectMany(entry => entry.Queue!.Messages.InOrder(), (_, stored) => stored.Message)];
        (engine.TrashUse.Entries, engine.TrashUse.Messages, engine.TrashUse.Bytes)
            .ShouldBe((kept.Length, trashed.Length, trashed.Sum(message => message.Length)), "Q23: the trash counts its own");
        (kept.Length > 0 || engine.TrashUse == default).ShouldBeTrue("Q23: an empty trash uses nothing");
        (engine.Used(Resource.IdempotencyKeys), engine.Used(Resource.DeduplicationIds))
            .ShouldBe((engine.State.Memory.RequestKeys.Items, engine.State.Memory.MessageIds.Items), "Q2: each key counts once");
    }

    /// <summary>
    /// Cluster version 4 has broken the promises (<c>TightHistoryTests</c>), so it gets a weaker check: a queue with blocks has
    /// paid for some unpacked messages in advance, and these count a second time. Above the limit only a few consumers, keys and
    /// virtual hosts are added. An entry may raise the limit for a while.
    /// </summary>
    private void CheckPromises(QueueEngine engine, ReadOnlyMemory<byte> payload, EngineResults results)
    {
        BrokenPromise? broken = _promises.AfterEntry(engine, payload, results);
        if (engine.Features.SparesRoom)
        {
            broken.ShouldBeNull("Q13: the promises hold");
            return;
        }

        long limit = Math.Max(engine.Limits.MaxMemoryBytes, _recordBefore!.Limits.MaxMemoryBytes);
        long prepaid = engine.State.Queues.InOrder.Count(queue => queue.Messages.Packed > 0)
            * (engine.Limits.BlockPositions + 1L) * Footprint.Unpacked;
        (engine.MemoryBytes - prepaid).ShouldBeLessThanOrEqualTo(
            Math.Max(limit, _memoryBefore) + Footprint.VirtualHost, "Q13: the state does not grow beyond its limit");
    }

    private static void CheckQueue(Queue queue, EngineState state)
    {
        StoredMessage[] messages = [.. queue.Messages.InOrder()];
        messages
            .Select(message => message.Position)
            .Distinct()
            .Count()
            .ShouldBe(messages.Length, "Q1: a message is in one place");
        messages
            .All(message => Position.SequenceOf(message.Position) < queue.NextSequence)
            .ShouldBeTrue("Q1: sequence numbers are below the next one");

        (queue.IsDelayQueue && (queue.Messages.Ready + queue.Messages.Held + queue.Consumers.Count > 0
            || (messages.Length == 0 && state.Topology.Find(queue.Host.Id, new(queue.Name.Utf8))?.Settings.IsDelayed != true)))
            .ShouldBeFalse("Q18: a delay queue delivers nothing, and has a delayed exchange or a message");
        QueueCounters counters = queue.Counters;
        (counters.Departed + messages.Length).ShouldBe(counters.Published, "Q2: no message appears or disappears uncounted");
        queue.Messages.ComputeHash().ShouldBe(queue.Messages.Hash, "Q4: the hash kept is the hash of the messages");

        foreach (
            IGrouping<ulong, StoredMessage> held in messages
                .Where(message => !Holder.IsQueue(message.Holder) && !Holder.IsReceive(message.Holder))
                .GroupBy(message => message.Holder))
        {
            Consumer consumer = state.Consumers.Find(held.Key).ShouldNotBeNull("Q5: a consumer that holds a message exists");
            consumer.Queue.ShouldBe(queue.Id);
            consumer.Held.ShouldBe(held.Count());
            held.Any(message => message.Message.IsAlone).ShouldBe(consumer.HoldsAlone);
            (consumer.HoldsAlone && consumer.Held > 1).ShouldBeFalse(
                "Q6: a message that was handed out alone is the only one of its consumer");
        }

        // The messages behind the owed retained messages of a session must wait.
        ulong firstOwed = queue.Scans.First?.NextSequence ?? ulong.MaxValue;
        bool hasReady = queue.Messages.Ready > 0 && !queue.AwaitsMemory && (queue.Scans.First is null
            || messages.Any(message => message.Holder == 0 && Position.SequenceOf(message.Position) < firstOwed));
        (!queue.IsPaused && !queue.Settings.SingleActiveConsumer && hasReady && !queue.HasWork
            && queue.Consumers.Ids().Select(state.Consumers.Find)
                .Any(each => each!.IsFree && (each.Held == 0 || !queue.YieldsMemory)))
            .ShouldBeFalse("Q9: no ready message waits beside a free consumer");
        queue.Indexed.NeedsPacking.ShouldBe(queue.Messages.NeedsPacking, "Q9: a queue that needs packing is known");
        queue.Indexed.HasWork.ShouldBe(queue.HasWork, "Q9: a queue with work is known");
        state.Queues.AwaitingFirstMessage(queue.Host.Id).Contains(queue)
            .ShouldBe(queue.AwaitsFirstMessage, "the diagnosis finds each consumer that has never got a message");
        long due = messages
            .Where(message => message.Holder != 0)
            .Select(message => message.UntilMs)
            .DefaultIfEmpty(long.MaxValue)
            .Min();
        queue.Indexed.DueMs.ShouldBeLessThanOrEqualTo(due, "Q10: the engine wakes up for the first deadline");
    }

    private static void CheckPools(EngineState state)
    {
        foreach (PrefetchPool pool in state.Pools.Unordered)
        {
            Consumer[] consumers = [.. state.Consumers.InOrder().Where(consumer => consumer.Pool == pool)];
            consumers.ShouldNotBeEmpty("Q19: a pool has a consumer");
            pool.Held.ShouldBe(consumers.Sum(consumer => consumer.HeldInPool), "Q19: a pool counts what its consumers hold");
            (!pool.IsFull && consumers.Any(consumer => consumer.IsWaiting))
                .ShouldBe(consumers.Any(consumer => consumer.IsCalled && state.Queues.Find(consumer.Queue)!.Indexed.HasWork),
                    "Q19: a pool with space calls a waiting consumer");
        }
    }

    private static void CheckWaitingLists(EngineState state)
    {
        foreach (((ulong id, ulong position), _) in state.Memory.WaitingLists.Capture().Items())
        {
            Queue source = (state.Queues.Find((uint)id) ?? state.Queues.FindPendingCleanup((uint)id)).ShouldNotBeNull();
            source.Messages.TryGet(position, out StoredMessage stored);
            stored.Holder.ShouldBe(Holder.Retried, "Q20: a message on a waiting list is retried");
        }
    }

    private static void CheckSessions(EngineState state)
    {
        Queue[] sessions = [.. state.Queues.InOrder.Where(queue => queue.Role == QueueRole.Session)];
        sessions.Any(queue => queue is { Owner: 0 } and ({ Consumers.Subscribed: > 0 } or { Settings.ExpiresUnusedMs: 0 }))
            .ShouldBeFalse("Q21: a session without an owner has no subscribed consumer, and has an expiry");
        state.Queues.InOrder.Where(queue => queue.IsDelayQueue)
            .SelectMany(queue => queue.Messages.InOrder()
                .Where(stored => stored is { Holder: Holder.Delayed, UntilMs: long.MaxValue })
                .Select(stored => new MessageHandle(queue.Id, stored.Position)))
            .Except(sessions.Where(queue => queue.Owner != 0).Select(queue => queue.Claim!.Will))
            .ShouldBeEmpty("Q21: a will without a deadline belongs to a session with an owner");
    }

    private static void CheckSharedAndRetained(EngineState state)
    {
        // The dead bindings of a deleted session count until they are removed.
        QueueName[] withMembers = [.. state.Queues.InOrder.Concat(state.Queues.PendingCleanup).SelectMany(queue => queue.Filters
            .Select(each => new SessionFilter(each.Key, 0)).Where(filter => filter.IsShared)
            .Select(filter => filter.SharedQueue(queue.Host.Id))).Distinct()];
        state.Queues.InOrder.Where(queue => queue is { Role: QueueRole.SharedSubscription, Host.Info.IsDeleted: false })
            .Select(queue => queue.Name).ToHashSet()
            .SetEquals(withMembers.Where(name => state.VirtualHosts.Exists(name.VirtualHost)))
            .ShouldBeTrue("Q22: a shared subscription has its queue exactly while it has a member");
        foreach (Queue queue in state.Queues.InOrder.Where(queue => queue.Role == QueueRole.Retained))
        {
            int topics = queue.Messages.InOrder()
                .DistinctBy(stored => queue.Messages.OriginOf(stored.Position, stored.Message)!.RoutingKey).Count();
            (queue.Messages.Ready == topics && queue.Messages.Count == topics)
                .ShouldBeTrue("Q22: the retained messages are ready, and have different topics");
        }
    }

    private void CheckDeliveryCounts(QueueEngine engine, EngineResults results)
    {
        if (!results.Requests.Any(result => result.IsDuplicate))
        {
            foreach (Delivery delivery in results.Deliveries)
            {
                int deliveryCount = _deliveryCounts.GetValueOrDefault((delivery.Queue, delivery.Position));
                delivery.Message.DeliveryCount.ShouldBe(deliveryCount + 1, "Q8: each delivery has the next number");
                _deliveryCounts[(delivery.Queue, delivery.Position)] = deliveryCount + 1;
            }
        }

        // A queue of the trash has the id of its source, and a message keeps its count when it returns there.
        var now = new Dictionary<(uint, ulong), int>();
        IEnumerable<Queue> trashed = engine.State.Trash.InOrder.Select(each => each.Queue).OfType<Queue>();
        foreach (Queue queue in engine.State.Queues.InOrder.Concat(trashed))
        {
            foreach (StoredMessage stored in queue.Messages.InOrder())
            {
                int deliveryCount = _deliveryCounts.GetValueOrDefault((queue.Id, stored.Position));
                stored.Message.DeliveryCount.ShouldBeGreaterThanOrEqualTo(deliveryCount, "Q8: delivery numbers never fall");
                now.Add((queue.Id, stored.Position), stored.Message.DeliveryCount);
            }
        }

        _deliveryCounts = now;
    }

    private static void CheckDeliveries(QueueEngine engine, EngineResults results)
    {
        // With several requests, a later request may have changed the prefetch.
        if (results.Requests.Count == 1)
        {
            foreach (Delivery delivery in results.Deliveries)
            {
                Consumer? consumer = engine.State.Consumers.Find(delivery.Holder);
                (consumer is null || consumer.IsCancelled || consumer.IsMetered || consumer.Held <= consumer.Prefetch)
                    .ShouldBeTrue(
                    "Q5: no consumer gets more than its credit");
                (consumer is { IsCancelled: false, Pool: { Limit: > 0 } pool } && pool.Held > pool.Limit)
                    .ShouldBeFalse("Q5: no pool gets more than its limit");
            }
        }
    }

    private void CheckBudget(QueueEngine engine, ReadOnlyMemory<byte> payload, EngineResults results)
    {
        Batch.TryRead(payload, out Batch batch).ShouldBeTrue();
        EngineLimits limits = engine.Limits;
        long max = limits.WorkPerMessage * (Published(engine) - _publishedBefore);
        max += limits.WorkPerMessage * Math.Max(0, DeletedOneByOne(engine) - _deletedBefore);
        foreach (Request request in batch)
        {
            max += request.ReadOperation() switch
            {
                EndSession or EndRun or OpenRun => limits.WorkPerAdvance,
                ClaimQueue => Math.Max(limits.WorkPerAdvance, limits.WorkPerRequest),
                SettlePackets settle => limits.WorkPerRequest + (limits.WorkPerMessage * settle.Received.Count),
                AdvanceTime => limits.WorkPerAdvance + limits.WorkPerRequest,
                Settle settle => limits.WorkPerRequest + (limits.WorkPerMessage * settle.Receipts.Count),
                Transaction transaction => limits.WorkPerRequest
                    + (limits.WorkPerMessage * transaction.Settles.Sum(settle => settle.Receipts.Count)),
                Receive receive => (2 * limits.WorkPerRequest) + receive.MaxMessages,
                SetPrefetch { Mode: PrefetchMode.Drain } => Math.Max(1, limits.WorkPerRequest) + limits.WorkPerRequest,
                ChangeLimits => int.MaxValue,
                _ => limits.WorkPerRequest,
            };
        }

        ((long)results.Deliveries.Count).ShouldBeLessThanOrEqualTo(max, "Q10: no request exceeds its budget");
    }

    private static long Published(QueueEngine engine) =>
        engine.CountsOfDeleted.Counters.Published + engine.State.Queues.InOrder.Sum(queue => queue.Counters.Published);

    /// <summary>Each message that a key removes raises the budget.</summary>
    private static long DeletedOneByOne(QueueEngine engine) =>
        engine.State.Queues.InOrder.Sum(queue => queue.Counters[Departure.Deleted]);

    private static (uint, FenceSet) FencesOf(VirtualHostInfo host) => (host.Epoch, host.BrokenFences);

    private void CheckUnchanged(QueueEngine engine, EngineResults results, byte[][] chunks)
    {
        bool hasNewEpoch = results.Requests.Any(result => result is { LacksSpace: true, NextEpoch: not 0 })
            || (results.Requests.Any(result => result.IsInvalidMessage)
                && !engine.VirtualHosts().Select(FencesOf).SequenceEqual(_fencesBefore));
        if (results.IsSkipped || (!hasNewEpoch && results.Requests.All(result => result.Refusal != Refusal.None)))
        {
            SnapshotScalars record = SnapshotScalars.Of(engine.State);
            record.ShouldBe(_recordBefore! with { LastIndex = record.LastIndex, NowMs = record.NowMs, LogHash = record.LogHash });

            // The records of the engine and of the runs come first. A run counts a batch also if all its requests are refused.
            int skip = 1 + (results.IsSkipped ? 0 : _runsBefore.Length);
            chunks.Length.ShouldBe(_before!.Length, "Q11: what is refused or skipped adds and removes nothing");
            chunks.Zip(_before).Skip(skip).All(pair => pair.First.SequenceEqual(pair.Second))
                .ShouldBeTrue("Q11: what is refused or skipped changes nothing");
        }
    }

    private void CheckRuns(QueueEngine engine, EngineResults results)
    {
        foreach (NodeRunInfo before in _runsBefore)
        {
            NodeRunInfo now = engine.LastRunOf(before.Node).ShouldNotBeNull();
            if (now.Id == before.Id)
            {
                (now.LastBatch - before.LastBatch).ShouldBeLessThanOrEqualTo(
                    results.IsSkipped ? 0UL : results.IsCut ? 1UL + Batch.MaxInFlight : 1UL,
                    "Q12: batches are counted one by one");
                (before.HasEnded && !now.HasEnded).ShouldBeFalse("Q12: a run does not begin again");
            }
        }
    }
}
