using RaftMQ.Queues.Administration;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using static RaftMQ.Queues.Settings.QueueType;

namespace RaftMQ.Queues.Tests.Settings;

public sealed class EffectiveSettingsTests
{
    private const string AtLeastOnce = "dead-letter-strategy=at-least-once";

    [Fact]
    public void Each_setting_has_its_row_and_each_row_its_own_property()
    {
        SettingTable.Rows.Select(row => row.Setting).ShouldBe(Enum.GetValues<QueueSetting>().Skip(1));
        SettingTable.Rows.Select(row => $"{row.Setting}")
            .Concat(["Type", "IsStream", "HidesFailures", "LimitsApplyToParked", "Item", "Default"])
            .ShouldBe(typeof(QueueSettings).GetProperties().Select(property => property.Name), ignoreOrder: true);
        SettingTable.Keys.Select(each => each.Key.Name).ShouldBeUnique();
    }

    [Fact]
    public void The_types_of_RabbitMQ_have_none_of_our_own_rules_by_default()
    {
        var classic = new QueueSettings
        {
            Type = Classic,
            MaxFailures = 0,
            RetryDelayMs = 0,
            IsolatePoison = false,
            AllOrNone = false,
            DeadLetterStrategy = DeadLetterStrategy.AtMostOnce,
            Overflow = QueueOverflow.DropOldest,
            MaxParked = null,
            ConsumerTimeoutMs = null,
        };

        Written.Queue(Classic).Settings.ShouldBe(classic);
        Written.Queue(Quorum).Settings
            .ShouldBe(classic with { Type = Quorum, MaxFailures = 21, ConsumerTimeoutMs = 1_800_000 });
    }

    [Theory]
    [InlineData(Classic, "max-length=8", "max-length=3", "", "maxMessages", 3L)]
    [InlineData(Classic, "max-length=3", "max-length=8", "", "maxMessages", 3L)]
    [InlineData(Classic, "max-length=8", "max-length=5", "max-length=2", "maxMessages", 2L)]
    [InlineData(Classic, "", "message-ttl=0", "message-ttl=9", "timeToLiveMs", 0L)]
    [InlineData(Classic, "expires=9", "expires=5", "", "expiresUnusedMs", 5L)]
    [InlineData(Classic, "consumer-timeout=3600000", "", "", "consumerTimeoutMs", 3_600_000L)]
    [InlineData(Quorum, "consumer-timeout=9", "consumer-timeout=5", "", "consumerTimeoutMs", 5L)]
    [InlineData(Quorum, "", "delivery-limit=50", "", "maxFailures", 51L)]
    [InlineData(Quorum, "delivery-limit=0", "delivery-limit=5", "", "maxFailures", 1L)]
    [InlineData(Quorum, "delivery-limit=-1", "", "", "maxFailures", 0L)]
    [InlineData(Quorum, "delivery-limit=-1", "delivery-limit=5", "", "maxFailures", 6L)]
    [InlineData(Quorum, "delivery-limit=5", "delivery-limit=-1", "delivery-limit=-2", "maxFailures", 6L)]
    [InlineData(Quorum, "delivery-limit=2147483647", "", "", "maxFailures", 0L)]
    [InlineData(Classic, "retry-delay=5", "retry-delay=3", "", "retryDelayMs", 5L)]
    [InlineData(Classic, "", "all-or-none=true", "", "allOrNone", 1L)]
    [InlineData(Quorum, "", "counted-failures=all-but-nacks", "", "countedFailures", (long)FailureCounting.AllButNacks)]
    public void A_value_is_merged_as_its_row_says(
        QueueType type, string arguments, string policy, string ofOperator, string setting, long value) =>
        SettingTable.Rows.Single(row => row.Name == setting).Get(Of(type, arguments, policy, ofOperator)).ShouldBe(value);

    [Theory]
    [InlineData(Classic, "overflow=reject-publish", "overflow=drop-head", "", QueueOverflow.Reject)]
    [InlineData(Quorum, "overflow=reject-publish", "overflow=drop-head", "", QueueOverflow.DropOldest)]
    [InlineData(Classic, "", "overflow=drop-head", "overflow=reject-publish", QueueOverflow.Reject)]
    [InlineData(Classic, "overflow=drop-head", "dead-letter-exchange=x", "", QueueOverflow.DropOldest)]
    [InlineData(Classic, "overflow=reject-publish-dlx", "dead-letter-exchange=x", "", QueueOverflow.RejectAndDeadLetter)]
    [InlineData(Quorum, "overflow=reject-publish-dlx", "dead-letter-exchange=x", "", QueueOverflow.DropOldest)]
    public void The_overflow_mode_is_derived_after_the_merge(
        QueueType type, string arguments, string policy, string ofOperator, QueueOverflow overflow) =>
        Of(type, arguments, policy, ofOperator).Overflow.ShouldBe(overflow);

    [Theory]
    [InlineData(Quorum, AtLeastOnce, "overflow=reject-publish dead-letter-exchange=x", DeadLetterStrategy.AtLeastOnce)]
    [InlineData(Quorum, AtLeastOnce, "dead-letter-exchange=x", DeadLetterStrategy.AtMostOnce)]
    [InlineData(Classic, "park-dead-letters=true", "", DeadLetterStrategy.Park)]
    public void At_least_once_needs_reject_publish(
        QueueType type, string arguments, string policy, DeadLetterStrategy strategy) =>
        Of(type, arguments, policy).DeadLetterStrategy.ShouldBe(strategy);

    [Fact]
    public void The_dead_letter_exchange_and_its_routing_key_are_merged_separately() =>
        Of(Classic, "dead-letter-exchange=own", "dead-letter-exchange=other dead-letter-routing-key=key").DeadLetters
            .ShouldBe(new DeadLetterTarget(Utf8Text.Of("own"), Utf8Text.Of("key")));

    [Theory]
    [InlineData("", "", null, "", 10L, SettingOrigin.Preset)]
    [InlineData("", "max-failures=30", null, "", 30L, SettingOrigin.Policy)]
    [InlineData("", "", null, "max-failures=30", 10L, SettingOrigin.Preset)]
    [InlineData("", "", null, "max-failures=3", 3L, SettingOrigin.OperatorPolicy)]
    [InlineData("unknown=1", "", null, "", 0L, SettingOrigin.Default)]
    [InlineData("unknown=1", "", null, "max-failures=30", 30L, SettingOrigin.OperatorPolicy)]
    [InlineData("max-failures=5", "max-failures=5", null, "", 5L, SettingOrigin.Argument)]
    [InlineData("max-failures=5", "max-failures=4", null, "", 4L, SettingOrigin.Policy)]
    [InlineData("max-failures=5", "max-failures=4", 9L, "", 9L, SettingOrigin.Override)]
    [InlineData("max-failures=5", "max-failures=4", 0L, "", 0L, SettingOrigin.Override)]
    [InlineData("max-failures=5", "", 5L, "max-failures=7", 5L, SettingOrigin.Override)]
    [InlineData("max-failures=5", "max-failures=4", 0L, "max-failures=7", 7L, SettingOrigin.OperatorPolicy)]
    public void Each_value_names_the_layer_that_has_set_it(
        string arguments, string policy, long? overridden, string ofOperator, long value, SettingOrigin origin)
    {
        SettingLayers layers = LayersOf(Classic, arguments, policy, ofOperator);
        layers = arguments.Length == 0 ? layers with { Declaration = QueueDeclaration.WithPresets(Classic) } : layers;

        var effective = new EffectiveSettings(
            overridden is null ? layers : layers.With(new SettingChanges().Set(QueueSetting.MaxFailures, overridden)));

        (effective.Values[QueueSetting.MaxFailures], effective.OriginOf(QueueSetting.MaxFailures)).ShouldBe((value, origin));
    }

    [Theory]
    [InlineData(Classic, "max-length=5", "")]
    [InlineData(Classic, "max-length=5 dead-letter-exchange=x", "overflow=reject-publish-dlx message-ttl=7")]
    [InlineData(Quorum, $"{AtLeastOnce} overflow=reject-publish dead-letter-exchange=x", "delivery-limit=3")]
    [InlineData(Quorum, "delayed-retry-type=failed delayed-retry-min=5", "")]
    [InlineData(QueueType.Stream, "max-length-bytes=9", "max-length-bytes=100")]
    public void An_override_changes_only_its_setting_and_can_be_removed(QueueType type, string arguments, string policy)
    {
        SettingLayers declared = LayersOf(type, arguments, policy);
        QueueSettings before = declared.ToSettings();
        foreach (SettingRow row in SettingTable.Rows.Where(row => row.IsOf(type) && row.Setting != QueueSetting.DeadLetters))
        {
            foreach (long value in (long[])[row.Range.Min, row.Range.Min + 1, row.Range.Max])
            {
                SettingLayers changed = declared.With(new SettingChanges().Set(row.Setting, value));

                (changed.ToSettings() with { LimitsApplyToParked = true }).ShouldBe(row.With(before, value));
                changed.With(new SettingChanges(), removed: [row.Setting]).ShouldBe(declared);
            }
        }
    }

    [Theory]
    [InlineData("", "", true)]
    [InlineData("max-parked=99", "", false)]
    [InlineData("max-parked=99", "max-length-bytes=5", true)]
    public void A_limit_of_parked_messages_replaces_the_length_limits_except_those_of_an_operator(
        string arguments, string ofOperator, bool apply) =>
        Of(Classic, arguments, "max-length=3", ofOperator).LimitsApplyToParked.ShouldBe(apply);

    [Theory]
    [InlineData(Classic, "max-length=3")]
    [InlineData(Quorum, "max-length=3 overflow=reject-publish-dlx")]
    public void A_queue_with_the_presets_refuses_under_the_limit_of_a_policy(QueueType type, string policy) =>
        new SettingLayers(QueueDeclaration.WithPresets(type)) { Policy = Written.Policy(policy) }.ToSettings()
            .ShouldBe(QueueDeclaration.WithPresets(type).Settings with { MaxMessages = 3, Overflow = QueueOverflow.Reject });

    [Theory]
    [InlineData("delayed-retry-type=all delayed-retry-min=5", "", "", DelayedReturns.All, 5, 5)]
    [InlineData("delayed-retry-type=all delayed-retry-min=5 retry-delay=2 max-retry-delay=3", "", "", DelayedReturns.All, 5, 5)]
    [InlineData("delayed-retry-min=5", "delayed-retry-type=failed delayed-retry-min=7", "", DelayedReturns.Failed, 5, 5)]
    [InlineData(
        "delayed-retry-type=all delayed-retry-min=9 delayed-retry-max=90", "delayed-retry-type=returned delayed-retry-min=7",
        "delayed-retry-max=50", DelayedReturns.Returned, 7, 50)]
    public void The_delayed_retry_of_RabbitMQ_is_a_linear_retry_delay_that_counts_no_nack(
        string arguments, string policy, string ofOperator, DelayedReturns returns, long minMs, long maxMs) =>
        Of(Quorum, arguments, policy, ofOperator).ShouldBe(EffectiveSettings.DefaultsOf(Quorum) with
        {
            DelayedReturns = returns,
            RetryDelayMs = minMs,
            MaxRetryDelayMs = maxMs,
            RetryFactor = null,
            CountedFailures = FailureCounting.AllButNacks,
        });

    [Theory]
    [InlineData("retry-delay=9 max-retry-delay=5", "the part of retryDelayMs above 5 ms")]
    [InlineData("retry-delay=9 max-retry-delay=0", "retryDelayMs (it needs")]
    public void Only_the_excess_of_a_capped_retry_delay_has_no_effect(string arguments, string named) =>
        new EffectiveSettings(LayersOf(Classic, arguments)).Idle.ShouldHaveSingleItem().ShouldStartWith(named);

    [Theory]
    [InlineData(Quorum, "delayed-retry-type=all", "delayedReturns")]
    [InlineData(Quorum, "delayed-retry-min=5", "delayed-retry-min")]
    [InlineData(Classic, "delayed-retry-type=all", "x-delayed-retry-type")]
    [InlineData(Quorum, "consumer-disconnected-timeout=5", "x-consumer-disconnected-timeout")]
    [InlineData(Classic, "group-by-routing-key=true", "groupByRoutingKey")]
    [InlineData(Classic, "overflow=reject-publish-dlx", "overflow")]
    [InlineData(Quorum, "overflow=reject-publish-dlx dead-letter-exchange=x", "reject-publish-dlx")]
    [InlineData(Quorum, $"{AtLeastOnce} dead-letter-exchange=x", "at-least-once")]
    [InlineData(Quorum, $"{AtLeastOnce} overflow=reject-publish", "deadLetterStrategy")]
    public void An_argument_that_cannot_act_is_named(QueueType type, string arguments, string named)
    {
        var effective = new EffectiveSettings(LayersOf(type, arguments));

        effective.Idle.ShouldHaveSingleItem().ShouldStartWith(named);
        (effective.Values.RetryDelayMs, effective.Values.CountedFailures).ShouldBe((0, FailureCounting.AllReturns));
    }

    [Theory]
    [InlineData(Classic, "delivery-limit=3", "x-delivery-limit")]
    [InlineData(Classic, "dead-letter-strategy=at-most-once", "x-dead-letter-strategy")]
    [InlineData(Classic, "max-age=1h", "x-max-age")]
    [InlineData(Classic, "message-ttl=315360000001", "x-message-ttl")]
    [InlineData(Classic, "single-active-consumer=1", "x-single-active-consumer")]
    [InlineData(Classic, "queue-version=3", "x-queue-version")]
    [InlineData(Classic, "retry-factor=11", null)]
    [InlineData(Quorum, "max-priority=3", "x-max-priority")]
    [InlineData(Quorum, "queue-mode=lazy", "x-queue-mode")]
    [InlineData(Quorum, "quorum-initial-group-size=0", "x-quorum-initial-group-size")]
    [InlineData(Quorum, "delayed-retry-type=sometimes", "x-delayed-retry-type")]
    [InlineData(Quorum, "delayed-retry-min=0", "x-delayed-retry-min")]
    [InlineData(Classic, "delayed-retry-type=sometimes delayed-retry-max=0 consumer-disconnected-timeout=5", null)]
    [InlineData(Quorum, "delivery-limit=many unknown=1 max-in-memory-length=0", null)]
    public void Arguments_are_checked_for_the_type(QueueType type, string arguments, string? refused) =>
        (Written.Queue(type, arguments).Fault()?.Argument).ShouldBe(refused);

    [Theory]
    [InlineData(60000.0, "'60000.0'")]
    [InlineData(1.5, "'1.5'")]
    public void A_refused_number_is_quoted_with_its_point(double number, string quoted)
    {
        var declaration = new QueueDeclaration(
            Classic, FieldTable.Of([new("x-message-ttl", number)]), durable: true, autoDelete: false);

        declaration.Fault()!.Value.Advice.ShouldEndWith($", not {quoted}");
    }

    [Theory]
    [InlineData(Classic, "overflow=drop-head", "", "x-overflow")]
    [InlineData(Classic, "queue-mode=lazy", "queue-mode=default", "x-queue-mode")]
    [InlineData(Classic, "", "max-failures=3", null)]
    [InlineData(Classic, "max-length=1 expires=2", "expires=2 max-length=1", null)]
    [InlineData(Classic, "consumer-timeout=1 unknown=1", "delivery-limit=3", null)]
    [InlineData(Quorum, "", "delivery-limit=20", "x-delivery-limit")]
    public void A_second_declaration_is_compared_by_its_arguments(QueueType type, string first, string second, string? differs) =>
        (Written.Queue(type, first).Difference(Written.Queue(type, second), comparesOwn: false)?.Name).ShouldBe(differs);

    [Fact]
    public void No_value_of_an_own_argument_is_refused_and_an_invalid_one_is_named_and_changes_nothing()
    {
        RabbitKey[] own = [.. SettingTable.Keys.Select(each => each.Key).Where(key => key.IsOwn)];
        own.ShouldContain(key => key.Argument == "x-retry-delay");
        string[] values = ["5s", "-1", "0", "1", "11", "true", $"{long.MaxValue}"];
        foreach ((QueueType type, RabbitKey key, string value) in
            from type in Enum.GetValues<QueueType>() from key in own from value in values select (type, key, value))
        {
            QueueDeclaration declaration = Written.Queue(type, $"{key.Name}={value}");
            bool isValid = key.IsArgumentOf(type)
                && key.Values.Accepts(KeyValues.Of(RabbitKey.Index(declaration.Arguments)[key.Argument]));

            declaration.Fault().ShouldBeNull();
            new EffectiveSettings(new(declaration)).Idle.Count(text => text.StartsWith(key.Argument, StringComparison.Ordinal))
                .ShouldBe(isValid ? 0 : 1, $"{key.Name}={value}");
            (isValid || declaration.Settings == EffectiveSettings.DefaultsOf(type)).ShouldBeTrue();
        }
    }

    [Theory]
    [InlineData(3, 5)]
    [InlineData(4, 7)]
    public void Own_arguments_are_not_compared_and_the_last_value_applies(int version, long delayMs)
    {
        var engine = new TestEngine(version);
        engine.Do(new DeclareQueue(QueueName.Of("a"), Written.Queue(Classic, "retry-delay=5")));

        engine.Do(new DeclareQueue(QueueName.Of("a"), Written.Queue(Classic, "retry-delay=7"))).Refusal.ShouldBe(Refusal.None);

        engine.Do(new DeclareQueue(QueueName.Of("a"), Written.Queue(Classic))).Refusal.ShouldBe(Refusal.None);
        engine.Queue("a").Settings.RetryDelayMs.ShouldBe(delayMs);
    }

    [Fact]
    public void An_own_argument_reaches_a_queue_with_presets_but_replaces_no_override()
    {
        var engine = new TestEngine();
        var name = QueueName.Of("a");
        engine.Do(new DeclareQueue(name, QueueDeclaration.WithPresets(Classic)));
        engine.Do(new ChangeQueue(name, new SettingChanges().Set(QueueSetting.MaxPerGroup, 3)));

        engine.Do(new DeclareQueue(name, Written.Queue(Classic, "deduplication-window=9 max-per-group=1")));

        (engine.Queue("a").Settings.DeduplicationWindowMs, engine.Queue("a").Settings.MaxPerGroup).ShouldBe((9, 3));
    }

    [Fact]
    public void The_last_value_of_an_own_argument_applies_to_a_queue_with_presets()
    {
        var engine = new TestEngine();
        var name = QueueName.Of("a");
        engine.Do(new DeclareQueue(name, QueueDeclaration.WithPresets(Classic)));

        engine.Do(new DeclareQueue(name, Written.Queue(Classic, "retry-delay=5")));
        engine.Do(new DeclareQueue(name, Written.Queue(Classic, "retry-delay=7")));

        engine.Queue("a").Settings.ShouldBe(QueueSettings.Default with { RetryDelayMs = 7 });
        engine.Queue("a").Layers.Overrides.IsEmpty.ShouldBeTrue();
    }

    private static QueueSettings Of(QueueType type, string arguments, string policy, string ofOperator = "") =>
        LayersOf(type, arguments, policy, ofOperator).ToSettings();

    private static SettingLayers LayersOf(QueueType type, string arguments, string policy = "", string ofOperator = "") =>
        new(Written.Queue(type, arguments))
        {
            Policy = policy.Length == 0 ? null : Written.Policy(policy),
            OperatorPolicy = ofOperator.Length == 0 ? null : Written.Policy(ofOperator, isOperator: true),
        };
}
