using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Routing;

namespace RaftMQ.Queues.State;

/// <summary>An exchange with its bindings.</summary>
internal sealed class Exchange(uint id, VirtualHostState host, Utf8Text name, ExchangeSettings settings)
{
    public uint Id => id;

    public VirtualHostState Host => host;

    public uint VirtualHost => host.Id;

    public Utf8Text Name => name;

    public ExchangeSettings Settings => settings;

    /// <summary>The policy that holds for it. Once the topology has the exchange, use <see cref="Topology.SetPolicy"/>.</summary>
    public Policy? Policy { get; set; }

    /// <summary>Its alternate exchange: its own, or else that of its policy. Null for none.</summary>
    public Utf8Text? Alternate => settings.NamesAlternate ? settings.Alternate : Policy?.Alternate;

    /// <summary>Finds the bindings that fit a message; derived.</summary>
    public IBindingIndex Index { get; } = IBindingIndex.For(settings.Type);

    /// <summary>The bindings that lead from it; derived.</summary>
    public HashSet<Binding> Outgoing { get; } = [];

    /// <summary>The bindings that lead to it; derived.</summary>
    public HashSet<Binding> Incoming { get; } = [];

    /// <summary>The bindings from it and to it, each once.</summary>
    public IEnumerable<Binding> Bindings => Outgoing.Concat(Incoming.Where(binding => binding.Source != this));

    /// <summary>Whether it has lost its name, and only waits until its bindings are removed.</summary>
    public bool IsDeleted { get; set; }

    /// <summary>Its <see cref="Footprint"/>.</summary>
    public int MemoryBytes =>
        Footprint.Exchange + (Footprint.PerEncodedByte * (name.Bytes.Length + settings.Alternate.Bytes.Length))
        + settings.Arguments.Encoded.Length;

    /// <param name="writer">Gets the fields.</param>
    /// <param name="isDeleted"><see cref="IsDeleted"/> at the moment of the snapshot.</param>
    /// <param name="policy"><see cref="Policy"/> at that moment. Nothing else changes.</param>
    public void Write(PayloadWriter writer, bool isDeleted, Policy? policy)
    {
        writer.Number(id);
        writer.Number(VirtualHost);
        writer.Text(name);
        settings.Write(writer);
        writer.Flag(isDeleted);
        writer.Text(policy?.Name ?? default);
    }

    public static Exchange Read(ref PayloadReader reader, EngineState state)
    {
        (uint id, uint hostId) = (reader.SmallNumber(), reader.SmallNumber());
        return new(id, state.VirtualHosts.FindOrDeleted(hostId), reader.Text().Copy(), ExchangeSettings.Read(ref reader))
        {
            IsDeleted = reader.Flag(),
            Policy = state.Policies.Restore(hostId, reader.Text(), isOperator: false),
        };
    }

    public ExchangeInfo ToInfo() => new(VirtualHost, name, settings, Outgoing.Count) { Policy = Policy?.Name };
}
