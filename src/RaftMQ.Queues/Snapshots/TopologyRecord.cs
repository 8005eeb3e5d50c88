namespace RaftMQ.Queues.Snapshots;

/// <summary>The virtual hosts, exchanges, bindings and policies at one moment.</summary>
internal sealed class TopologyRecord(EngineState state)
{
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
        writer.Flag(host.IsDeleted);
        writer.Number((long?)host.DefaultQueueType + 1 ?? 0);
        writer.Number(host.Epoch);
        host.Limits.Write(writer);
        writer.String(host.Description);
        writer.String(host.Tags);
        writer.Number(host.MutedOfDefaultExchange);
        writer.Number(servedLast);
    }

    public static (VirtualHostInfo Info, uint ServedLast) ReadHost(ref PayloadReader reader) => (
        new VirtualHostInfo(reader.SmallNumber(), reader.Text().Copy())
        {
            IsDeleted = reader.Flag(),
            DefaultQueueType = VirtualHostInfo.ReadQueueType(ref reader),
            Epoch = reader.SmallNumber(),
            Limits = ResourceLimits.Read(ref reader),
            Description = reader.String(VirtualHostInfo.MaxDescriptionBytes),
            Tags = reader.String(),
            MutedOfDefaultExchange = reader.SmallNumber(),
        },
        reader.SmallNumber());

    /// <summary>Reads a binding; null if it is invalid. The source and the target must already be restored.</summary>
    public static Binding? ReadBinding(ref PayloadReader reader, EngineState state)
    {
        uint id = reader.SmallNumber();
        Exchange? source = state.Topology.Find(reader.SmallNumber());
        bool toExchange = reader.Flag();
        uint target = reader.SmallNumber();
        Utf8Text routingKey = reader.Text().Copy();
        FieldTable arguments = reader.Table(int.MaxValue);
        Queue? queue = toExchange ? null : state.Queues.Find(target) ?? state.Queues.FindPendingCleanup(target);
        Exchange? exchange = toExchange ? state.Topology.Find(target) : null;
        bool isValid = reader.IsValid && source is not null && (queue is not null || exchange is not null)
            && HashWeight.IsAllowed(source.Settings.Type, routingKey);
        return isValid ? new Binding(id, source!, routingKey, arguments) { Queue = queue, Exchange = exchange } : null;
    }
}
