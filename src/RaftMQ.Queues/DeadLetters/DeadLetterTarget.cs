namespace RaftMQ.Queues.DeadLetters;

/// <summary>Where a queue sends its dead letters.</summary>
/// <param name="Exchange">The exchange that gets the dead letters; empty for the default exchange.</param>
/// <param name="RoutingKey">The new routing key of the dead letters; null keeps the current key.</param>
public sealed record DeadLetterTarget(Utf8Text Exchange, Utf8Text? RoutingKey)
{
    public static DeadLetterTarget Queue(string name) => new(default, Utf8Text.Of(name));

    /// <summary>A hash of a target that is the same on every node; 0 for no target.</summary>
    public static uint Fingerprint(DeadLetterTarget? target) => target is null ? 0 : (uint)RecordHash.Of(
        seed: 0, RecordHash.OfBytes(0, target.Exchange.Bytes.Span),
        target.RoutingKey is { } key ? RecordHash.OfBytes(0, key.Bytes.Span) : 0);

    internal void Write(PayloadWriter writer)
    {
        writer.Text(Exchange);
        writer.Flag(RoutingKey is not null);
        if (RoutingKey is { } key)
        {
            writer.Text(key);
        }
    }

    internal static DeadLetterTarget Read(ref PayloadReader reader) =>
        new(reader.Text().Copy(), reader.Flag() ? reader.Text().Copy() : null);
}
