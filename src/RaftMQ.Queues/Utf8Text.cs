namespace RaftMQ.Queues;

/// <summary>
/// A name, routing key or pattern of at most 255 bytes. Clients should send UTF-8, but all bytes are kept as they are.
/// </summary>
public readonly record struct Utf8Text(ReadOnlyMemory<byte> Bytes)
{
    /// <summary>Whether there is no text.</summary>
    public bool IsEmpty => Bytes.IsEmpty;

    /// <summary>Encodes a string as UTF-8.</summary>
    public static Utf8Text Of(string text) => new(Encoding.UTF8.GetBytes(text));

    /// <summary>Texts are equal if their bytes are.</summary>
    public bool Equals(Utf8Text other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <summary>A <see cref="KeyedHash"/>, which differs between processes.</summary>
    public override int GetHashCode() => KeyedHash.Of(Bytes.Span);

    /// <summary>The decoded text, for logs and responses.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>A copy that does not keep the memory of a whole log entry alive.</summary>
    internal Utf8Text Copy() => new(Bytes.ToArray());
}
