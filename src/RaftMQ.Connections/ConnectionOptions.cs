namespace RaftMQ.Connections;

/// <summary>The limits that the connections of each protocol have.</summary>
public record ConnectionOptions
{
    public int MaxConnections { get; init; } = 4_096;

    /// <summary>Returns how many connections the open files allow at the moment, beside those of HTTP.</summary>
    public Func<int> Room { get; init; } = () => int.MaxValue;

    /// <summary>The maximum number of connections that have not logged in yet.</summary>
    public int MaxHandshakes { get; init; } = 1_024;

    /// <summary>
    /// The <see cref="MemoryUse.Fixed">fixed cost</see> of a connection, and the size of one write to the socket.
    /// </summary>
    public int ConnectionBytes { get; init; } = 64 * 1024;

    /// <summary>How long a client may take to open the connection. Time in which it waits for the node does not count.</summary>
    public int HandshakeMs { get; init; } = 10_000;

    /// <summary>How long a client may take to disconnect after either side has announced the end.</summary>
    public int LeaveMs { get; init; } = 3_000;

    /// <summary>
    /// How long a node that sends its clients away waits for the results of their publishes. A stopping node asks its clients to
    /// leave within 500 ms, and closes the sockets after 1 s.
    /// </summary>
    public int LastConfirmsMs { get; init; } = 400;
}
