namespace RaftMQ.Queues.DeadLetters;

/// <summary>
/// A record of how often one queue has dead-lettered a message for one reason. Each such event is called a death. The record is
/// one item of the header <c>x-death</c>.
/// </summary>
/// <param name="FirstSeconds">The date of the first of these deaths, in seconds since 1970.</param>
/// <param name="Exchange">The exchange that the message came through before the first of these deaths; empty for the default
/// exchange.</param>
/// <param name="RoutingKey">The routing key of the message at that time.</param>
public readonly record struct Death(
    Utf8Text Queue,
    DeathReason Reason,
    int Count,
    long FirstSeconds,
    Utf8Text Exchange,
    Utf8Text RoutingKey)
{
    /// <summary>Whether the headers CC and BCC were also routing keys when the first of these deaths occurred.</summary>
    public bool HadMoreKeys { get; init; }

    /// <summary>Whether this record includes the very first death of the message.</summary>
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
