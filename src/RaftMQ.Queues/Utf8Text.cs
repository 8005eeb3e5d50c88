namespace RaftMQ.Queues;

/// <summary>
/// A name, routing key or pattern of at most 255 bytes. Clients should send UTF-8, but all bytes are kept as they are.
/// </summary>
public readonly record struct Utf8Text(ReadOnlyMemory<byte> Bytes)
{
    public bool IsEmpty => Bytes.IsEmpty;

    public static Utf8Text Of(string text) => new(Encoding.UTF8.GetBytes(text));

    public bool Equals(Utf8Text other) => Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <summary>A <see cref="KeyedHash"/>, which differs between processes.</summary>
    public override int GetHashCode() => KeyedHash.Of(Bytes.Span);

    public override string ToString() => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>A copy that does not keep the memory of a whole log entry alive.</summary>
    public Utf8Text Copy() => new(Bytes.ToArray());
}
