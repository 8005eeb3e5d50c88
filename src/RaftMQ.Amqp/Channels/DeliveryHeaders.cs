using System.Buffers.Binary;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;

namespace RaftMQ.Amqp.Channels;

/// <summary>
/// The headers that RabbitMQ adds to a message on its way to a consumer: how often it has failed,
/// which queues gave it up, and that its delay is over.
/// </summary>
internal static class DeliveryHeaders
{
    /// <summary>The properties of a message as its consumer gets them.</summary>
    /// <param name="properties">The properties as they were published.</param>
    /// <param name="delivery">The delivery.</param>
    public static ReadOnlyMemory<byte> AddTo(ReadOnlyMemory<byte> properties, in Delivery delivery) =>
        AddTo(properties, delivery.Origin?.Deaths ?? [], delivery.Message.Failures);

    /// <summary>The properties of a message with this history as its consumer gets them.</summary>
    public static ReadOnlyMemory<byte> AddTo(ReadOnlyMemory<byte> properties, IReadOnlyList<Death> deaths, int failures)
    {
        bool isUnchanged = deaths.Count == 0 && failures == 0 && properties.Span.IndexOf("x-delay"u8) < 0;
        if (isUnchanged || !MessageProperties.TryRead(properties, out MessageProperties published))
        {
            return properties;
        }

        if (deaths.Count == 0 && failures == 0 && published.Headers is null)
        {
            return properties;
        }

        FieldTable own = published.Headers ?? default;
        var added = new List<KeyValuePair<string, object?>>();
        if (failures > 0)
        {
            added.Add(new("x-delivery-count", (long)failures));
        }

        if (deaths.Count > 0)
        {
            added.Add(new("x-death", History(deaths, own, published.Expiration)));
            if (Find(own, "x-first-death-reason"u8) is null)
            {
                Add(added, "x-first-death", deaths[^1]);
            }

            Add(added, "x-last-death", deaths[0]);
            properties = PropertyBytes.With(properties, PropertyBytes.Expiration, []);
        }

        FieldTable ours = FieldTable.Of(added);
        List<Field> kept = [.. own];
        kept.RemoveAll(header => Find(ours, header.Name.Span) is not null);
        FieldTable valid = FieldTable.Join([.. kept.Select(NegateDelay), .. ours]);

        // The consumer may know types that we cannot read.
        byte[] headers = [.. valid.Encoded.Span, .. own.InvalidTail.Span];
        return PropertyBytes.With(properties, PropertyBytes.Headers, headers);
    }

    /// <summary>
    /// Negates x-delay, as RabbitMQ's plugin does. Otherwise the message would wait again when a
    /// client copies it to another queue. A number of 32 bits keeps its type.
    /// </summary>
    private static Field NegateDelay(Field header)
    {
        if (!header.Name.Span.SequenceEqual("x-delay"u8) || header.ToObject() is not long delay || delay <= 0)
        {
            return header;
        }

        byte[] negated = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(negated, -delay);
        return header.Type == 'I' ? new Field(header.Name, 'I', negated.AsMemory(sizeof(int)))
            : new Field(header.Name, 'l', negated);
    }

    /// <summary>
    /// A client may publish a dead letter again, with its headers. The counts go on from there,
    /// because clients limit their retries by them.
    /// </summary>
    private static List<object?> History(IReadOnlyList<Death> deaths, FieldTable headers, string? expiration)
    {
        List<FieldTable> earlier = [.. (Find(headers, "x-death"u8) as List<object?> ?? []).OfType<FieldTable>()];
        var history = new List<object?>();
        foreach (Death death in deaths)
        {
            bool IsSame(FieldTable entry) =>
                Equals(Find(entry, "queue"u8), death.Queue.ToString()) && Equals(Find(entry, "reason"u8), NameOf(death.Reason));

            List<KeyValuePair<string, object?>> fields = FieldsOf(death, Find(earlier.Find(IsSame), "count"u8) as long? ?? 0);
            if (expiration is not null && history.Count == deaths.Count - 1)
            {
                fields.Add(new("original-expiration", expiration));
            }

            history.Add(FieldTable.Of(fields));
            earlier.RemoveAll(IsSame);
        }

        return [.. history, .. earlier];
    }

    private static object? Find(FieldTable table, ReadOnlySpan<byte> name)
    {
        foreach (Field field in table)
        {
            if (field.Name.Span.SequenceEqual(name))
            {
                return field.ToObject();
            }
        }

        return null;
    }

    private static void Add(List<KeyValuePair<string, object?>> headers, string prefix, in Death death)
    {
        headers.Add(new($"{prefix}-reason", NameOf(death.Reason)));
        headers.Add(new($"{prefix}-queue", death.Queue.ToString()));
        headers.Add(new($"{prefix}-exchange", death.Exchange.ToString()));
    }

    private static List<KeyValuePair<string, object?>> FieldsOf(Death death, long earlierCount) =>
    [
        new("count", earlierCount + death.Count),
        new("reason", NameOf(death.Reason)),
        new("queue", death.Queue.ToString()),
        new("time", new Timestamp(death.FirstSeconds)),
        new("exchange", death.Exchange.ToString()),
        new("routing-keys", new object?[] { death.RoutingKey.ToString() }),
    ];

    private static string NameOf(DeathReason reason) => reason switch
    {
        DeathReason.Expired => "expired",
        DeathReason.Rejected => "rejected",
        DeathReason.Failures => "delivery_limit",
        _ => "maxlen",
    };
}
