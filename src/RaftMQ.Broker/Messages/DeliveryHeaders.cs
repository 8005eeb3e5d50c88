namespace RaftMQ.Broker.Messages;

/// <summary>
/// Builds the headers of a delivery as RabbitMQ does: adds the delivery counts and the dead-letter history (<c>x-death</c>),
/// removes BCC, and negates <c>x-delay</c> after the delay has passed.
/// </summary>
public static class DeliveryHeaders
{
    /// <summary>
    /// The maximum total size of the CC and BCC keys in all entries of x-death, in bytes. Each entry repeats these keys, and the
    /// properties of a message must fit into one frame.
    /// </summary>
    private const int MaxRepeatedKeyBytes = 32 * 1024;

    /// <summary>Whether the result of <see cref="Of"/> may differ from the published headers. Decodes no header.</summary>
    public static bool MayChange(in Delivery delivery) =>
        delivery.IsOfStream || FailuresOf(delivery) > 0 || AcquiredCountOf(delivery) > 0
        || delivery.Origin is { Deaths.Count: > 0 } or { HasMoreKeys: true } or { WasDelayed: true };

    /// <summary>A dead letter loses its expiration, so that it does not expire again.</summary>
    public static bool KeepsExpiration(in Delivery delivery) => delivery.Origin is not { Deaths.Count: > 0 };

    /// <summary>The headers for a consumer. Headers that the broker adds replace published headers of the same name.</summary>
    /// <param name="published">The properties of the message. The caller removes the expiration of a dead letter.</param>
    public static FieldTable Of(MessageProperties published, in Delivery delivery)
    {
        (Origin? origin, int failures) = (delivery.Origin, FailuresOf(delivery));
        FieldTable own = published.Headers ?? default;
        long deliveries = failures > 0 ? failures : origin?.EarlierDeliveries ?? 0;
        List<KeyValuePair<string, object?>> added = deliveries > 0 ? [new("x-delivery-count", deliveries)] : [];
        if (AcquiredCountOf(delivery) is > 0 and long earlier)
        {
            added.Add(new("x-acquired-count", earlier));
        }

        if (delivery.StreamOffset is { } streamOffset)
        {
            added.Add(new(Streams.StreamArguments.Offset, streamOffset));
        }

        if (origin is { Deaths.Count: > 0 })
        {
            long keyBytes = ((List<Field>)[.. own]).Where(RoutingHeaders.IsKeyList).Sum(list => list.Value.Length);
            MessageProperties shown =
                keyBytes * origin.Deaths.Count <= MaxRepeatedKeyBytes ? published : published with { Headers = null };
            added.Add(new("x-death", origin.Deaths.Select(object? (death) => TableOf(death, shown)).ToList()));
            added.AddRange(origin.DeathHeaders());
        }

        List<Field> ours = [.. FieldTable.Of(added)];
        List<Field> kept = [.. own];
        kept.RemoveAll(header =>
            RoutingHeaders.IsHidden(header) || ours.Exists(other => other.Name.Span.SequenceEqual(header.Name.Span)));
        FieldTable valid =
            FieldTable.Join([.. origin is { WasDelayed: true } ? kept.Select(DelayHeader.Negated) : kept, .. ours]);

        // The published headers may end with bytes that this node cannot parse. Keep them: the consumer may know their field
        // types.
        return new FieldTable((byte[])[.. valid.Encoded.Span, .. own.InvalidTail.Span]);
    }

    private static int FailuresOf(in Delivery delivery) => delivery.HidesFailures ? 0 : delivery.Message.Failures;

    /// <summary>The earlier deliveries from a quorum queue, whether they failed or not, as in RabbitMQ 4.3.</summary>
    private static long AcquiredCountOf(in Delivery delivery) =>
        delivery is { QueueType: QueueType.Quorum, Message.IsRedelivered: true } ? delivery.Message.DeliveryCount - 1 : 0;

    private static FieldTable TableOf(Death death, MessageProperties published)
    {
        List<KeyValuePair<string, object?>> fields =
        [
            new("count", (long)death.Count),
            new("reason", death.ReasonName),
            new("queue", death.Queue.ToString()),
            new("time", new Timestamp(death.FirstSeconds)),
            new("exchange", death.Exchange.ToString()),
            new("routing-keys", RoutingKeysOf(death, published.Headers ?? default)),
        ];
        string? expiration = death.IsFirst ? published.Expiration : null;
        return FieldTable.Of(expiration is null ? fields : [.. fields, new("original-expiration", expiration)]);
    }

    /// <summary>
    /// The routing keys for an entry of x-death, without the BCC keys. As in RabbitMQ, the first occurrence of each BCC key is
    /// removed, even if that occurrence is the routing key or is in the CC header.
    /// </summary>
    private static List<object?> RoutingKeysOf(Death death, FieldTable headers)
    {
        List<Utf8Text> hidden = RoutingHeaders.KeysIn(headers, RoutingHeaders.Bcc);
        List<Utf8Text> more = death.HadMoreKeys ? [.. RoutingHeaders.KeysIn(headers, RoutingHeaders.Cc), .. hidden] : [];
        Dictionary<Utf8Text, int> toRemove = hidden.CountBy(key => key).ToDictionary();
        return
        [
            .. more.Prepend(death.RoutingKey).Where(key => !toRemove.ContainsKey(key) || toRemove[key]-- <= 0)
                .Select(key => key.ToString()),
        ];
    }
}
