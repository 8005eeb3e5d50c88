namespace RaftMQ.Queues.Exchanges;

/// <summary>Selects bindings of one virtual host through an index. A member that is null selects all.</summary>
public sealed record BindingQuery(uint VirtualHost)
{
    public uint? Id { get; init; }

    /// <summary>Empty for the default exchange, which has a binding with the id 0 to each queue.</summary>
    public Utf8Text? Source { get; init; }

    public (Utf8Text Name, bool IsExchange)? Target { get; init; }

    /// <summary>Selects the binding with this routing key and without arguments. Needs the source and the target.</summary>
    public Utf8Text? PlainKey { get; init; }

    public bool Matches(BindingInfo binding) => binding.VirtualHost == VirtualHost && (Id ?? binding.Id) == binding.Id
        && (Source ?? binding.Exchange) == binding.Exchange
        && (Target is not { } target || target == (binding.Target, binding.ToExchange))
        && (PlainKey is not { } key || (key == binding.RoutingKey && binding.Arguments.IsEmpty));
}
