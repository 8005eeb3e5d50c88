namespace RaftMQ.Queues;

/// <summary>The name of a queue together with its virtual host.</summary>
/// <param name="Utf8">The name in UTF-8; see <see cref="IsValid"/>.</param>
/// <param name="VirtualHost">The id of the virtual host; 0 for the default virtual host.</param>
public readonly record struct QueueName(ReadOnlyMemory<byte> Utf8, uint VirtualHost = 0)
{
    /// <summary>The maximum size of a name, in bytes.</summary>
    public const int MaxBytes = 255;

    /// <summary>
    /// Whether this is the name of a <em>delay queue</em>: the hidden queue with the messages that wait in the delayed exchange
    /// of the same name (src/RaftMQ.Queues/README.md#delayed-exchanges). Such a name also stands for the exchange itself. Only
    /// <see cref="ChangeMessage"/> and <see cref="MuteWarnings"/> encode this flag.
    /// </summary>
    public bool IsOfExchange { get; init; }

    /// <summary>Whether the name has 1 to 255 bytes of valid UTF-8 without control characters.</summary>
    public bool IsValid
    {
        get
        {
            ReadOnlySpan<byte> rest = Utf8.Span;
            if (rest.Length is 0 or > MaxBytes)
            {
                return false;
            }

            while (!rest.IsEmpty)
            {
                if (Rune.DecodeFromUtf8(rest, out Rune rune, out int length) != OperationStatus.Done || Rune.IsControl(rune))
                {
                    return false;
                }

                rest = rest[length..];
            }

            return true;
        }
    }

    public static QueueName Of(string name, uint virtualHost = 0) => new(Encoding.UTF8.GetBytes(name), virtualHost);

    /// <summary>The name of the delay queue of an exchange.</summary>
    public static QueueName OfExchange(uint virtualHost, Utf8Text exchange) =>
        new(exchange.Bytes, virtualHost) { IsOfExchange = true };

    /// <summary>
    /// Whether a broker or a library has probably made up a name, as for a reply queue: <c>amq.gen-…</c>, <c>spring.gen-…</c>, or
    /// a name with a UUID, whose last part has twelve hexadecimal digits.
    /// </summary>
    public static bool LooksGenerated(ReadOnlySpan<byte> name)
    {
        int digits = 0;
        for (int i = 0; i < name.Length && digits < 12; i++)
        {
            digits = char.IsAsciiHexDigit((char)name[i]) ? digits + 1 : 0;
        }

        return digits == 12 || name.StartsWith("amq."u8) || name.IndexOf(".gen-"u8) >= 0;
    }

    public bool Equals(QueueName other) =>
        VirtualHost == other.VirtualHost && IsOfExchange == other.IsOfExchange && Utf8.Span.SequenceEqual(other.Utf8.Span);

    /// <summary>A <see cref="KeyedHash"/>, which differs between processes.</summary>
    public override int GetHashCode() => KeyedHash.Of(Utf8.Span) + (int)VirtualHost;

    public override string ToString() => Encoding.UTF8.GetString(Utf8.Span);
}
