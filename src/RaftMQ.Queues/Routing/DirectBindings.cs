namespace RaftMQ.Queues.Routing;

internal sealed class DirectBindings : IBindingIndex
{
    private readonly Dictionary<Utf8Text, HashSet<Binding>> _byKey = [];

    public void Add(Binding binding)
    {
        if (!_byKey.TryGetValue(binding.RoutingKey, out HashSet<Binding>? bindings))
        {
            _byKey.Add(binding.RoutingKey, bindings = []);
        }

        bindings.Add(binding);
    }

    public void Remove(Binding binding)
    {
        HashSet<Binding> bindings = _byKey[binding.RoutingKey];
        bindings.RemoveAndShrink(binding);
        if (bindings.Count == 0)
        {
            _byKey.RemoveAndShrink(binding.RoutingKey);
        }
    }

    public void Find(RouteSearch search)
    {
        if (_byKey.TryGetValue(search.RoutingKey, out HashSet<Binding>? bindings))
        {
            search.Found.AddRange(bindings);
        }
    }
}
