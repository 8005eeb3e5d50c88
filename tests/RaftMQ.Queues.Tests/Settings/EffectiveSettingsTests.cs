using RaftMQ.Queues.Settings;
using static RaftMQ.Queues.QueueType;

namespace RaftMQ.Queues.Tests.Settings;

public sealed class EffectiveSettingsTests
{
    private const string AtLeastOnce = "dead-letter-strategy=at-least-once";

    [Fact]
    public void Each_setting_has_its_row_and_each_row_its_own_property()
    {
        SettingTable.Rows.Select(row => row.Setting).ShouldBe(Enum.GetValues<QueueSetting>().Skip(1));
        SettingTable.Rows.Select(row => row.Setting == QueueSetting.Stream ? "IsStream" : $"{row.Setting}")
            .Append("Type").Append("Item").Append("Default")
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
            CountedFailures = FailureCounting.None,
            RetryDelayMs = 0,
            IsolatePoison = false,
            AllOrNone = false,
            DeadLetterStrategy = DeadLetterStrategy.AtMostOnce,
            Overflow = QueueOverflow.DropOldest,
            MaxParked = 10_000,
            ConsumerTimeoutMs = 1_800_000,
        };

        Written.Queue(Classic).Settings.ShouldBe(classic);
        Written.Queue(Quorum).Settings
            .ShouldBe(classic with { Type = Quorum, MaxFailures = 21, CountedFailures = FailureCounting.AllReturns });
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
    [InlineData(Classic, "max-failures=3", "", "", "countedFailures", (long)FailureCounting.AllReturns)]
    [InlineData(Classic, "", "retry-delay=3", "", "countedFailures", (long)FailureCounting.AllReturns)]
    [InlineData(Classic, "counted-failures=failures", "max-failures=3", "", "countedFailures", (long)FailureCounting.Failures)]
    public void A_value_is_merged_as_its_row_says(
        QueueType type, string arguments, string policy, string ofOperator, string setting, long value) =>
        SettingTable.Rows.Single(row => row.Name == setting).Get(Of(type, arguments, policy, ofOperator)).ShouldBe(value);

    [Theory]
    [InlineData(Classic, "overflow=reject-publish", "overflow=drop-head", "", QueueOverflow.Reject)]
    [InlineData(Quorum, "overflow=reject-publish", "overflow=drop-head", "", QueueOverflow.DropOldest)]
    [InlineData(Classic, "", "overflow=drop-head", "overflow=reject-publish", QueueOverflow.Reject)]
    [InlineData(Classic, "overflow=drop-head", "dead-letter-exchange=x", "", QueueOverflow.DeadLetterOldest)]
    [InlineData(Classic, "overflow=reject-publish-dlx", "dead-letter-exchange=x", "", QueueOverflow.RejectAndDeadLetter)]
    [InlineData(Classic, "overflow=reject-publish-dlx", "", "", QueueOverflow.Reject)]
    [InlineData(Quorum, "overflow=reject-publish-dlx", "dead-letter-exchange=x", "", QueueOverflow.DeadLetterOldest)]
    public void The_overflow_mode_is_derived_after_the_merge(
        QueueType type, string arguments, string policy, string ofOperator, QueueOverflow overflow) =>
        Of(type, arguments, policy, ofOperator).Overflow.ShouldBe(overflow);

    [Theory]
    [InlineData(Quorum, AtLeastOnce, "overflow=reject-publish dead-letter-exchange=x", DeadLetterStrategy.AtLeastOnce)]
    [InlineData(Quorum, AtLeastOnce, "dead-letter-exchange=x", DeadLetterStrategy.AtMostOnce)]
    [InlineData(Quorum, AtLeastOnce, "overflow=reject-publish", DeadLetterStrategy.AtMostOnce)]
    [InlineData(Classic, "park-dead-letters=true", "", DeadLetterStrategy.Park)]
    public void At_least_once_needs_reject_publish_and_an_exchange(
        QueueType type, string arguments, string policy, DeadLetterStrategy strategy) =>
        Of(type, arguments, policy).DeadLetterStrategy.ShouldBe(strategy);

    [Fact]
    public void The_dead_letter_exchange_and_its_routing_key_are_merged_separately() =>
        Of(Classic, "dead-letter-exchange=own", "dead-letter-exchange=other dead-letter-routing-key=key").DeadLetters
            .ShouldBe(new DeadLetterTarget(Utf8Text.Of("own"), Utf8Text.Of("key")));

    [Fact]
    public void A_policy_of_v1_only_replaces_defaults_and_its_limit_drops_nothing()
    {
        SettingChanges settings = new SettingChanges().Set(QueueSetting.MaxMessages, 3).Set(QueueSetting.TimeToLiveMs, 5);
        var policy = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of("*"), 0, settings);

        QueueSettings merged = EffectiveSettings.Of(Written.Queue(Classic, "message-ttl=9"), policy, null);

        (merged.MaxMessages, merged.TimeToLiveMs, merged.Overflow).ShouldBe((3, 9, QueueOverflow.Reject));
    }

    [Theory]
    [InlineData("", 5, 5)]
    [InlineData("max-length-bytes=5", 5, 5)]
    [InlineData("max-length-bytes=9", 5, 5)]
    [InlineData("", 500, 100)]
    public void A_change_can_lower_the_retention_that_a_policy_gives_a_stream(string arguments, long changed, long effective)
    {
        Policy policy = Written.Policy("max-length-bytes=100");
        QueueDeclaration stream = Written.Queue(QueueType.Stream, arguments);
        EffectiveSettings.Of(stream, policy, null).MaxBytes.ShouldBe(100);

        stream = stream.With(new SettingChanges().Set(QueueSetting.MaxBytes, changed), policy);

        EffectiveSettings.Of(stream, policy, null).MaxBytes.ShouldBe(effective);
    }

    [Fact]
    public void A_native_queue_with_a_limit_still_refuses_under_a_lower_limit_of_RabbitMQ()
    {
        QueueSettings merged = EffectiveSettings.Of(
            QueueDeclaration.Of(new QueueSettings { MaxMessages = 8 }), Written.Policy("max-length=3"), null);

        merged.ShouldBe(new QueueSettings { MaxMessages = 3, Overflow = QueueOverflow.Reject });
    }

    [Theory]
    [InlineData(Classic, "delivery-limit=3", "x-delivery-limit")]
    [InlineData(Classic, "dead-letter-strategy=at-most-once", "x-dead-letter-strategy")]
    [InlineData(Classic, "max-age=1h", "x-max-age")]
    [InlineData(Classic, "message-ttl=315360000001", "x-message-ttl")]
    [InlineData(Classic, "single-active-consumer=1", "x-single-active-consumer")]
    [InlineData(Classic, "queue-version=3", "x-queue-version")]
    [InlineData(Classic, "retry-factor=11", "x-retry-factor")]
    [InlineData(Quorum, "max-priority=3", "x-max-priority")]
    [InlineData(Quorum, "queue-mode=lazy", "x-queue-mode")]
    [InlineData(Quorum, "quorum-initial-group-size=0", "x-quorum-initial-group-size")]
    [InlineData(Quorum, "delivery-limit=many unknown=1 max-in-memory-length=0", null)]
    public void Arguments_are_checked_for_the_type(QueueType type, string arguments, string? refused) =>
        (Written.Queue(type, arguments).Fault()?.Argument).ShouldBe(refused);

    [Theory]
    [InlineData(Classic, "overflow=drop-head", "", "x-overflow")]
    [InlineData(Classic, "queue-mode=lazy", "queue-mode=default", "x-queue-mode")]
    [InlineData(Classic, "", "max-failures=3", "x-max-failures")]
    [InlineData(Classic, "max-length=1 expires=2", "expires=2 max-length=1", null)]
    [InlineData(Classic, "consumer-timeout=1 unknown=1", "delivery-limit=3", null)]
    [InlineData(Quorum, "", "delivery-limit=20", "x-delivery-limit")]
    public void A_second_declaration_is_compared_by_its_arguments(QueueType type, string first, string second, string? differs) =>
        (Written.Queue(type, first).Difference(Written.Queue(type, second))?.Name).ShouldBe(differs);

    [Fact]
    public void A_change_through_v1_replaces_the_argument_and_keeps_the_others()
    {
        QueueDeclaration changed = Written.Queue(Classic, "max-length=5 message-ttl=7 unknown=1")
            .With(new SettingChanges().Set(QueueSetting.MaxMessages, 9).Set(QueueSetting.TimeToLiveMs, null));

        changed.CurrentArguments.ShouldBe(Written.Queue(Classic, "unknown=1 max-length=9 overflow=reject-publish").Arguments);
        changed.Settings.ShouldBe(Written.Queue(Classic, "max-length=9 overflow=reject-publish").Settings);
    }

    [Theory]
    [InlineData(Classic, "", QueueOverflow.Reject)]
    [InlineData(Quorum, "max-length=5000", QueueOverflow.Reject)]
    [InlineData(Classic, "overflow=drop-head", QueueOverflow.DropOldest)]
    public void A_limit_of_v1_drops_messages_only_if_a_mode_says_so(QueueType type, string arguments, QueueOverflow overflow)
    {
        SettingChanges limit = new SettingChanges().Set(QueueSetting.MaxBytes, 100);
        var policy = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of("*"), 0, limit);

        Written.Queue(type, arguments).With(limit).Settings.Overflow.ShouldBe(overflow);
        EffectiveSettings.Of(Written.Queue(type, arguments), policy, null).Overflow.ShouldBe(overflow);
    }

    [Theory]
    [InlineData(Classic)]
    [InlineData(Native)]
    public void A_change_that_names_an_overflow_mode_gets_it_under_a_policy(QueueType type)
    {
        QueueDeclaration queue = type == Native ? QueueDeclaration.Default : Written.Queue(type);
        SettingChanges reject = new SettingChanges().Set(QueueSetting.Overflow, (long)QueueOverflow.Reject);
        var ofV1 = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of("*"), 0, new SettingChanges().Set(QueueSetting.MaxMessages, 9));

        OverflowAfter(reject, Written.Policy("max-length=9")).ShouldBe(QueueOverflow.Reject);
        OverflowAfter(reject.Set(QueueSetting.MaxMessages, 500), ofV1).ShouldBe(QueueOverflow.Reject);

        QueueOverflow OverflowAfter(SettingChanges changes, Policy policy) =>
            EffectiveSettings.Of(queue.With(changes, policy), policy, null).Overflow;
    }

    [Theory]
    [InlineData("", QueueSetting.RetryDelayMs, 5_000L, 0L)]
    [InlineData("", QueueSetting.MaxMessages, 5L, null)]
    [InlineData("max-length=7", QueueSetting.MaxMessages, 5L, 7L)]
    [InlineData("message-ttl=7", QueueSetting.TimeToLiveMs, null, 7L)]
    [InlineData("max-length=7", QueueSetting.Overflow, (long)QueueOverflow.Reject, (long)QueueOverflow.DropOldest)]
    public void A_change_through_v1_can_be_undone(string arguments, QueueSetting setting, long? value, long? former)
    {
        QueueDeclaration written = Written.Queue(Classic, arguments);
        QueueDeclaration changed = written.With(new SettingChanges().Set(setting, value));
        changed.Difference(written).ShouldNotBeNull();

        changed.With(new SettingChanges().Set(setting, former)).ShouldBe(written);
    }

    private static QueueSettings Of(QueueType type, string arguments, string policy, string ofOperator = "") =>
        EffectiveSettings.Of(
            Written.Queue(type, arguments),
            policy.Length == 0 ? null : Written.Policy(policy),
            ofOperator.Length == 0 ? null : Written.Policy(ofOperator, isOperator: true));
}
