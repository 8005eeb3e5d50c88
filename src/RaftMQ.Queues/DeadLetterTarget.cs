namespace RaftMQ.Queues;

/// <summary>Where a queue sends its dead letters.</summary>
/// <param name="Exchange">The exchange that gets the dead letters; empty for the default exchange.</param>
/// <param name="RoutingKey">The new routing key of the dead letters; null keeps the current key.</param>
public sealed record DeadLetterTarget(Utf8Text Exchange, Utf8Text? RoutingKey)
{
    public static DeadLetterTarget Queue(string name) => new(default, Utf8Text.Of(name));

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
