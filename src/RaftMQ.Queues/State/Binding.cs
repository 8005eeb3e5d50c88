using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Queues.State;

/// <summary>Leads messages from an exchange to a queue or to another exchange.</summary>
internal sealed class Binding(uint id, Exchange source, Utf8Text routingKey, FieldTable arguments)
{
    private const int WordsPerWeight = 16;

    public uint Id => id;

    public Exchange Source => source;

    /// <summary>The queue that gets the messages; null if an exchange does.</summary>
    public Queue? Queue { get; init; }

    /// <summary>The exchange that gets the messages; null if a queue does.</summary>
    public Exchange? Exchange { get; init; }

    public Utf8Text RoutingKey => routingKey;

    public FieldTable Arguments => arguments;

    /// <summary>Whether one of its ends was deleted. Then it routes nothing, and waits to be removed.</summary>
    public bool IsDead => source.IsDeleted || (Queue?.IsDeleted ?? Exchange!.IsDeleted);

    /// <summary>Its fields without the number. Equal bindings have the same ones.</summary>
    public Utf8Text Identity
    {
        get
        {
            if (field.IsEmpty)
            {
                var writer = new PayloadWriter();
                WriteFields(writer);
                field = new Utf8Text(writer.Written.ToArray());
            }

            return field;
        }
    }

    /// <summary>The words of its routing key in the index of a topic exchange; otherwise 0.</summary>
    public int Words => source.Settings.Type == ExchangeType.Topic ? routingKey.Bytes.Span.Count((byte)'.') + 1 : 0;

    /// <summary>How many bindings it counts as. Long topic patterns count more, because removing them takes longer.</summary>
    public int Weight => Math.Max(1, (Words + WordsPerWeight - 1) / WordsPerWeight);

    /// <summary>Its <see cref="Footprint"/>.</summary>
    public int MemoryBytes => field > 0 ? field : field = Footprint.Binding
        + (Footprint.BindingPart * Operations.Bind.PartsOf(routingKey, arguments))
        + (Footprint.PerEncodedByte * Identity.Bytes.Length);

    public void Write(PayloadWriter writer)
    {
        writer.Number(id);
        WriteFields(writer);
    }

    public BindingInfo ToInfo() => new(
        id,
        source.VirtualHost,
        source.Name,
        Queue is null ? Exchange!.Name : new Utf8Text(Queue.Name.Utf8),
        Queue is null,
        routingKey,
        arguments);

    private void WriteFields(PayloadWriter writer)
    {
        writer.Number(source.Id);
        writer.Flag(Queue is null);
        writer.Number(Queue?.Id ?? Exchange!.Id);
        writer.Text(routingKey);
        writer.Number(arguments.Encoded.Length);
        writer.Bytes(arguments.Encoded.Span);
    }
}
