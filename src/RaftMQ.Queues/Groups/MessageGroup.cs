namespace RaftMQ.Queues.Groups;

/// <summary>How a message names its group (src/RaftMQ.Queues/README.md#groups).</summary>
public static class MessageGroup
{
    /// <summary>The header with the name of the group: a text of 1 to 255 bytes.</summary>
    public const string Header = "x-group-id";

    private const int MaxSearchedBytes = 1024;

    private static readonly Utf8Text HeaderInUtf8 = Utf8Text.Of(Header);

    /// <summary>The name of the group, for a message that has a group: its header, or else its original routing key.</summary>
    public static Utf8Text NameOf(in MessageContent content) => new(HeaderOf(content)?.Value ?? content.RoutingKey);

    internal static Field? HeaderOf(in MessageContent content) =>
        MessageProperties.FindHeader(content.Properties, HeaderInUtf8.Bytes.Span);

    /// <summary>
    /// Whether a message with small properties has the header. Only the diagnosis asks, so this work is not counted, and must be
    /// small. The vectorised search saves parsing the headers of most messages.
    /// </summary>
    internal static bool IsNamedIn(in MessageContent content) => content.Properties.Length <= MaxSearchedBytes
        && content.Properties.Span.IndexOf(HeaderInUtf8.Bytes.Span) >= 0 && HeaderOf(content) is not null;

    internal static bool IsValid(in Field header) => header is { Type: 'S' or 'x', Value.Length: > 0 and <= byte.MaxValue };

    /// <summary>A hash of 63 bits. Two groups with the same hash become one group: slower, but still in order.</summary>
    internal static ulong IdOf(ReadOnlyMemory<byte> name) => KeyHash.Of(name.Span).Place >> 1;
}

/// <summary>The group of one message, in 8 bytes.</summary>
/// <param name="Bits">The id of the group, and the lowest bit for <see cref="IsActive"/>.</param>
public readonly record struct GroupMember(ulong Bits) : IPageValue
{
    /// <summary>A hash of the group's name.</summary>
    public ulong Group => Bits >> 1;

    /// <summary>Whether the message counts towards <see cref="QueueSettings.MaxPerGroup"/>.</summary>
    public bool IsActive => (Bits & 1) != 0;

    uint IPageValue.Bytes => 0;

    internal static GroupMember Of(ulong group, bool isActive) => new((group << 1) | (isActive ? 1UL : 0));
}
