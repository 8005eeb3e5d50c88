namespace RaftMQ.Queues.Routing;

/// <summary>Finds the bindings of an exchange that match a message.</summary>
internal interface IBindingIndex
{
    void Add(Binding binding);

    void Remove(Binding binding);

    /// <summary>Adds the matching bindings to the search in any order. Stops early if the search has spent its budget.</summary>
    void Find(RouteSearch search);

    static IBindingIndex For(in ExchangeSettings settings) => settings.Type switch
    {
        ExchangeType.Direct => new DirectBindings(),
        ExchangeType.Fanout => new FanoutBindings(),
        ExchangeType.Topic => new TopicBindings(),
        ExchangeType.ConsistentHash or ExchangeType.ModulusHash => new HashBindings(settings),
        _ => new HeadersBindings(),
    };
}
