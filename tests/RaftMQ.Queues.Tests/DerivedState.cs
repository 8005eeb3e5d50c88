using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests;

/// <summary>Lists all state that is not in a snapshot, as values that can be compared.</summary>
internal static class DerivedState
{
    public static IEnumerable<object> Of(EngineState state)
    {
        foreach (Queue queue in state.Queues.InOrder)
        {
            (QueueMessages messages, QueueConsumers consumers) = (queue.Messages, queue.Consumers);
            yield return new { queue.Id, queue.Indexed, messages.Bytes, queue.NextWaiter };
            yield return string.Join(',', messages.Keys?.InRange(default, new(new(new byte[] { 255 }), ulong.MaxValue)) ?? []);
            yield return string.Join(',', queue.Filters.OrderBy(each => each.Value.Id).Select(each => (each.Key, each.Value.Id)));
            yield return state.Queues.FirstOwnedFrom(queue.Owner)?.Id ?? 0;
            yield return new { messages.Ready, messages.Held, messages.Delayed, messages.Isolated, messages.Parked };
            yield return new { messages.Packed, messages.BodyBytes, messages.Shared, messages.MemoryBytes };
            yield return new
            {
                messages.Blocked,
                Blocking = string.Join(',', messages.In(MessageState.Blocking).Select(stored => stored.Position)),
            };
            yield return new
            {
                Consumers = string.Join(',', consumers.Ids()),
                Next = consumers.Next(queue, idle: false),
                Idle = consumers.Next(queue, idle: true),
                consumers.FirstEnded,
                consumers.FirstCalled,
            };
        }

        foreach (Exchange exchange in state.Topology.Exchanges)
        {
            yield return new { exchange.Id, exchange.Policy, exchange.Outgoing.Count };
        }

        foreach (Consumer consumer in state.Consumers.InOrder())
        {
            yield return new { consumer.Id, consumer.Held, consumer.HoldsAlone, consumer.States };
            yield return new { consumer.Pool?.Consumers, consumer.Pool?.Held, Called = consumer.Pool?.Called?.Id };
        }

        yield return new { state.Trash.Use, state.Trash.SnapshotBytes, Oldest = state.Trash.Oldest?.Id };
        yield return new { Queue = state.Queues.FirstToPack?.Id, Entry = state.Trash.FirstToPack?.Id };
        state.Trash.UpdateEvictionOrder();
        foreach (HostTrash host in state.Trash.Hosts)
        {
            yield return string.Join(',', Enum.GetValues<TrashResource>()
                .Select(each => (host.Order.First(each), host.Order.OfRoutine(each), host.Order.OfOthers(each))));
            yield return new { host.Use, Kept = string.Join(',', host.Kept), Notices = string.Join(',', host.Notices) };
        }

        yield return new { Keys = state.Memory.RequestKeys.Items, Ids = state.Memory.MessageIds.Items };
        yield return new { state.Queues.NextDueMs, PendingCleanup = state.Queues.PendingCleanup.Count };
        yield return new
        {
            state.VirtualHosts.SnapshotBytes,
            OfHosts = string.Join(',', state.VirtualHosts.States.Select(host => (host.SnapshotBytes, host.InDelayQueues))),
        };
        foreach (Resource resource in ResourceRow.OfEngine.Select(row => row.Resource))
        {
            IEnumerable<long> ofHosts =
                state.VirtualHosts.All.Select(host => state.VirtualHosts.Find(host.Id)!.Used(resource));
            yield return new { resource, Used = state.VirtualHosts.Used(resource), OfHosts = string.Join(',', ofHosts) };
        }
    }
}
