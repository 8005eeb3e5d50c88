namespace RaftMQ.Queues.Views;

/// <summary>
/// What an MQTT session has besides its messages. Taking it copies only references. The lists are made at their first use, which
/// may be on another thread: for 20,000 subscriptions, that takes 20 ms.
/// </summary>
public sealed class SessionInfo
{
    private readonly Binding[] _bindings;
    private readonly OpenPacketIds _packetIds;

    private SessionInfo(Binding[] bindings, OpenPacketIds packetIds)
    {
        _bindings = bindings;
        _packetIds = packetIds;
    }

    public static SessionInfo Empty { get; } = new([], OpenPacketIds.None);

    /// <summary>The subscriptions, the oldest first.</summary>
    public SessionFilter[] Filters =>
        field ??= [.. _bindings.OrderBy(binding => binding.Id).Select(binding => SessionFilter.Of(binding.Arguments))];

    /// <summary>The packet ids of published messages with QoS 2 whose PUBREL is missing.</summary>
    public ushort[] UnreleasedIds => field ??= [.. _packetIds.IncomingIds];

    /// <summary>The packet ids of delivered messages with QoS 2 whose PUBCOMP is missing.</summary>
    public ushort[] UncompletedIds => field ??= [.. _packetIds.OutgoingIds];

    internal static SessionInfo Of(Queue queue) => new([.. queue.Filters.Values], queue.PacketIds);
}
