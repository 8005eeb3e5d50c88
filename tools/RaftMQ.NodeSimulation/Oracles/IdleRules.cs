using RaftMQ.NodeSimulation.Roles;
using RaftMQ.NodeSimulation.Runs;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;

namespace RaftMQ.NodeSimulation.Oracles;

/// <summary>What must hold when all faults are over, and no client has sent or received anything for a while.</summary>
internal sealed class IdleRules(World world, Operator admin)
{
    /// <summary>A client that still waits must wait for space, and must know that.</summary>
    public async Task CheckAtLimitAsync()
    {
        foreach (Connection connection in world.LiveConnections.Where(each => !each.IsSilent && each.IsOpen))
        {
            bool isBlocked = connection.IsListedAsBlocked;
            string? wait = connection.Waits.FirstOrDefault();
            world.Require(wait is null || isBlocked, Rule.Blocked, "a client waits, but is not listed as blocked", wait);
            world.Require(
                connection.IsToldBlocked != !isBlocked, Rule.Blocked, "a client was told another state than is listed",
                connection);

            // Under a limit of bytes, a result that is larger than its job makes the broker fuller.
            bool mustWork = connection.OnlyWorks && world.Plan.Limited != Resource.Bytes;
            world.Require(!isBlocked || !mustWork, Rule.Deadlock, "honest workers cannot empty a full broker", connection);
        }

        await CheckQueuesAsync();
    }

    /// <summary>Without limits, nobody waits.</summary>
    public async Task CheckUnlimitedAsync()
    {
        foreach (Connection connection in world.LiveConnections)
        {
            string? wait = connection.Waits.FirstOrDefault();
            world.Require(!connection.IsSilent, Rule.Progress, "a silent client keeps its connection", connection);
            world.Require(!connection.IsClosing, Rule.Progress, "a connection does not end", connection);
            world.Require(wait is null, Rule.Progress, "a request gets no reply", wait);
            bool isBlocked = connection.IsListedAsBlocked || connection.IsToldBlocked == true;
            world.Require(!isBlocked, Rule.Blocked, "a client stays blocked without a limit", connection);
        }

        foreach (ClientConsumer consumer in world.Ledger.Consumers.Where(consumer => consumer.IsOpen))
        {
            consumer.AliveAt = world.Stamp();
            consumer.SettledUpTo = consumer.AliveAt;
            bool isOverdue = consumer.Queue.ConsumerTimeoutMs is not null
                && consumer.Unsettled.Exists(delivery => delivery.SettledAt == World.Never);
            world.Require(!isOverdue, Rule.ConsumerTimeout, "a hung consumer keeps its messages", consumer);
            if (consumer.Queue.IsTemporary && consumer.IsSubscribed)
            {
                CheckReplies(consumer);
            }
        }

        await CheckQueuesAsync();
    }

    /// <summary>After all clients have left, the nodes hold nothing for them.</summary>
    public async Task CheckNothingIsLeftAsync()
    {
        foreach (Machine machine in world.Machines)
        {
            NodeProcess process = machine.Process!;
            world.Require(
                process.Sockets.Count == 0, Rule.Leftover, "a connection does not end", process.Sockets is [var first, ..]
                    ? first.ConnectionId
                    : null);
            world.Require(process.Broker.Clients.Count == 0, Rule.Leftover, "a client stays listed", machine.Id);
            world.Require(process.Broker.Memory.IsEmpty, Rule.Leftover, "memory stays counted", process.Broker.Memory.UsedBytes);
            world.Require(process.Node.RequestsInFlight == default, Rule.Leftover, "requests stay in the window", machine.Id);
        }

        foreach (QueueInfo queue in await ListQueuesAsync())
        {
            string name = $"{queue.Name}";
            bool isKnown = world.Topology.Queues.Any(known => known.Name == name)
                || name.StartsWith("mqtt-", StringComparison.Ordinal)
                || name.StartsWith(QueueProbe.Prefix, StringComparison.Ordinal);
            world.Require(isKnown, Rule.Leftover, "a temporary queue stays", name);
            world.Require(queue.Consumers == 0, Rule.Leftover, "a consumer stays", name);
        }
    }

    private void CheckReplies(ClientConsumer caller)
    {
        // A direct reply is not stored, so a fault can lose it.
        bool mayLose = caller.Queue.IsDirect && (world.HasHadFault || world.Plan.IsMemoryScarce);
        foreach (SentMessage reply in world.Ledger.Messages.Where(each => each.Route.Queues.Contains(caller.Queue)))
        {
            bool isOwed = reply.State == PublishState.Confirmed
                || (reply.State == PublishState.Refused && reply.IsMandatory && !reply.IsAborted);
            world.Require(!isOwed || mayLose || reply.Deliveries.Count > 0, Rule.Loss, "a caller misses a reply", reply);
        }
    }

    /// <summary>
    /// A queue holds exactly what its consumers have not settled, and keeps nothing from a consumer with credit.
    /// </summary>
    private async Task CheckQueuesAsync()
    {
        foreach (QueueInfo info in await ListQueuesAsync())
        {
            if (world.Topology.Queues.FirstOrDefault(known => known.Name == $"{info.Name}") is not { } queue
                || queue.Consumers.Exists(consumer => consumer.Connection is { HasEnded: false } connection
                    && (connection.IsListedAsBlocked || connection.IsSilent || connection.IsClosing)))
            {
                continue;
            }

            List<ClientConsumer> open = queue.Consumers.FindAll(each => each.IsOpen && each.StartedAt > queue.ExistsSince);
            if (queue.IsStream)
            {
                long end = info.Offsets!.Value.Next;
                ClientConsumer? behind = open.Find(reader => reader.HasSpareCredit && reader.NextOffset < end);
                world.Require(behind is null, Rule.Progress, "a reader with credit is behind its stream", behind);
                continue;
            }

            int unsettled = open.Sum(consumer => consumer.Unsettled.Count);
            string counts = $"{queue} holds {info.Held} and has {info.Ready} ready; its consumers have {unsettled}";

            // A rollback by the node returns the deliveries that the client has forgotten.
            int known = open.Sum(consumer => consumer.Unsettled.Count(delivery => delivery.SettledAt == World.Never));
            world.Require(info.Held >= known, Rule.OneConsumer, "a consumer has a message that is not held for it", counts);
            bool isSettled = info.Held <= unsettled || queue.ExistsSince > 0;
            world.Require(isSettled, Rule.Settlement, "a settlement or a disconnect has no effect", counts);
            bool isStarved = info.Ready > 0 && open.Exists(consumer => consumer.HasSpareCredit);
            world.Require(!isStarved, Rule.Progress, "a consumer with credit gets nothing", counts);
        }
    }

    private async Task<QueueInfo[]> ListQueuesAsync()
    {
        QueueInfo[] queues = [];
        await admin.InsistAsync("lists the queues", async session =>
            queues = [.. (await session.Queues.ListAsync(virtualHost: 0)).Select(each => each.Queue)]);
        return queues;
    }
}
