namespace RaftMQ.Queues.Exchanges;

/// <summary>Routes messages from an exchange to a queue or to another exchange.</summary>
internal sealed class Binding(uint id, Exchange source, Utf8Text routingKey, FieldTable arguments)
{
    private const int WordsPerAmount = 16;

    public uint Id => id;

    public Exchange Source => source;

    /// <summary>The target queue; null if the target is an exchange.</summary>
    public Queue? Queue { get; init; }

    /// <summary>The target exchange; null if the target is a queue.</summary>
    public Exchange? Exchange { get; init; }

    public uint TargetId => Queue?.Id ?? Exchange!.Id;

    public Utf8Text TargetName => Queue is null ? Exchange!.Name : new Utf8Text(Queue.Name.Utf8);

    public Utf8Text RoutingKey => routingKey;

    public FieldTable Arguments => arguments;

    /// <summary>
    /// The <see cref="User.TagOf">tag</see> of the user who has made this binding from a topic exchange. 0 for an administrator,
    /// for a subscription of MQTT, and for other exchanges.
    /// </summary>
    public ulong Maker { get; init; }

    /// <summary>The subscription that the arguments describe; the default value unless the target is an MQTT session.</summary>
    public SessionFilter Filter { get; set; }

    /// <summary>Whether the source or the target was deleted. A dead binding routes nothing, and waits to be removed.</summary>
    public bool IsDead => source.IsDeleted || (Queue?.IsDeleted ?? Exchange!.IsDeleted);

    /// <summary>The encoded fields without the id. Equal bindings have the same identity.</summary>
    public Utf8Text Identity
    {
        get
        {
            if (field.IsEmpty)
            {
                field = Record.Identity();
            }

            return field;
        }
    }

    /// <summary>For a topic exchange, the number of words in the routing key; otherwise 0.</summary>
    public int Words => WordsOf(source.Settings.Type, routingKey);

    /// <summary>
    /// The number of bindings that this binding counts as for the limits. A long topic pattern counts as several bindings,
    /// because removing it takes longer.
    /// </summary>
    public int Amount => AmountOf(source.Settings.Type, routingKey);

    /// <summary>The <see cref="Footprint"/> of the binding.</summary>
    public int MemoryBytes => field > 0 ? field : field = MemoryBytesOf(routingKey, arguments, Identity.Bytes.Length);

    private BindingRecord Record => new(id, source.Id, Queue is null, TargetId, routingKey, arguments);

    public static int AmountOf(ExchangeType source, Utf8Text routingKey) =>
        Math.Max(1, (WordsOf(source, routingKey) + WordsPerAmount - 1) / WordsPerAmount);

    public static int MemoryBytesOf(Utf8Text routingKey, FieldTable arguments, int identityBytes) => Footprint.Binding
        + (Footprint.BindingPart * Bind.PartsOf(routingKey, arguments))
        + (Footprint.PerEncodedByte * identityBytes);

    public void Write(PayloadWriter writer)
    {
        writer.Number(id);
        Record.WriteFields(writer, Maker);
    }

    public BindingInfo ToInfo() => new(
        id,
        source.VirtualHost,
        source.Name,
        TargetName,
        Queue is null,
        routingKey,
        arguments);

    private static int WordsOf(ExchangeType source, Utf8Text routingKey) =>
        source == ExchangeType.Topic ? routingKey.Bytes.Span.Count((byte)'.') + 1 : 0;
}
