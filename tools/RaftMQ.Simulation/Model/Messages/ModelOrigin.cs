using RaftMQ.Queues;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Simulation.Model;

/// <summary>How a message was routed to its queue, and which queues dead-lettered the message.</summary>
/// <param name="Exchange">The last exchange.</param>
/// <param name="RoutingKey">The routing key at the last exchange.</param>
/// <param name="Deaths">The death history, latest first.</param>
internal sealed record ModelOrigin(Utf8Text Exchange, Utf8Text RoutingKey, params IReadOnlyList<Death> Deaths)
{
    public bool HasMoreKeys { get; init; }

    public bool WasDelayed { get; init; }

    /// <summary>The deduplication id of a message that waits in an exchange.</summary>
    public Utf8Text PendingId { get; init; }

    /// <summary>The id of the full queue that this copy of a dead letter waits for, or 0.</summary>
    public uint RetryTarget { get; init; }

    /// <summary>The exchange from which the message came before it was last dead-lettered.</summary>
    public Utf8Text LastExchange { get; init; }

    /// <summary>How often the message was dead-lettered because a consumer of a quorum queue rejected it.</summary>
    public int Rejections { get; init; }

    public int EarlierDeliveries { get; init; }

    public MessageKey Key { get; init; }

    public Retention Retention { get; init; }

    public bool IsTransient { get; init; }

    public CopyOptions? CopiedFor { get; init; }

    public FieldTable Notes { get; init; }

    /// <summary>Whether the message was published by name, and has this origin only for its notes.</summary>
    public bool HasOnlyNotes => !Notes.IsEmpty && Equals(new ModelOrigin(default, default) { Notes = Notes, Key = Key });

    private object Values => (
        Exchange, RoutingKey, HasMoreKeys, WasDelayed, PendingId, RetryTarget, LastExchange, Rejections, EarlierDeliveries, Key,
        Retention, IsTransient, CopiedFor, Convert.ToHexString(Notes.Encoded.Span));

    public static ModelOrigin? Of(Origin? from) => from is null ? null : new(from.Exchange, from.RoutingKey, from.Deaths)
    {
        HasMoreKeys = from.HasMoreKeys,
        WasDelayed = from.WasDelayed,
        PendingId = from.PendingId,
        RetryTarget = from.RetryTarget,
        Rejections = from.Rejections,
        EarlierDeliveries = from.EarlierDeliveries,
        LastExchange = from.LastExchange,
        Key = from.LastValue.Key,
        Retention = from.LastValue.Retention,
        IsTransient = from.LastValue.IsTransient,
        CopiedFor = from.CopiedFor,
        Notes = from.Notes,
    };

    /// <summary>Adds notes. Of equal names the last one counts, and the oldest notes give way to the limit.</summary>
    public static ModelOrigin? Noted(ModelOrigin? origin, FieldTable added, int maxBytes)
    {
        List<Field> all = [.. origin?.Notes ?? default, .. added];
        List<Field> kept = [.. Enumerable.Reverse(all).DistinctBy(note => new Utf8Text(note.Name)).Reverse()];
        while (FieldTable.Join(kept).Encoded.Length > maxBytes)
        {
            kept.RemoveAt(0);
        }

        return kept.Count == 0 ? origin : (origin ?? new ModelOrigin(default, default)) with { Notes = FieldTable.Join(kept) };
    }

    public bool Equals(ModelOrigin? other) =>
        other is not null && Values.Equals(other.Values) && Deaths.SequenceEqual(other.Deaths);

    public override int GetHashCode() => RoutingKey.GetHashCode();

    public override string ToString() => $"{Values} [{string.Join(", ", Deaths)}]";
}
