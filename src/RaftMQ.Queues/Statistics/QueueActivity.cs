namespace RaftMQ.Queues.Statistics;

/// <summary>What has happened in a queue lately. Not replicated, and no rule reads it. All times are log times.</summary>
public sealed class QueueActivity
{
    /// <summary>From this many attempts on, a message is <see cref="Repeated"/>.</summary>
    public const int ManyAttempts = 4;

    /// <summary>The window of the recent arrivals of a queue, and of the recent deliveries to a consumer without acks.</summary>
    public const int WindowMs = 5 * 60_000;

    private const int MaxGivenUp = 20;
    private const int MaxSources = 8;

    /// <summary>A message that is delivered within this time has not waited for a consumer.</summary>
    private const int PromptMs = 2_000;

    private Loss[]? _losses;
    private KeyFlow[] _sources = [];
    private SettingSource[] _settings = [];
    private SlidingCount _arrivals;

    /// <summary>The messages that the queue has got in the last five to ten minutes.</summary>
    public SlidingCount Arrivals => _arrivals;

    /// <summary>0 if no message has arrived.</summary>
    public long FirstArrivalMs { get; private set; }

    /// <summary>Up to eight routing keys with which the latest messages were published.</summary>
    public ReadOnlySpan<KeyFlow> Sources => _sources;

    /// <summary>Null if the queue had no backlog, or no working consumer, at the last measurement.</summary>
    public BacklogGrowth? Growth { get; private set; }

    /// <summary>The longest time between the publish and the first delivery of a message.</summary>
    public Peak LongestWait { get; private set; }

    /// <summary>All deliveries of messages that had not waited, whatever the pauses between them.</summary>
    public Streak ImmediateDeliveries { get; private set; }

    /// <summary>The time between the publish and the ack of the message that was acked last.</summary>
    public long AcceptedAfterMs { get; private set; }

    /// <summary>The longest time for which a consumer had messages, settled none, and then acked or rejected one.</summary>
    public Peak LongestJob { get; internal set; }

    /// <summary>The time of the last delivery; 0 for none.</summary>
    public long DeliveredAtMs { get; internal set; }

    /// <summary>When a client last acknowledged or returned a message; 0 for never.</summary>
    public long SettledAtMs { get; internal set; }

    /// <summary>
    /// The number of recent messages that were rejected or have failed too often, minus the number of acked messages. At most 20,
    /// so that the count soon falls when the consumers recover.
    /// </summary>
    public Streak GivenUp { get; private set; }

    /// <summary>The unacked message with the most delivery attempts, among the messages that have had many attempts.</summary>
    public RepeatedMessage? Repeated { get; internal set; }

    /// <summary>Only for an MQTT session; null if no connection has taken the session from another one.</summary>
    public Takeovers? Takeovers { get; internal set; }

    /// <summary>For an MQTT session: when its client has connected, and when the client has last published.</summary>
    internal (long ConnectedMs, long PublishedMs) Client { get; set; }

    /// <summary>
    /// Whether the last consumer has left involuntarily, for example by a broken connection, or the queue was deleted
    /// automatically.
    /// </summary>
    internal bool HasEndedByForce { get; set; }

    /// <summary>The drops for one of the reasons up to <see cref="DropReason.DeadLetterLost"/>.</summary>
    public Loss LostBy(DropReason reason) => _losses?[(int)reason] ?? default;

    /// <summary>To find the origin of a setting takes long, so the result is kept until the layers change.</summary>
    /// <param name="setting">The time to live, or a length limit.</param>
    public SettingSource SourceOf(SettingLayers layers, QueueSetting setting)
    {
        _settings = _settings is [var first, ..] && ReferenceEquals(first.Layers, layers) ? _settings : [];
        foreach (SettingSource known in _settings)
        {
            if (known.Setting == setting)
            {
                return known;
            }
        }

        _settings = [.. _settings, SettingSource.Of(layers, setting)];
        return _settings[^1];
    }

    /// <param name="backlog">The messages that wait for a consumer, or for an ack.</param>
    internal void CountArrival(long backlog, long nowMs)
    {
        if (nowMs / BacklogGrowth.IntervalMs != _arrivals.LastMs / BacklogGrowth.IntervalMs
            && (backlog > 0 || Growth is not null))
        {
            bool isConsumed = SettledAtMs > 0 && nowMs - SettledAtMs < WindowMs;
            Growth = isConsumed ? BacklogGrowth.After(Growth, backlog, LongestWait.DurationMs, nowMs) : null;
        }

        FirstArrivalMs = FirstArrivalMs == 0 ? nowMs : FirstArrivalMs;
        _arrivals.Add(nowMs, WindowMs);
    }

    /// <summary>A further key replaces the key that has been silent for the longest time.</summary>
    internal void AddSource(KeyFlow flow)
    {
        int oldest = 0;
        for (int i = 0; i < _sources.Length; i++)
        {
            if (_sources[i] == flow)
            {
                return;
            }

            oldest = _sources[i].LastMs < _sources[oldest].LastMs ? i : oldest;
        }

        if (_sources.Length < MaxSources)
        {
            _sources = [.. _sources, flow];
        }
        else
        {
            _sources[oldest] = flow;
        }
    }

    internal void CountFirstDelivery(long waitedMs, long nowMs)
    {
        LongestWait = LongestWait.With(waitedMs, nowMs);
        if (waitedMs <= PromptMs)
        {
            Streak before = ImmediateDeliveries;
            ImmediateDeliveries = new(before.Count + 1, before.Count == 0 ? nowMs : before.FirstMs, nowMs);
        }
    }

    internal void CountGivenUp(long nowMs) => GivenUp = GivenUp.Plus(GivenUp.CountAt(nowMs) < MaxGivenUp ? 1 : 0, nowMs);

    internal void CountAccepted(long ageMs)
    {
        GivenUp = GivenUp with { Count = Math.Max(GivenUp.Count - 1, 0) };
        AcceptedAfterMs = ageMs;
    }

    /// <param name="accepted">How many messages of the queue were ever acked.</param>
    internal void Count(DropReason reason, DropSetting? setting, long accepted, long nowMs)
    {
        if (reason <= DropReason.DeadLetterLost)
        {
            _losses ??= new Loss[(int)DropReason.DeadLetterLost + 1];
            _losses[(int)reason] = _losses[(int)reason].Plus(accepted, nowMs) with { Setting = setting };
        }
    }
}

/// <summary>The recent drops of a queue that have one reason. All times are log times in milliseconds.</summary>
public readonly record struct Loss
{
    /// <summary>A smaller share of the messages is an exception, such as the invalid messages that a consumer rejects.</summary>
    public const double LargeShare = 0.1;

    /// <summary>The share of the drops is measured over about this many acks.</summary>
    private const int Window = 100;

    private const int MaxPauseMs = 15_000;
    private const int SteadyMs = 60_000;

    public Streak Drops { get; private init; }

    /// <summary>The setting that has caused the last drop; null unless a time to live or a length limit has caused it.</summary>
    public DropSetting? Setting { get; init; }

    /// <summary>A moving count of the drops. It decays exponentially with the number of acks.</summary>
    private double Score { get; init; }

    private long Accepted { get; init; }

    private long? LargeAtMs { get; init; }

    private long SteadySinceMs { get; init; }

    private long? SteadyAtMs { get; init; }

    /// <summary>Whether the queue has dropped for a minute without a pause, at some time in the last ten minutes.</summary>
    public bool WasContinuous(long nowMs) => nowMs - SteadyAtMs < Streak.MaxPauseMs;

    /// <summary>Whether the drops were a large share of the messages, at some time in the last ten minutes.</summary>
    /// <param name="accepted">How many messages of the queue were ever acked.</param>
    public bool IsLarge(long accepted, long nowMs) => nowMs - LargeAtMs < Streak.MaxPauseMs
        || (Drops.CountAt(nowMs) is > 0 and var count && count >= LargeShare * (accepted + count));

    internal Loss Plus(long accepted, long nowMs)
    {
        double score = 1 + (Drops.CountAt(nowMs) == 0 ? 0 : Score * Math.Exp((double)(Accepted - accepted) / Window));
        long steadySinceMs = Drops.Count > 0 && nowMs - Drops.LastMs < MaxPauseMs ? SteadySinceMs : nowMs;
        return new Loss
        {
            Drops = Drops.Plus(1, nowMs),
            SteadySinceMs = steadySinceMs,
            SteadyAtMs = nowMs - steadySinceMs >= SteadyMs ? nowMs : SteadyAtMs,
            Score = score,
            Accepted = accepted,
            LargeAtMs = score >= LargeShare * (Window + score) ? nowMs : LargeAtMs,
        };
    }
}

/// <summary>A time to live or a length limit that has dropped a message, and where it comes from.</summary>
/// <param name="Value">In milliseconds, messages or bytes.</param>
/// <param name="Source">Null for a time to live that the publisher has set.</param>
public readonly record struct DropSetting(long Value, SettingSource? Source);

/// <summary>The layer of a queue from which a setting comes.</summary>
/// <param name="Layers">All layers of the queue at that time.</param>
/// <param name="Text">The setting, its value and its origin in words, for events.</param>
public sealed record SettingSource(SettingLayers Layers, QueueSetting Setting, SettingOrigin Origin, Utf8Text Text)
{
    /// <summary>Whether a policy that names only this queue has set the value.</summary>
    public bool IsOfExactPolicy => Origin == SettingOrigin.Policy && Layers.Policy!.ExactName is not null;

    /// <summary>
    /// Why a queue has deleted itself, and where to change that. It names every layer with an expiry, because the next one acts
    /// as soon as the first is gone.
    /// </summary>
    internal static Utf8Text OfDeletion(Queue queue, EventCause cause)
    {
        SettingLayers layers = queue.Layers;
        QueueSetting setting = cause == EventCause.Unused ? QueueSetting.ExpiresUnusedMs : QueueSetting.AutoDelete;
        if (cause is not (EventCause.Unused or EventCause.LastConsumerLeft) || !(queue.Settings[setting] > 0))
        {
            return default;
        }

        if (queue.Settings.ExpiresUnusedMs == MqttQueues.OpenEndedMs)
        {
            return Utf8Text.Of("other clients needed the room of this MQTT session");
        }

        (SettingChanges? Layer, string Place)[] places =
        [
            (layers.OperatorPolicy?.Settings, $"by the operator policy {layers.OperatorPolicy?.Name}"),
            (layers.Overrides, queue.Claim is null ? "in its settings" : "by its MQTT client or by mqtt.maxSessionExpiryMs"),
            (queue.Claim is null ? layers.Policy?.Settings : null, $"by the policy {layers.Policy?.Name}"),
            (layers.Declaration.Keys.Settings, "in its declaration"),
        ];
        IEnumerable<string> named =
            places.Where(each => each.Layer is { } layer && layer.TryGet(setting, out long? value) && value > 0)
                .Select(each => each.Place);
        return Utf8Text.Of($"{(cause == EventCause.Unused ? "its expiry" : "auto-delete")} is set {string.Join(" and ", named)}");
    }

    internal static SettingSource Of(SettingLayers layers, QueueSetting setting)
    {
        var settings = new EffectiveSettings(layers);
        SettingOrigin origin = settings.OriginOf(setting);
        string what = setting switch
        {
            QueueSetting.TimeToLiveMs => FormattableString.Invariant($"the time to live is {settings.Values[setting]:N0} ms"),
            QueueSetting.MaxBytes => FormattableString.Invariant($"the limit is {settings.Values[setting]:N0} bytes"),
            _ when settings.Values[setting] == 1 => "the limit is 1 message",
            _ => FormattableString.Invariant($"the limit is {settings.Values[setting]:N0} messages"),
        };
        string who = origin switch
        {
            SettingOrigin.Policy => $"by the policy {layers.Policy!.Name}",
            SettingOrigin.OperatorPolicy => $"by the operator policy {layers.OperatorPolicy!.Name}",
            SettingOrigin.Override => "in the settings of the queue",
            _ => "in the declaration of the queue",
        };
        return new(layers, setting, origin, Utf8Text.Of($"{what}, set {who}"));
    }
}

/// <summary>A time in which the backlog of a queue has risen from each minute to the next, although consumers work.</summary>
/// <param name="SinceMs">The log time at which the growth began.</param>
/// <param name="FirstBacklog">The number of waiting and unacked messages at that time.</param>
/// <param name="UsualWaitMs">The <see cref="QueueActivity.LongestWait"/> at that time.</param>
/// <param name="LastMs">The log time of the last measurement. Only an arriving message causes a measurement.</param>
public sealed record BacklogGrowth(long SinceMs, long FirstBacklog, long UsualWaitMs, long LastMs, long LastBacklog)
{
    public const int IntervalMs = 60_000;

    internal static BacklogGrowth? After(BacklogGrowth? former, long backlog, long longestWaitMs, long nowMs) => former switch
    {
        _ when backlog == 0 => null,
        { } rising when backlog > rising.LastBacklog => rising with { LastMs = nowMs, LastBacklog = backlog },
        _ => new(nowMs, backlog, Math.Min(longestWaitMs, former?.UsualWaitMs ?? long.MaxValue), nowMs, backlog),
    };
}

/// <summary>How often lately a connection has taken an MQTT session from a client that was still there.</summary>
/// <param name="Address">The address of the last connection that took the session.</param>
/// <param name="FormerAddress">The address of the connection that took the session before that one.</param>
public sealed record Takeovers(SlidingCount Recent, Utf8Text Address, Utf8Text FormerAddress)
{
    private const int WindowMs = 60_000;

    /// <summary>The takeovers of the last one or two minutes.</summary>
    public long CountAt(long nowMs) => Recent.CountAt(nowMs, WindowMs);

    /// <summary>
    /// Records a takeover. It counts only if the replaced client was active, or if two addresses alternate. A device that slept
    /// with an open socket takes over its own session when it wakes, and that does not count.
    /// </summary>
    /// <param name="wasActive">Whether the replaced connection has shown lately that its client was there.</param>
    internal static Takeovers After(Takeovers? former, Utf8Text address, bool wasActive, long nowMs)
    {
        SlidingCount recent = former?.Recent ?? default;
        bool takeTurns = former is not null && address == former.FormerAddress && address != former.Address;
        if (wasActive || takeTurns)
        {
            recent.Add(nowMs, WindowMs);
        }

        return new Takeovers(recent, address.Copy(), former?.Address ?? default);
    }
}

/// <summary>A message that is delivered again and again.</summary>
/// <param name="Deliveries">How often the message was delivered since it last entered the queue.</param>
/// <param name="Rounds">How often the queue has rejected the message before, and has got it back from a retry queue.</param>
/// <param name="AtMs">The log time of the last delivery.</param>
public readonly record struct RepeatedMessage(Message Message, ulong Position, int Deliveries, int Rounds, long AtMs)
{
    /// <summary>The queue from which the message has come back as a dead letter; empty for none.</summary>
    public Utf8Text RetryQueue { get; init; }

    public long Attempts => (long)Deliveries + Rounds;
}
