namespace RaftMQ.Queues.Exchanges;

/// <summary>A binding from an exchange to a queue or to another exchange.</summary>
/// <param name="Id">The id of the binding. A binding that is removed and added again gets a new id.</param>
/// <param name="RoutingKey">The routing key, or the pattern of a topic exchange.</param>
/// <param name="Arguments">The arguments that a headers exchange compares with the headers of a message.</param>
public sealed record BindingInfo(
    uint Id,
    uint VirtualHost,
    Utf8Text Exchange,
    Utf8Text Target,
    bool ToExchange,
    Utf8Text RoutingKey,
    FieldTable Arguments);
