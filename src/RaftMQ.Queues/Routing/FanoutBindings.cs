namespace RaftMQ.Queues.Routing;

internal sealed class FanoutBindings : IBindingIndex
{
    private readonly HashSet<Binding> _all = [];

    public void Add(Binding binding) => _all.Add(binding);

    public void Remove(Binding binding) => _all.RemoveAndShrink(binding);

    public void Find(RouteSearch search) => search.Found.AddRange(_all);
}
