using RaftMQ.Queues.Administration;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;

namespace RaftMQ.Queues.Tests.Administration;

/// <summary>Changes of settings and limits.</summary>
public sealed class QueueChangesTests
{
    private static readonly QueueName Name = QueueName.Of("a");
    private readonly TestEngine _engine = new();

    private static readonly QueueSetting[] Numbers =
        [.. Enum.GetValues<QueueSetting>().Except([QueueSetting.None, QueueSetting.DeadLetters])];

    public static TheoryData<QueueSetting> Settings => [.. Numbers];

    public static TheoryData<EngineLimit> Limits => [.. Enum.GetValues<EngineLimit>().Skip(1)];

    [Theory]
    [MemberData(nameof(Settings))]
    public void A_change_of_one_setting_leaves_the_others(QueueSetting setting)
    {
        _engine.Declare("a");
        var highest = new SettingChanges();
        foreach (QueueSetting each in Numbers)
        {
            highest.Set(each, QueueSettings.RangeOf(each).Max);
        }

        _engine.Do(new ChangeQueue(Name, highest));
        ValueRange range = QueueSettings.RangeOf(setting);
        long? value = range.MayBeNull ? null : range.Min;

        _engine.Do(new ChangeQueue(Name, new SettingChanges().Set(setting, value))).Refusal.ShouldBe(Refusal.None);

        foreach (QueueSetting each in Numbers)
        {
            _engine.Queue("a").Settings[each].ShouldBe(each == setting ? value : QueueSettings.RangeOf(each).Max);
        }
    }

    [Theory]
    [MemberData(nameof(Limits))]
    public void A_change_of_one_limit_leaves_the_others(EngineLimit limit)
    {
        var highest = new LimitChanges();
        foreach (EngineLimit each in Enum.GetValues<EngineLimit>().Skip(1))
        {
            highest.Set(each, EngineLimits.RangeOf(each).Max);
        }

        _engine.Do(new ChangeLimits(highest));
        long value = EngineLimits.RangeOf(limit).Min;

        _engine.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

        foreach (EngineLimit each in Enum.GetValues<EngineLimit>().Skip(1))
        {
            _engine.Engine.Limits[each].ShouldBe(each == limit ? value : EngineLimits.RangeOf(each).Max);
        }
    }

    [Fact]
    public void Values_outside_their_range_are_refused_at_once()
    {
        var settings = new SettingChanges();
        Should.Throw<ArgumentOutOfRangeException>(() => settings.Set(QueueSetting.RetryFactor, 0));
        Should.Throw<ArgumentOutOfRangeException>(() => settings.Set(QueueSetting.MaxPriority, 256));
        Should.Throw<ArgumentOutOfRangeException>(() => settings.Set(QueueSetting.MaxFailures, null));
        Should.Throw<ArgumentOutOfRangeException>(() => settings.Set((QueueSetting)200, 0));
        Should.Throw<ArgumentOutOfRangeException>(() => new LimitChanges().Set(EngineLimit.WorkPerTurn, 0));
    }

    [Fact]
    public void The_first_entry_of_a_cluster_sets_its_limits()
    {
        var engine = new QueueEngine();
        var limits = new EngineLimits { MaxQueues = 7, MaxBytes = 1_000, IdempotencyKeyWindowMs = 5 };
        var results = new EngineResults();

        engine.Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new ChangeLimits(LimitChanges.To(limits)))), results);

        results.Requests.ShouldHaveSingleItem().Refusal.ShouldBe(Refusal.None);
        engine.Limits.ShouldBe(limits);
    }

    [Fact]
    public void A_queue_under_a_policy_accepts_its_declared_and_its_effective_settings()
    {
        DeclareUnderPolicy();

        _engine.Do(new DeclareQueue(Name, QueueSettings.Default)).Refusal.ShouldBe(Refusal.None);
        _engine.Do(new DeclareQueue(Name, _engine.Queue("a").Settings)).Refusal.ShouldBe(Refusal.None);
        _engine.Do(new DeclareQueue(Name, QueueSettings.Default with { MaxMessages = 6 }))
            .Refusal.ShouldBe(Refusal.SettingsDiffer);

        _engine.Queue("a").Layers.Overrides.IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_declaration_is_compared_without_presets_and_overrides()
    {
        _engine.Declare("a");
        _engine.Do(new ChangeQueue(Name, new SettingChanges().Set(QueueSetting.MaxMessages, 5)));

        Declare(Written.Queue(QueueType.Classic)).ShouldBe(Refusal.None);
        Declare(QueueDeclaration.WithPresets(QueueType.Classic)).ShouldBe(Refusal.None);
        Declare(Written.Queue(QueueType.Classic, "max-length=5")).ShouldBe(Refusal.SettingsDiffer);
        Declare(Written.Queue(QueueType.Quorum)).ShouldBe(Refusal.SettingsDiffer);
        _engine.Queue("a").Settings.ShouldBe(QueueSettings.Default with { MaxMessages = 5 });

        Refusal Declare(QueueDeclaration declaration) => _engine.Do(new DeclareQueue(Name, declaration)).Refusal;
    }

    [Fact]
    public void A_declaration_of_a_new_queue_is_refused_if_the_queue_exists()
    {
        var declaration = new DeclareQueue(Name, QueueSettings.Default) { MustBeNew = true };
        RequestResult first = _engine.Do(declaration, "key");
        first.Refusal.ShouldBe(Refusal.None);

        _engine.Do(declaration).ShouldBe(new RequestResult { Refusal = Refusal.QueueExists });

        _engine.Do(declaration, "key").ShouldBe(first with { IsDuplicate = true }, "it is the same request");
    }

    [Fact]
    public void The_settings_of_a_queue_count_as_memory_while_they_are_overridden()
    {
        _engine.Declare("a");
        long before = _engine.Engine.Used(0, Resource.MemoryBytes);

        _engine.Do(new ChangeQueue(Name, new SettingChanges().Set(QueueSetting.MaxMessages, 5)));
        (_engine.Engine.Used(0, Resource.MemoryBytes) - before).ShouldBeGreaterThan(450);

        _engine.Do(new ChangeQueue(Name, new SettingChanges()) { Removed = [QueueSetting.MaxMessages] });
        _engine.Engine.Used(0, Resource.MemoryBytes).ShouldBe(before);
    }

    private void DeclareUnderPolicy()
    {
        _engine.Declare("a");
        QueueSettings settings = QueueSettings.Default with { MaxMessages = 5, DeadLetters = DeadLetterTarget.Queue("dead") };
        var all = new Policy(0, Utf8Text.Of("all"), default, 0, PolicyScope.Queues);
        _engine.Do(new SetPolicy(all.Define(SettingChanges.To(settings), out _)!));
        _engine.Queue("a").Settings.ShouldBe(settings);
    }
}
