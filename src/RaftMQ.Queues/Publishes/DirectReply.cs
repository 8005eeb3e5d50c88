namespace RaftMQ.Queues.Publishes;

/// <summary>
/// A message for one client that waits for a reply (RabbitMQ's direct reply-to). The message goes to the client's node at once,
/// and is not stored.
/// </summary>
/// <param name="Node">The node that the client is connected to.</param>
/// <param name="Name">The name that the node gave the client.</param>
public readonly record struct DirectReply(uint Node, Utf8Text Name, MessageContent Content)
{
    /// <summary>The prefix of a reply's routing key. The node id, a dot and the name follow.</summary>
    public const string Prefix = "amq.rabbitmq.reply-to.";

    /// <summary>Whether the reply is in no transaction, and has neither a key nor a deduplication id.</summary>
    public bool IsOfPlainPublish { get; init; }

    public static string KeyOf(uint node, string name) => $"{Prefix}{node}.{name}";

    public static bool HasPrefix(ReadOnlySpan<byte> routingKey) => routingKey.StartsWith("amq.rabbitmq.reply-to."u8);

    /// <summary>Parses the routing key of a message that was published to the default exchange.</summary>
    /// <returns>False if the key addresses no client.</returns>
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
