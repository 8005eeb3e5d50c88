namespace RaftMQ.Queues.Exchanges;

internal sealed class Exchange(uint id, VirtualHostState host, Utf8Text name, ExchangeSettings settings)
{
    private ExchangeCounters _counters;

    /// <summary>A delay queue has no limits, and no time to live.</summary>
    public static SettingLayers DelayQueueLayers { get; } = new(QueueDeclaration.WithPresets(QueueType.Classic));

    public uint Id => id;

    public VirtualHostState Host => host;

    public uint VirtualHost => host.Id;

    public Utf8Text Name => name;

    public ExchangeSettings Settings => settings;

    /// <summary>The name of the queue with the messages that wait in this exchange.</summary>
    public QueueName DelayQueue => QueueName.OfExchange(host.Id, name);

    /// <summary>
    /// The policy that applies to the exchange. After the exchange was added to the topology, change the policy only with
    /// <see cref="Topology.SetPolicy"/>.
    /// </summary>
    public Policy? Policy { get; set; }

    /// <summary>The alternate exchange from the settings, or else from the policy; null for none.</summary>
    public Utf8Text? Alternate => settings.NamesAlternate ? settings.Alternate : Policy?.Alternate;

    /// <summary>Finds the bindings that match a message; derived.</summary>
    public IBindingIndex Index { get; } = IBindingIndex.For(settings);

    /// <summary>The bindings whose source is this exchange; derived.</summary>
    public HashSet<Binding> Outgoing { get; } = [];

    /// <summary>The bindings whose target is this exchange; derived.</summary>
    public HashSet<Binding> Incoming { get; } = [];

    /// <summary>The outgoing and incoming bindings, each once.</summary>
    public IEnumerable<Binding> Bindings => Outgoing.Concat(Incoming.Where(binding => binding.Source != this));

    /// <summary>
    /// Whether the exchange was deleted. A deleted exchange cannot be found by name, and stays only until its bindings are
    /// removed.
    /// </summary>
    public bool IsDeleted { get; set; }

    /// <summary>Whether the exchange is meant to come and go with its clients, so that its changes are routine.</summary>
    public bool IsShortLived => Settings is { AutoDelete: true, Durable: not true };

    /// <summary>See <see cref="MuteWarnings"/>. Change it only with <see cref="Topology.Change"/>.</summary>
    public uint Muted { get; set; }

    /// <summary>Not replicated.</summary>
    public ref ExchangeCounters Counters => ref _counters;

    public int MemoryBytes => MemoryBytesOf(name, settings);

    public static int MemoryBytesOf(Utf8Text name, in ExchangeSettings settings) =>
        Footprint.Exchange + (Footprint.PerEncodedByte * (name.Bytes.Length + settings.Alternate.Bytes.Length))
        + settings.Arguments.Encoded.Length;

    /// <param name="isDeleted"><see cref="IsDeleted"/> at the moment of the snapshot.</param>
    /// <param name="policy"><see cref="Policy"/> at the moment of the snapshot.</param>
    /// <param name="muted"><see cref="Muted"/> at the moment of the snapshot. The other fields never change.</param>
    public void Write(PayloadWriter writer, bool isDeleted, Policy? policy, uint muted)
    {
        writer.Number(id);
        writer.Number(VirtualHost);
        writer.Text(name);
        settings.Write(writer);
        writer.Flag(isDeleted);
        writer.Text(policy?.Name ?? default);
        writer.Number(muted);
    }

    /// <returns>The exchange without its policy, and the name of the policy.</returns>
    public static (Exchange Exchange, Utf8Text Policy) Read(ref PayloadReader reader, EngineState state)
    {
        uint id = reader.SmallNumber();
        VirtualHostState host = state.VirtualHosts.FindOrDeleted(reader.SmallNumber());
        Utf8Text name = reader.Text().Copy();
        var exchange = new Exchange(id, host, name, ExchangeSettings.Read(ref reader)) { IsDeleted = reader.Flag() };
        Utf8Text policy = reader.Text();
        exchange.Muted = reader.SmallNumber();
        return (exchange, policy);
    }

    public ExchangeInfo ToInfo(Queue? delayQueue) =>
        new(VirtualHost, name, settings, Outgoing.Count) { Policy = Policy?.Name, Messages = delayQueue?.Messages.Count ?? 0 };
}
