namespace RaftMQ.Client;

/// <summary>A route from an exchange to a queue, or to another exchange.</summary>
public sealed record ExchangeBinding
{
    private static readonly JsonElement NoHeaders = ApiJson.Parse("{}");

    private ExchangeBinding(string exchange, string routingKey)
    {
        Exchange = RaftMQClient.Name(exchange);
        RoutingKey = routingKey ?? throw new ArgumentNullException(nameof(routingKey));
    }

    /// <summary>The exchange that the messages come from.</summary>
    public string Exchange { get; }

    /// <summary>The queue or the stream that gets the messages.</summary>
    public string? Queue { get; private init; }

    /// <summary>The exchange that gets the messages, instead of a queue.</summary>
    public string? TargetExchange { get; private init; }

    /// <summary>The routing key; the pattern for a topic exchange, or the weight for a consistent hash.</summary>
    public string RoutingKey { get; }

    /// <summary>For a headers exchange: the headers that messages must have.</summary>
    /// <exception cref="ArgumentException">A header has the name <c>x-match</c>.</exception>
    public IReadOnlyDictionary<string, object>? Headers
    {
        get;
        init => field = value?.ContainsKey("x-match") != true ? value
            : throw new ArgumentException($"Set {nameof(MatchAny)} instead of the header x-match.", nameof(value));
    }

    /// <summary>Whether one of the <see cref="Headers"/> is enough. By default, all headers must match.</summary>
    public bool MatchAny { get; init; }

    /// <summary>Creates a binding to a queue or a stream.</summary>
    public static ExchangeBinding ToQueue(string exchange, string queue, string routingKey = "") =>
        new(exchange, routingKey) { Queue = RaftMQClient.Name(queue) };

    /// <summary>Creates a binding to another exchange.</summary>
    public static ExchangeBinding ToExchange(string exchange, string targetExchange, string routingKey = "") =>
        new(exchange, routingKey) { TargetExchange = RaftMQClient.Name(targetExchange) };

    internal CreateBindingRequest ToRequest() => new(
        Queue, TargetExchange, RoutingKey, MatchAny ? "any" : null,
        Headers is null ? null : ApiJson.ElementOf(WireValues.JsonOf(Headers)));

    internal bool Matches(BindingResponse binding) =>
        (binding.Queue, binding.ToExchange, binding.RoutingKey) == (Queue, TargetExchange, RoutingKey)
        && (binding.Match ?? "all") == (MatchAny ? "any" : "all")
        && JsonElement.DeepEquals(binding.Headers ?? NoHeaders, ToRequest().Headers ?? NoHeaders);
}
