using RaftMQ.Queues.Properties;

namespace RaftMQ.Queues;

/// <summary>A binding.</summary>
/// <param name="Id">Its number. A binding that is removed and added again has another.</param>
/// <param name="VirtualHost">The number of its virtual host.</param>
/// <param name="Exchange">The exchange that it leads from.</param>
/// <param name="Target">The name of the queue or exchange that it leads to.</param>
/// <param name="ToExchange">Whether that is an exchange.</param>
/// <param name="RoutingKey">The routing key, or the pattern of a topic exchange.</param>
/// <param name="Arguments">What a headers exchange compares.</param>
public sealed record BindingInfo(
    uint Id,
    uint VirtualHost,
    Utf8Text Exchange,
    Utf8Text Target,
    bool ToExchange,
    Utf8Text RoutingKey,
    FieldTable Arguments);
