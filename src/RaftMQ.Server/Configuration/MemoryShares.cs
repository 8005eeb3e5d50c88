using RaftMQ.Http.Connections;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Server.Configuration;

/// <summary>
/// The defaults of all memory limits. Together they fit into the memory of the machine or the container. With 2 GiB or more, the
/// limits have their full values (<c>docs/reference/limits.md</c>, "Memory").
/// </summary>
internal static class MemoryShares
{
    /// <summary>The smallest share. A single larger message always fits.</summary>
    public const long MinShareBytes = 8 * Megabyte;

    private const long Megabyte = 1024 * 1024;

    private const int HighestMaxConnections = 4_096;

    /// <summary>The memory of a connection: the header of a request, or waiting data in both directions.</summary>
    private const int MinConnectionBytes = 20 * 1024;

    /// <summary>
    /// The memory that the process may use. In a container this is the limit of the .NET heap, three quarters of the container's
    /// memory.
    /// </summary>
    public static long AvailableBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The available memory, and how large a state fits into that memory.</summary>
    public static Heap Heap { get; } = new(AvailableBytes);

    /// <summary>
    /// The share for requests of this node's clients. Requests that other nodes forward get the same amount, and so do
    /// uncommitted entries.
    /// </summary>
    public static long RequestBytes { get; } = RequestBytesOf(AvailableBytes);

    /// <summary>The waiting data of a connection, in each direction.</summary>
    public static int BufferBytes { get; } = BufferBytesOf(AvailableBytes);

    /// <summary>The limits for clients.</summary>
    public static HttpOptions Http { get; } = new()
    {
        MaxConnections = ConnectionsOf(AvailableBytes),
        MaxLargeBodyBytes = BodyBytesOf(AvailableBytes),
        MaxLists = (int)Math.Clamp(AvailableBytes / (64 * Megabyte), 2, 16),
    };

    /// <summary>The largest message of a new cluster.</summary>
    public static int MessageBytes { get; } = MessageBytesOf(AvailableBytes);

    /// <summary>The settings of a node with these shares. The caller sets its id and the members.</summary>
    public static NodeOptions Node { get; } = new()
    {
        Node = default,
        Members = [],
        MaxRequestBytes = RequestBytes,
        MaxReceivedBytes = ReceivedBytesOf(AvailableBytes),
        Replica = ReplicaOptions.Default with
        {
            Heap = Heap,
            MemoryBudgetBytes = Heap.DefaultBudgetBytes,
            Limits = new EngineLimits { MaxMessageBytes = MessageBytes },
            Raft = ReplicaOptions.Default.Raft with { MaxUncommittedBytes = RequestBytes },
        },
    };

    /// <summary>What AMQP connections keep in memory, in both directions.</summary>
    public static long AmqpBytes { get; } = AmqpBytesOf(AvailableBytes);

    /// <summary>As many AMQP channels as fill a sixteenth of the memory with 4 KiB each, from 4,096 to 65,536.</summary>
    public static int Channels { get; } = (int)Math.Clamp(AvailableBytes / 16 / (4 * 1024), 4_096, 65_536);

    /// <summary>Messages that wait to be sent to other nodes.</summary>
    public static long QueuedBytes { get; } = RequestBytesOf(AvailableBytes);

    /// <summary>
    /// As many connections as fill an eighth of the memory with <see cref="MinConnectionBytes"/> each, but at most 4,096.
    /// </summary>
    public static int ConnectionsOf(long available) =>
        (int)Math.Clamp(available / 8 / MinConnectionBytes, 64, HighestMaxConnections);

    /// <summary>The buffers of 4,096 connections, in both directions, fill an eighth of the memory.</summary>
    public static int BufferBytesOf(long available) =>
        (int)Math.Clamp(available / 8 / HighestMaxConnections / 2, MinConnectionBytes / 2, HttpLimits.MaxBufferBytes);

    /// <summary>A thirty-second of the memory, with an upper bound.</summary>
    public static long RequestBytesOf(long available) => Math.Clamp(available / 32, MinShareBytes, 64 * Megabyte);

    /// <summary>
    /// A leader may need ten times the size of a message, for its client, the log and the other nodes. Each protocol may have
    /// several messages in flight. So the share is a 64th of the memory, but at most the maximum size of a message.
    /// </summary>
    public static int MessageBytesOf(long available) =>
        (int)Math.Clamp(available / 64, Megabyte, MessageContent.MaxBodyBytes);

    /// <summary>A sixteenth of the memory, with an upper bound.</summary>
    public static long BodyBytesOf(long available) => Math.Clamp(available / 16, MinShareBytes, 128 * Megabyte);

    /// <summary>
    /// An eighth of the memory, so that eight of the largest messages fit. AMQP cannot refuse a single message that does not fit:
    /// the connection is closed.
    /// </summary>
    public static long AmqpBytesOf(long available) => Math.Clamp(available / 8, MinShareBytes, 512 * Megabyte);

    /// <summary>
    /// A sixteenth of the memory. If this share is used up, requests to receive messages are refused. So the share has no upper
    /// bound.
    /// </summary>
    public static long ReceivedBytesOf(long available) => Math.Max(available / 16, MinShareBytes);
}
