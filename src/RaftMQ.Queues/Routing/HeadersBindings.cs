namespace RaftMQ.Queues.Routing;

/// <summary>The bindings of a headers exchange. Each binding is compared with the message.</summary>
internal sealed class HeadersBindings : IBindingIndex
{
    private readonly Dictionary<Binding, HeadersPattern> _patterns = [];

    public void Add(Binding binding) => _patterns.Add(binding, new HeadersPattern(binding.Arguments));

    public void Remove(Binding binding) => _patterns.RemoveAndShrink(binding);

    public void Find(RouteSearch search)
    {
        foreach ((Binding binding, HeadersPattern pattern) in _patterns)
        {
            if (!search.TrySpend(Work.Comparison))
            {
                return;
            }

            if (pattern.Matches(search))
            {
                search.Found.Add(binding);
            }
        }
    }
}
