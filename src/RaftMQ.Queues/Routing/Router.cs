using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Routing;

/// <summary>What routing a message has led to.</summary>
/// <param name="HasExchange">False if there is no such exchange.</param>
/// <param name="Steps">The work of the search, also if its result was cached. If this is above the allowed work, the search was
/// given up and has found no queue.</param>
internal readonly record struct Route(bool HasExchange, long Steps);

/// <summary>
/// Finds the queues that get a message. Most messages have a routing key that was used before, so the results are cached until an
/// exchange or binding changes. Results that depend on headers are not cached.
/// </summary>
internal sealed class Router(EngineState state)
{
    /// <summary>The size at which the cache is emptied: about 10,000 short routes.</summary>
    private const int MaxCacheBytes = 2 * 1024 * 1024;

    /// <summary>A route in the cache without its routing key and its queues.</summary>
    private const int RouteBytes = 180;

    private static readonly Comparison<Queue> ByNumber = (a, b) => a.Number.CompareTo(b.Number);

    private readonly Dictionary<(uint Exchange, Utf8Text RoutingKey), (Queue[] Queues, long Steps)> _cache = [];
    private long _cacheBytes;
    private ulong _version;

    /// <summary>Finds the queues.</summary>
    /// <param name="virtualHost">The number of the virtual host.</param>
    /// <param name="exchange">The exchange; empty for the default one.</param>
    /// <param name="routingKey">The routing key.</param>
    /// <param name="properties">The properties of the message; empty if they are not known.</param>
    /// <param name="queues">Receives the queues, in the order of their numbers.</param>
    public Route Find(
        uint virtualHost, Utf8Text exchange, Utf8Text routingKey, ReadOnlyMemory<byte> properties, List<Queue> queues)
    {
        if (exchange.IsEmpty)
        {
            if (state.Queues.Find(new QueueName(routingKey.Bytes, virtualHost)) is { } queue)
            {
                queues.Add(queue);
            }

            return new Route(HasExchange: true, Steps: 0);
        }

        if (state.Topology.Find(virtualHost, exchange) is not { } first)
        {
            return default;
        }

        if (_version != state.Topology.Version || _cacheBytes > MaxCacheBytes)
        {
            _cache.Clear();
            (_cacheBytes, _version) = (0, state.Topology.Version);
        }

        long maxSteps = state.Limits.MaxWorkPerRequest;
        if (!_cache.TryGetValue((first.Number, routingKey), out (Queue[] Queues, long Steps) found))
        {
            var search = new RouteSearch(routingKey, properties, maxSteps);
            found = (Search(first, search), search.Steps);
            if (!search.HasReadHeaders && found.Steps <= maxSteps)
            {
                _cache.Add((first.Number, routingKey.Copy()), found);
                _cacheBytes += RouteBytes + routingKey.Bytes.Length + (found.Queues.Length * sizeof(long));
            }
        }

        // Where a search is given up depends on the order of the bindings, so its steps are not reported.
        queues.AddRange(found.Steps <= maxSteps ? found.Queues : []);
        return new Route(HasExchange: true, Math.Min(found.Steps, maxSteps + 1));
    }

    private Queue[] Search(Exchange first, RouteSearch search)
    {
        var queues = new HashSet<Queue>();
        var seen = new HashSet<Exchange> { first };
        var waiting = new Queue<Exchange>([first]);
        while (waiting.TryDequeue(out Exchange? exchange))
        {
            search.Found.Clear();
            exchange.Index.Find(search);
            if (!search.TrySpend(Work.Visit + (search.Found.Count * Work.Comparison)))
            {
                return [];
            }

            search.Found.RemoveAll(static binding => binding.IsDead);
            foreach (Binding binding in search.Found)
            {
                if (binding.Queue is { } queue)
                {
                    queues.Add(queue);
                }
                else if (seen.Add(binding.Exchange!))
                {
                    waiting.Enqueue(binding.Exchange!);
                }
            }

            if (search.Found.Count == 0
                && state.Topology.Find(exchange.VirtualHost, exchange.Alternate) is { } alternate
                && seen.Add(alternate))
            {
                waiting.Enqueue(alternate);
            }
        }

        Queue[] sorted = [.. queues];
        Array.Sort(sorted, ByNumber);
        return sorted;
    }
}
