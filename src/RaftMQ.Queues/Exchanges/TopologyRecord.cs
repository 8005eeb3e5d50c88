namespace RaftMQ.Queues.Exchanges;

/// <summary>The virtual hosts, exchanges, bindings and policies at one moment.</summary>
internal sealed class TopologyRecord(EngineState state)
{
    // The flags of a virtual host.
    private const int IsDeleted = 1;
    private const int HasBrokenFences = 2;
    private const int IsProtected = 4;

    public (VirtualHostInfo Info, uint ServedLast)[] Hosts { get; } =
        [.. state.VirtualHosts.States.Select(host => (host.Info, host.ServedLast))];

    public (Exchange Exchange, bool IsDeleted, Policy? Policy, uint Muted)[] Exchanges { get; } =
        [.. state.Topology.Exchanges.Select(exchange => (exchange, exchange.IsDeleted, exchange.Policy, exchange.Muted))];

    public Binding[] Bindings { get; } = [.. state.Topology.Bindings];

    public Policy[] Policies { get; } = [.. state.Policies.InOrder];

    public static void Write(PayloadWriter writer, VirtualHostInfo host, uint servedLast)
    {
        writer.Number(host.Id);
        writer.Text(host.Name);
        writer.Number((host.IsDeleted ? IsDeleted : 0) | (host.BrokenFences.Count > 0 ? HasBrokenFences : 0)
            | (host.IsProtected ? IsProtected : 0));
        if (host.BrokenFences.Count > 0)
        {
            host.BrokenFences.Write(writer);
        }

        writer.Number((long?)host.DefaultQueueType + 1 ?? 0);
        writer.Number(host.Epoch);
        host.Limits.Write(writer);
        writer.String(host.Description);
        writer.String(host.Tags);
        writer.Number(host.MutedOfDefaultExchange);
        writer.Number(servedLast);
    }

    public static (VirtualHostInfo Info, uint ServedLast) ReadHost(ref PayloadReader reader)
    {
        var host = new VirtualHostInfo(reader.SmallNumber(), reader.Text().Copy());
        long flags = reader.Number(IsDeleted | HasBrokenFences | IsProtected);
        host = host with
        {
            IsDeleted = (flags & IsDeleted) != 0,
            IsProtected = (flags & IsProtected) != 0,
            BrokenFences = (flags & HasBrokenFences) != 0 ? FenceSet.Read(ref reader) : default,
            DefaultQueueType = VirtualHostInfo.ReadQueueType(ref reader),
            Epoch = reader.SmallNumber(),
            Limits = ResourceLimits.Read(ref reader),
            Description = reader.String(VirtualHostInfo.MaxDescriptionBytes),
            Tags = reader.String(),
            MutedOfDefaultExchange = reader.SmallNumber(),
        };
        return (host, reader.SmallNumber());
    }
}

/// <summary>A <see cref="Binding"/> that names its source and its target by their ids.</summary>
internal readonly record struct BindingRecord(
    uint Id, uint Source, bool ToExchange, uint Target, Utf8Text RoutingKey, FieldTable Arguments)
{
    /// <inheritdoc cref="Binding.Maker"/>
    public ulong Maker { get; private init; }

    public static BindingRecord Read(ref PayloadReader reader)
    {
        (uint id, uint source) = (reader.SmallNumber(), reader.SmallNumber());
        (bool toExchange, bool hasMaker) = reader.Flags();
        var record = new BindingRecord(
            id, source, toExchange, reader.SmallNumber(), reader.Text().Copy(), reader.Table(int.MaxValue));
        ulong maker = hasMaker ? (ulong)reader.SignedNumber() : 0;
        reader.Require(hasMaker == (maker != 0));
        return record with { Maker = maker };
    }

    /// <inheritdoc cref="Binding.Identity"/>
    public Utf8Text Identity()
    {
        var writer = new PayloadWriter();
        WriteFields(writer, maker: 0);
        return new Utf8Text(writer.Written.ToArray());
    }

    /// <summary>Writes what follows the id.</summary>
    public void WriteFields(PayloadWriter writer, ulong maker)
    {
        writer.Number(Source);
        writer.Flags(ToExchange, maker != 0);
        writer.Number(Target);
        writer.Text(RoutingKey);
        writer.Table(Arguments);
        if (maker != 0)
        {
            writer.SignedNumber((long)maker);
        }
    }

    /// <param name="state">The state, which already has the source and the target.</param>
    public Binding Restore(EngineState state) => new(Id, state.Topology.Find(Source)!, RoutingKey, Arguments)
    {
        Queue = ToExchange ? null : state.Queues.Find(Target) ?? state.Queues.FindPendingCleanup(Target),
        Exchange = ToExchange ? state.Topology.Find(Target) : null,
        Maker = Maker,
    };
}
