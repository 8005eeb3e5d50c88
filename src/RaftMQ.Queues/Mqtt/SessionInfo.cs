namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// What an MQTT session has besides its messages. Taking it copies only references. The lists are made at their first use, which
/// may be on another thread.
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

    /// <summary>Whether an earlier connection has ended before all retained messages were copied.</summary>
    public bool IsOwedRetained => Scans.First is not null;

    /// <summary>The subscriptions, the oldest first.</summary>
    public SessionFilter[] Filters =>
        field ??= [.. _bindings.OrderBy(binding => binding.Id).Select(binding => binding.Filter)];

    /// <summary>The packet ids of published messages with QoS 2 whose PUBREL is missing.</summary>
    public ushort[] UnreleasedIds => field ??= [.. _packetIds.IncomingIds];

    /// <summary>The packet ids of delivered messages with QoS 2 whose PUBCOMP is missing.</summary>
    public ushort[] UncompletedIds => field ??= [.. _packetIds.OutgoingIds];

    internal RetainedScans Scans { get; private init; } = RetainedScans.None;

    internal static SessionInfo Of(Queue queue) => new([.. queue.Filters.Values], queue.PacketIds) { Scans = queue.Scans };
}

/// <summary>Whether the node of a session should send a <see cref="ScanRetained"/>.</summary>
public enum ScanState
{
    /// <summary>The session is owed no retained messages.</summary>
    Finished,

    /// <summary>The client must first take the messages that it has.</summary>
    Waiting,

    Ready,
}
