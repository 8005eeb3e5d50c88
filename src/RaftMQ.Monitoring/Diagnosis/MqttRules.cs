namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>The rows of the <see cref="RuleTable"/> for the queues of MQTT, with their sentences.</summary>
internal static class MqttRules
{
    /// <summary>
    /// Two clients with one id take turns every few seconds. A single device on a bad network takes its session over, too, but
    /// only about once in a keep-alive.
    /// </summary>
    private const int ManyTakeovers = 5;

    public static Rule SharedClientId { get; } = new("shared-client-id", Targets.Queues, HasManyTakeovers, SharedClientIdText)
    {
        Scope = RuleScope.Mqtt,
        Bit = 24,
        Title = "MQTT clients share an id",
        Event = q => q.AnyClient,
        Weight = q => q.Activity.Takeovers!.CountAt(q.NowMs),
        Advice = q => [new("give each client its own id"), new("to see the connections", $"queue history {q.Argument}")],
    };

    public static Rule SessionFull { get; } = new("losing", Targets.Queues, IsSessionFull, SessionFullText)
    {
        Scope = RuleScope.Mqtt,
        Bit = 25,
        FormerState = "session-full",
        Title = "MQTT session drops messages",
        Weight = q => q.LostBy(DropReason.OverLimit),
        Advice = q =>
        [
            new("let the client read faster, or subscribe to less"),
            new(q.Settings.MaxMessages is null
                ? "to lose nothing, publish and subscribe with QoS 1" : "or raise mqtt.maxQueuedMessages, or the policy's limit"),
            .. IsOffline(q) && q.Role == QueueRole.Session
                ? [new("if the client will not come back", $"queue delete {q.Argument}")] : Array.Empty<AdviceStep>(),
        ],
    };

    public static Rule[] NormalStates { get; } =
    [
        new("retained", Targets.Queues, (in q) => q.Role == QueueRole.Retained ? Severity.Normal : null,
            q => $"the queue keeps the retained message of {Plural.Of(q.Counts.Total, "topic")} for new MQTT subscriptions")
        {
            Scope = RuleScope.Mqtt,
        },
        new("offline", Targets.Queues, (in q) => IsOffline(q) ? Severity.Normal : null, OfflineText) { Scope = RuleScope.Mqtt },
    ];

    private static bool IsOffline(in Facts q) =>
        q is { Role: QueueRole.Session, Queue.HasOwner: false } or { Role: QueueRole.SharedSubscription, Counts.Consumers: 0 };

    private static Severity? HasManyTakeovers(in Facts q) =>
        q.Queue.Activity.Takeovers?.CountAt(q.NowMs) >= ManyTakeovers ? Severity.Warning : null;

    /// <summary>A policy can make a full session refuse new messages, instead of dropping old ones.</summary>
    private static Severity? IsSessionFull(in Facts q) =>
        q.LostBy(DropReason.OverLimit) > 0 || q.Counts.FullQueues > 0 ? Severity.Warning : null;

    private static string SharedClientIdText(Facts q)
    {
        Takeovers takeovers = q.Queue.Activity.Takeovers!;
        string addresses = takeovers.Address == takeovers.FormerAddress ? $", both from {takeovers.Address}"
            : $", from {takeovers.FormerAddress} and {takeovers.Address}";
        return $"two clients seem to use the client id \"{MqttQueues.ClientIdOf(q.Name)}\"{(q.NamesClients ? addresses : "")}; "
            + $"they have disconnected each other {takeovers.CountAt(q.NowMs):N0} times in the last two minutes";
    }

    private static string SessionFullText(Facts q)
    {
        string who = q.Role == QueueRole.Session
            ? $"the session of the client \"{MqttQueues.ClientIdOf(q.Name)}\"" : "the shared subscription";
        string what = q.Counts.FullQueues > 0 ? "is full, and refuses new messages"
            : $"has reached its limit, and has dropped {Plural.Of(q.LostBy(DropReason.OverLimit), "old message")}";
        return $"{who} {what}, because {(IsOffline(q) ? "no client is connected" : "messages arrive faster than they are read")}";
    }

    private static string OfflineText(Facts q)
    {
        string waiting = Plural.Of(q.Waiting, "message waits", "messages wait");
        if (q.Role != QueueRole.Session)
        {
            return $"no member of the shared subscription is connected; {waiting}";
        }

        long offlineMs = Math.Max(0, q.NowMs - q.Queue.UsedAtMs);
        string end = q.Settings.ExpiresUnusedMs == MqttQueues.OpenEndedMs ? "stays unless the broker needs its room"
            : $"expires in {Sentences.Duration(Math.Max(0, q.Settings.ExpiresUnusedMs - offlineMs))}";
        return $"the client has been offline for {Sentences.Duration(offlineMs)}; {waiting}, and the session {end}";
    }
}
