namespace RaftMQ.Queues.Keys;

/// <summary>
/// The key by which a later publish replaces or cancels a waiting message (src/RaftMQ.Queues/README.md#message-keys). The default
/// value is no key.
/// </summary>
/// <param name="Name">1 to 255 bytes. The key of a retained message is its topic.</param>
/// <param name="User">The publisher, as a tag from <see cref="Users.User.TagOf"/>. Equal names of two users are different keys.
/// 0 for a retained message, which any publisher of its topic replaces.</param>
public readonly record struct MessageKey(Utf8Text Name, ulong User)
{
    /// <summary>The header of a message that replaces the waiting messages with the same key.</summary>
    public const string ReplaceHeader = "x-replace-key";

    /// <summary>The header of a message that is not stored, and only removes the waiting messages with this key.</summary>
    public const string CancelHeader = "x-cancel-key";

    public bool IsEmpty => Name.IsEmpty;

    internal void Write(PayloadWriter writer)
    {
        writer.Text(Name);
        if (!IsEmpty)
        {
            writer.UInt64(User);
        }
    }

    internal static MessageKey Read(ref PayloadReader reader) =>
        reader.Text() is { IsEmpty: false } name ? new MessageKey(name, reader.UInt64()) : default;
}
