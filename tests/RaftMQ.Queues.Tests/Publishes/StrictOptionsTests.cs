using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Publishes;

public sealed class StrictOptionsTests
{
    private static readonly QueueDeclaration OfAmqp = new(QueueType.Classic, default, durable: true, autoDelete: false);
    private static readonly QueueDeclaration WithPresets = QueueDeclaration.WithPresets(QueueType.Classic);
    private static readonly Utf8Text Exchange = Utf8Text.Of("events");

    private readonly TestEngine _engine = new();

    public enum Path
    {
        Directly,
        InTransaction,
        Delayed,
    }

    [Theory]
    [InlineData(Path.Directly)]
    [InlineData(Path.InTransaction)]
    [InlineData(Path.Delayed)]
    public void A_queue_with_presets_obeys_groups_and_priorities_beside_a_queue_that_ignores_them(Path path)
    {
        Bind("amqp", OfAmqp);
        Bind("presets", WithPresets);

        Send(path, Message("ordered", "anna"), Message("paid", "anna"), Message("urgent") with { Priority = 9 });

        Receive("presets").ShouldBe(["urgent", "ordered"]);
        Receive("amqp").ShouldBe(["ordered", "paid", "urgent"]);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 10)]
    [InlineData(true, 0)]
    public void An_option_that_no_queue_obeys_is_refused_with_the_missing_setting(bool isSwitchedOff, long delayMs)
    {
        SettingChanges off = new SettingChanges().Set(QueueSetting.MaxPerGroup, 0).Set(QueueSetting.MaxPriority, 0);
        Bind("jobs", isSwitchedOff ? WithPresets : OfAmqp, isSwitchedOff ? off : null);

        _engine.Do(Message("a", "anna") with { DelayMs = delayMs }).ShouldBe(Idle(QueueSetting.MaxPerGroup));
        _engine.Do(Message("b") with { DelayMs = delayMs, Priority = 1 }).ShouldBe(Idle(QueueSetting.MaxPriority));
        _engine.Do(Message("c") with { DelayMs = delayMs, Priority = 0 }).IsRefused.ShouldBeFalse();
    }

    [Fact]
    public void A_stream_keeps_a_group_in_order_but_refuses_a_time_to_live_also_behind_a_delayed_exchange()
    {
        Bind("log", QueueDeclaration.WithPresets(QueueType.Stream));

        _engine.Do(Message("a", "anna")).IsRefused.ShouldBeFalse();
        _engine.Do(Message("b") with { DelayMs = 10, TimeToLiveMs = 5 }).ShouldBe(Idle(QueueSetting.None));
        _engine.Do(Message("c") with { DelayMs = 10 }).IsRefused.ShouldBeFalse();
    }

    [Fact]
    public void Neither_another_protocol_nor_a_refused_publish_changes_a_setting()
    {
        Bind("jobs", WithPresets, new SettingChanges().Set(QueueSetting.MaxMessages, 1));
        Publish message = Message("a", "anna") with { Priority = 9 };

        _engine.Do(message with { IsStrict = false }).IsRefused.ShouldBeFalse();
        _engine.Do(message).Refusal.ShouldBe(Refusal.QueueFull);

        _engine.Queue("jobs").Settings.ShouldBe(QueueSettings.Default with { MaxMessages = 1 });
    }

    [Fact]
    public void A_direct_reply_refuses_a_delay_and_a_deduplication_id()
    {
        Publish reply = TestEngine.Message("amq.rabbitmq.reply-to.1.client", "a") with { IsStrict = true };

        _engine.Do(reply with { DelayMs = 10 }).ShouldBe(Idle(QueueSetting.None));
        _engine.Do(reply with { Id = "id"u8.ToArray() }).ShouldBe(Idle(QueueSetting.DeduplicationWindowMs));
        _engine.Do(reply with { Priority = 9 }).Published.QueueCount.ShouldBe(1);
    }

    [Theory]
    [InlineData(Path.Directly)]
    [InlineData(Path.InTransaction)]
    [InlineData(Path.Delayed)]
    public void An_id_that_one_queue_knows_reaches_no_queue_without_a_window_again(Path path)
    {
        Bind("ledger", WithPresets);
        Bind("charges", WithPresets, new SettingChanges().Set(QueueSetting.DeduplicationWindowMs, 60_000));
        Publish payment = Message("20 EUR") with { Id = "4711"u8.ToArray() };

        Send(path, payment, payment, Message("5 EUR") with { Id = "4712"u8.ToArray() });

        Receive("ledger").ShouldBe(["20 EUR", "5 EUR"]);
        _engine.Do(payment).IsDuplicate.ShouldBeTrue();
    }

    [Fact]
    public void The_repetition_of_a_partly_refused_publish_still_reaches_the_queue_that_was_full()
    {
        SettingChanges full = new SettingChanges().Set(QueueSetting.MaxMessages, 0).Set(QueueSetting.AllOrNone, 0);
        Bind("ledger", WithPresets, full);
        Bind("charges", WithPresets, new SettingChanges().Set(QueueSetting.DeduplicationWindowMs, 60_000));
        Publish payment = Message("20 EUR") with { Id = "4711"u8.ToArray(), IsStrict = false, MayBePartial = true };
        _engine.Do(payment).FullQueue.ShouldBe("ledger");

        _engine.Do(new ChangeQueue(QueueName.Of("ledger"), new SettingChanges().Set(QueueSetting.MaxMessages, 1)));
        _engine.Do(payment);

        Receive("ledger").ShouldBe(["20 EUR"]);
    }

    private static RequestResult Idle(QueueSetting missing) => new() { Refusal = Refusal.IdleOption, Setting = missing };

    private static Publish Message(string body, string? group = null)
    {
        var properties = new MessageProperties { Headers = group is null ? null : FieldTable.Of([new("x-group-id", group)]) };
        var content = new MessageContent(Exchange.Bytes, default, Utf8Text.Of(body).Bytes) { Properties = properties.Encode() };
        return new Publish(content) { IsStrict = true };
    }

    private void Bind(string queue, QueueDeclaration declaration, SettingChanges? overrides = null)
    {
        _engine.Do(new DeclareExchange(0, Exchange, new ExchangeSettings(ExchangeType.Fanout) { IsDelayed = true }));
        _engine.Do(new DeclareQueue(QueueName.Of(queue), declaration) { Overrides = overrides ?? SettingChanges.None });
        _engine.Do(new Bind(0, Exchange, Utf8Text.Of(queue), default)).IsRefused.ShouldBeFalse();
    }

    private void Send(Path path, params Publish[] messages)
    {
        if (path == Path.InTransaction)
        {
            _engine.Do(new Transaction([], messages)).IsRefused.ShouldBeFalse();
            return;
        }

        foreach (Publish message in messages)
        {
            _engine.Do(message with { DelayMs = path == Path.Delayed ? 10 : 0 }).IsRefused.ShouldBeFalse();
            _engine.Wait(1);
        }

        _engine.Wait(10);
    }

    private string[] Receive(string queue)
    {
        _engine.Receive(queue, max: 10);
        return _engine.Delivered();
    }
}
