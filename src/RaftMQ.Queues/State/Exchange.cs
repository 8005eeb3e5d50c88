using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Routing;

namespace RaftMQ.Queues.State;

/// <summary>An exchange with its bindings.</summary>
internal sealed class Exchange(uint number, VirtualHostState host, Utf8Text name, ExchangeSettings settings)
{
    public uint Number => number;

    public VirtualHostState Host => host;

    public uint VirtualHost => host.Number;

    public Utf8Text Name => name;

    public ExchangeSettings Settings => settings;

    /// <summary>Finds the bindings that fit a message; derived.</summary>
    public IBindingIndex Index { get; } = IBindingIndex.For(settings.Type);

    /// <summary>The bindings that lead from it; derived.</summary>
    public HashSet<Binding> Outgoing { get; } = [];

    /// <summary>The bindings that lead to it; derived.</summary>
    public HashSet<Binding> Incoming { get; } = [];

    /// <summary>Its <see cref="Footprint"/>.</summary>
    public int MemoryBytes =>
        Footprint.Exchange + (Footprint.PerEncodedByte * (name.Bytes.Length + settings.Alternate.Bytes.Length));

    public void Write(PayloadWriter writer)
    {
        writer.Number(number);
        writer.Number(VirtualHost);
        writer.Text(name);
        settings.Write(writer);
    }

    public static Exchange Read(ref PayloadReader reader, VirtualHostTable hosts) => new(
        reader.SmallNumber(), hosts.FindOrDeleted(reader.SmallNumber()), reader.Text().Copy(), ExchangeSettings.Read(ref reader));

    public ExchangeInfo ToInfo() => new(VirtualHost, name, settings, Outgoing.Count);
}
