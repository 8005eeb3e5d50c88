namespace RaftMQ.Queues;

/// <summary>How often a queue gave up a message for one reason.</summary>
/// <param name="Queue">The name of the queue.</param>
/// <param name="Reason">The reason.</param>
/// <param name="Count">How often.</param>
/// <param name="FirstSeconds">When it did so first, in seconds of log time.</param>
/// <param name="Exchange">The exchange that the message came through the first time; empty for the
/// default one.</param>
/// <param name="RoutingKey">Its routing key then.</param>
public readonly record struct Death(
    Utf8Text Queue,
    DeathReason Reason,
    int Count,
    long FirstSeconds,
    Utf8Text Exchange,
    Utf8Text RoutingKey)
{
    /// <summary>Whether the headers CC and BCC were routing keys then, too.</summary>
    public bool HadMoreKeys { get; init; }

    /// <summary>Whether it includes the very first death of the message.</summary>
    public bool IsFirst { get; init; }

    /// <summary>The reason as RabbitMQ names it in the header <c>x-death</c>.</summary>
    public string ReasonName => Reason switch
    {
        DeathReason.Expired => "expired",
        DeathReason.Rejected => "rejected",
        DeathReason.Failures => "delivery_limit",
        _ => "maxlen",
    };
}
