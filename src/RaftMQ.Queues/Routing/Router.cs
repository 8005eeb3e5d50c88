using RaftMQ.Queues.State;

namespace RaftMQ.Queues.Routing;

/// <summary>
/// Finds the queues that get a message. Most messages have a routing key that was used before, so
/// the results are kept until an exchange or binding changes. Those of headers exchanges are not.
/// </summary>
internal sealed class Router(EngineState state)
{
    private const int MaxKept = 10_000;

    private static readonly Comparison<Queue> ByNumber = (a, b) => a.Number.CompareTo(b.Number);

    private readonly Dictionary<(uint Exchange, Utf8Text RoutingKey), Queue[]> _kept = [];
    private readonly List<Binding> _found = [];
    private ulong _version;

    /// <summary>Finds the queues.</summary>
    /// <param name="virtualHost">The number of the virtual host.</param>
    /// <param name="exchange">The exchange; empty for the default one.</param>
    /// <param name="routingKey">The routing key.</param>
    /// <param name="properties">The properties of the message; empty if they are not known.</param>
    /// <param name="queues">Receives the queues, in the order of their numbers.</param>
    /// <returns>False if there is no such exchange.</returns>
    public bool TryFind(
        uint virtualHost,
        Utf8Text exchange,
        Utf8Text routingKey,
        ReadOnlyMemory<byte> properties,
        List<Queue> queues)
    {
        if (exchange.IsEmpty)
        {
            if (state.Queues.Find(new QueueName(routingKey.Bytes, virtualHost)) is { } queue)
            {
                queues.Add(queue);
            }

            return true;
        }

        if (state.Topology.Find(virtualHost, exchange) is not { } first)
        {
            return false;
        }

        if (_version != state.Topology.Version || _kept.Count == MaxKept)
        {
            _kept.Clear();
            _version = state.Topology.Version;
        }

        if (!_kept.TryGetValue((first.Number, routingKey), out Queue[]? found))
        {
            var headers = new MessageHeaders(properties);
            found = Find(first, routingKey, headers);
            if (!headers.WereRead)
            {
                _kept.Add((first.Number, routingKey.Copy()), found);
            }
        }

        queues.AddRange(found);
        return true;
    }

    private Queue[] Find(Exchange first, Utf8Text routingKey, MessageHeaders headers)
    {
        var queues = new HashSet<Queue>();
        var seen = new HashSet<Exchange> { first };
        var waiting = new Queue<Exchange>([first]);
        while (waiting.TryDequeue(out Exchange? exchange))
        {
            _found.Clear();
            exchange.Index.Find(routingKey, headers, _found);
            foreach (Binding binding in _found)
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

            if (_found.Count == 0
                && state.Topology.Find(exchange.VirtualHost, exchange.Settings.Alternate) is { } alternate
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
