namespace RaftMQ.Queues.Views;

/// <summary>What an MQTT session has besides its messages.</summary>
/// <param name="Filters">The subscriptions, the oldest first.</param>
/// <param name="UnreleasedIds">The packet ids of published messages with QoS 2 whose PUBREL is missing.</param>
/// <param name="UncompletedIds">The packet ids of delivered messages with QoS 2 whose PUBCOMP is missing.</param>
public sealed record SessionInfo(SessionFilter[] Filters, ushort[] UnreleasedIds, ushort[] UncompletedIds)
{
    public static SessionInfo Empty { get; } = new([], [], []);

    internal static SessionInfo Of(Queue queue) => new(
        [.. queue.Filters.Values.OrderBy(binding => binding.Id).Select(binding => SessionFilter.Of(binding.Arguments))],
        [.. queue.PacketIds.IncomingIds],
        [.. queue.PacketIds.OutgoingIds]);
}
