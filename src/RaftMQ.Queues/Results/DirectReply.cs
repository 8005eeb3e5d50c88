using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Results;

/// <summary>
/// A message for one client that waits for a reply (RabbitMQ's direct reply-to). It goes to the
/// node of the client at once, and is not stored.
/// </summary>
/// <param name="Node">The node that the client is connected to.</param>
/// <param name="Name">The name that the node gave the client.</param>
/// <param name="Content">The message. It belongs to the log entry.</param>
public readonly record struct DirectReply(uint Node, Utf8Text Name, MessageContent Content)
{
    /// <summary>The beginning of the routing keys. The node and the name follow, with a dot
    /// between.</summary>
    public const string Prefix = "amq.rabbitmq.reply-to.";

    /// <summary>The routing key that leads to a client.</summary>
    public static string KeyOf(uint node, string name) => $"{Prefix}{node}.{name}";

    /// <summary>Whether a routing key begins with <see cref="Prefix"/>.</summary>
    public static bool HasPrefix(ReadOnlySpan<byte> routingKey) => routingKey.StartsWith("amq.rabbitmq.reply-to."u8);

    /// <summary>Reads a routing key of the default exchange.</summary>
    /// <param name="content">The message that was published.</param>
    /// <param name="reply">Where it goes.</param>
    /// <returns>False if the key leads to no client.</returns>
    internal static bool TryRead(in MessageContent content, out DirectReply reply)
    {
        ReadOnlyMemory<byte> rest = content.RoutingKey;
        reply = default;
        if (!HasPrefix(rest.Span))
        {
            return false;
        }

        rest = rest[Prefix.Length..];
        int dot = rest.Span.IndexOf((byte)'.');
        if (dot < 0 || !uint.TryParse(rest.Span[..dot], out uint node))
        {
            return false;
        }

        reply = new DirectReply(node, new Utf8Text(rest[(dot + 1)..]), content);
        return true;
    }
}
