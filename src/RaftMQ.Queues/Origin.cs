using RaftMQ.Queues.Entries;
using RaftMQ.Queues.State;

namespace RaftMQ.Queues;

/// <summary>
/// How a message came into its queue. Messages that were published to their queue by its name have
/// none. Equal neighbours share one object.
/// </summary>
public sealed class Origin : IEquatable<Origin>
{
    /// <summary>The most different deaths that are remembered.</summary>
    internal const int MaxDeaths = 32;

    /// <summary>The object and its lists, without the encoded bytes.</summary>
    private const int ObjectBytes = 160;

    private const int DeathBytes = 64;

    private readonly Death[] _deaths;

    private Origin(ReadOnlyMemory<byte> encoded)
    {
        var reader = new PayloadReader(encoded);
        (Encoded, Exchange, RoutingKey) = (encoded, reader.Text(), reader.Text());
        _deaths = new Death[reader.Byte()];
        for (int i = 0; i < _deaths.Length; i++)
        {
            _deaths[i] = new Death(
                reader.Text(),
                (DeathReason)reader.Byte(),
                (int)reader.Number(int.MaxValue),
                reader.Number(long.MaxValue),
                reader.Text(),
                reader.Text());
        }

        IsValid = reader.IsValid && reader.IsAtEnd;
        Hash = RecordHash.OfBytes(Identity.Origin, encoded.Span);
    }

    /// <summary>The exchange that it came through last; empty for the default one.</summary>
    public Utf8Text Exchange { get; }

    /// <summary>Its routing key there.</summary>
    public Utf8Text RoutingKey { get; }

    /// <summary>The queues that gave it up, the latest first.</summary>
    public IReadOnlyList<Death> Deaths => _deaths;

    /// <summary>Its bytes in a snapshot.</summary>
    internal ReadOnlyMemory<byte> Encoded { get; }

    internal ulong Hash { get; }

    /// <summary>Its <see cref="Footprint"/>.</summary>
    internal int MemoryBytes => ObjectBytes + Encoded.Length + (_deaths.Length * DeathBytes);

    private bool IsValid { get; }

    /// <summary>The origin of a message that was published through an exchange.</summary>
    internal static Origin Of(Utf8Text exchange, Utf8Text routingKey) => Of(exchange, routingKey, []);

    /// <summary>Reads what a snapshot has; null if it is damaged.</summary>
    internal static Origin? Read(ReadOnlyMemory<byte> encoded) =>
        new Origin(encoded.ToArray()) is { IsValid: true } origin ? origin : null;

    /// <summary>The origin of this message after a queue has given it up.</summary>
    /// <param name="queue">The name of the queue.</param>
    /// <param name="reason">Why it gave the message up.</param>
    /// <param name="nowMs">The log time.</param>
    /// <param name="target">Where the message goes.</param>
    internal Origin After(Utf8Text queue, DeathReason reason, long nowMs, DeadLetterTarget target)
    {
        var death = new Death(queue, reason, 1, nowMs / 1_000, Exchange, RoutingKey);
        var deaths = new List<Death>(_deaths.Length + 1) { death };
        foreach (Death earlier in _deaths)
        {
            if (earlier.Queue == queue && earlier.Reason == reason)
            {
                deaths[0] = earlier with { Count = int.CreateSaturating(earlier.Count + 1L) };
            }
            else
            {
                deaths.Add(earlier);
            }
        }

        return Of(target.Exchange, target.RoutingKey ?? RoutingKey, deaths);
    }

    /// <summary>
    /// Whether the message has been in this queue before, and no consumer has rejected it since.
    /// Without this check such a message would go round for ever.
    /// </summary>
    internal bool IsCycleTo(Utf8Text queue)
    {
        foreach (Death death in _deaths)
        {
            if (death.Reason == DeathReason.Rejected)
            {
                return false;
            }

            if (death.Queue == queue)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Origins are equal if all their values are.</summary>
    public bool Equals(Origin? other) =>
        ReferenceEquals(this, other) || (other is not null && Encoded.Span.SequenceEqual(other.Encoded.Span));

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as Origin);

    /// <inheritdoc/>
    public override int GetHashCode() => (int)Hash;

    private static Origin Of(Utf8Text exchange, Utf8Text routingKey, IReadOnlyList<Death> deaths)
    {
        var writer = new PayloadWriter();
        writer.Text(exchange);
        writer.Text(routingKey);
        writer.Byte((byte)deaths.Count);
        foreach (Death death in deaths)
        {
            writer.Text(death.Queue);
            writer.Byte((byte)death.Reason);
            writer.Number(death.Count);
            writer.Number(death.FirstSeconds);
            writer.Text(death.Exchange);
            writer.Text(death.RoutingKey);
        }

        return new Origin(writer.Written.ToArray());
    }
}
