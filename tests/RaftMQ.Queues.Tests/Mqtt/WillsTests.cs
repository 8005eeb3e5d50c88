using System.Diagnostics;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Mqtt;

public sealed class WillsTests
{
    private static readonly QueueName Watcher = QueueName.Of("watcher");
    private static readonly Bind Watch = new(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("watcher"), Utf8Text.Of("#"));

    private readonly TestEngine _test = new();

    public WillsTests()
    {
        _test.Declare("watcher");
        _test.Do(Watch);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60_000)]
    public void A_will_is_sent_once_if_its_node_dies(long expiryMs)
    {
        _test.Do(WithWill(1) with { ExpiryMs = expiryMs });

        _test.EndRun(_test.Run);

        _test.Bodies(Watcher).ShouldBe(["offline"]);
        _test.Run = _test.OpenRun(node: 1, former: _test.Run);
        _test.Do(Connect("d", 1));
        _test.Do(new EndSession(1));
        _test.Wait(100_000);
        _test.Bodies(Watcher).ShouldBe(["offline"]);
    }

    [Theory]
    [InlineData("user", 4, false)]
    [InlineData("virtual host", 4, false)]
    [InlineData("exchange", 4, false)]
    [InlineData("topic", 4, false)]
    [InlineData("another topic", 4, true)]
    [InlineData("nothing, as an administrator", 4, true)]
    [InlineData("user", 3, true)]
    public void A_delayed_will_needs_its_permission_when_it_is_due(string lost, int version, bool isSent)
    {
        // The first will is due by its delay, and the second by the end of its session.
        foreach ((long willDelayMs, long expiryMs) in new[] { (5_000L, 60_000L), (60_000L, 5_000L) })
        {
            var test = new TestEngine(version);
            test.Declare("watcher");
            test.Do(Watch);
            test.Do(new SetUser("anna", UserCondition.Always));
            test.Do(new SetPermission(new("anna", 0, ".*", @"^amq\.topic$", ".*")));
            test.Do(WithWill(1) with { User = User.TagOf("anna"), WillDelayMs = willDelayMs, ExpiryMs = expiryMs });
            test.Do(new EndSession(1));

            _ = lost switch
            {
                "user" => test.Do(new DeleteUser("anna")),
                "exchange" => test.Do(new SetPermission(new("anna", 0, ".*", "^mqtt-", ".*"))),
                "topic" => test.Do(new SetTopicPermission(new("anna", 0, "amq.topic", "^{username}$", ".*"))),
                "another topic" => test.Do(new SetTopicPermission(new("anna", 0, "amq.topic", "^state$", "^$"))),
                _ => test.Do(new DeletePermission("anna", 0)),
            };
            if (lost == "nothing, as an administrator")
            {
                test.Do(new SetUser("anna", UserCondition.Always) { Role = UserRole.Admin });
            }

            test.Wait(6_000);
            test.Wait(1_000);

            test.Bodies(Watcher).ShouldBe(isSent ? ["offline"] : []);
            test.Bodies(QueueName.OfExchange(0, Watch.Exchange)).ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_will_goes_out_before_the_first_publish_of_the_new_owner()
    {
        _test.Do(WithWill(1));

        _test.DoTogether(Request.Encode(WithWill(2)), Request.Encode(Retained("state", "online") with { Session = 2 }));

        _test.Wait(1_000);
        _test.Bodies(Watcher).ShouldBe(["offline", "online"]);
        _test.Bodies(MqttQueues.RetainedOf(0)).ShouldBe(["online"]);
    }

    [Theory]
    [InlineData(5_000, 60_000)]
    [InlineData(60_000, 5_000)]
    public void A_will_waits_for_its_delay_or_for_the_end_of_its_session(long willDelayMs, long expiryMs)
    {
        _test.Do(WithWill(1) with { WillDelayMs = willDelayMs, ExpiryMs = expiryMs });
        _test.Wait(100_000);
        _test.Do(new EndSession(1));

        _test.Wait(4_999);
        _test.Bodies(Watcher).ShouldBeEmpty();
        _test.Wait(1);
        _test.Bodies(Watcher).ShouldBe(["offline"]);
    }

    [Fact]
    public void A_will_is_removed_by_a_connection_in_time_and_by_a_normal_disconnect()
    {
        _test.Do(WithWill(1) with { WillDelayMs = 5_000 });
        _test.Do(new EndSession(1));

        _test.Do(WithWill(2));
        _test.Do(new SettlePackets(2) { WithdrawsWill = true });
        _test.Do(new EndSession(2));

        _test.Wait(100_000);
        _test.Bodies(Watcher).ShouldBeEmpty();
    }

    [Fact]
    public void A_will_that_had_to_wait_does_not_replace_a_newer_retained_message()
    {
        _test.Do(Connect("d", 1) with { Will = Retained("state", "offline") });
        _test.Do(Connect("e", 2) with { Will = Retained("other", "offline") });
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerEntry, 1)));
        _test.EndRun(_test.Run);
        _test.Run = _test.OpenRun(node: 1, former: _test.Run);
        _test.Bodies(Watcher).ShouldBe(["offline"]);
        _test.Now++;

        _test.Do(Retained("other", "online"));
        _test.Wait(1);

        _test.Bodies(Watcher).ShouldBe(["offline", "online", "offline"]);
        _test.Bodies(MqttQueues.RetainedOf(0)).ShouldBe(["offline", "online"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60_000)]
    public void A_will_that_had_to_wait_goes_out_before_its_device_is_back(long expiryMs)
    {
        _test.Do(Connect("d", 1) with { Will = Message("state/d", "d is offline") });
        _test.Do(Connect("e", 2) with { Will = Message("state/e", "e is offline"), ExpiryMs = expiryMs });
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerEntry, 1)));
        _test.EndRun(_test.Run);
        _test.Run = _test.OpenRun(node: 1, former: _test.Run);
        _test.Bodies(Watcher).ShouldBe(["d is offline"]);

        _test.Do(Connect("e", 1));
        _test.Do(Message("state/e", "e is online"));
        _test.Wait(1);

        _test.Bodies(Watcher).ShouldBe(["d is offline", "e is offline", "e is online"]);
    }

    /// <summary>The end of a run takes fixed steps for each session. Only the wills have a budget.</summary>
    [Theory, Slow]
    [InlineData(0)]
    [FullData(60_000)]
    public void The_end_of_a_run_with_20000_sessions_is_bounded_and_each_will_follows_once(long expiryMs)
    {
        const int Sessions = 20_000;
        const int MaxStepsPerSession = 100;
        (var engine, var results, var writer, ulong batch) = (new QueueEngine(), new EngineResults(), new BatchWriter(), 0);
        Apply(BatchWriter.Alone(new OpenRun(1, 0, 1)));
        Send(new DeclareQueue(Watcher, QueueSettings.Default), Watch);
        for (uint i = 1; i <= Sessions; i++)
        {
            Send(
                Connect($"{i}", i) with { ExpiryMs = expiryMs, Will = Retained($"state/{i}", "offline") },
                Filter($"{i}", i, $"commands/{i}/#"));
        }

        long start = Stopwatch.GetTimestamp();
        Apply(BatchWriter.Alone(new EndRun(1)));

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{Stopwatch.GetElapsedTime(start)}, {results.Work} steps, {engine.FindQueue(Watcher)!.Ready} wills");
        results.Work.ShouldBeLessThan(engine.Limits.MaxWorkPerEntry + (Sessions * MaxStepsPerSession));
        engine.FindQueue(Watcher)!.Ready.ShouldBeInRange(1, Sessions / 2);
        for (int i = 0; engine.NextAdvanceMs <= engine.LastTimeMs; i++)
        {
            i.ShouldBeLessThan(100);
            Apply(BatchWriter.Alone(default(AdvanceTime)));
            results.Work.ShouldBeLessThan(2L * engine.Limits.MaxWorkPerEntry);
        }

        (engine.FindQueue(Watcher)!.Ready, engine.FindQueue(MqttQueues.RetainedOf(0))!.Ready).ShouldBe((Sessions, Sessions));

        void Apply(byte[] payload) => engine.Apply(new CommittedEntry(engine.LastIndex + 1, 1_000_000, payload), results);

        void Send(params IOperation[] operations)
        {
            Array.ForEach(operations, operation => writer.TryAdd(Request.Encode(operation)));
            Apply(writer.Complete(1, ++batch));
            results.Requests.Count(result => result.Refusal == Refusal.None).ShouldBe(operations.Length);
        }
    }

    private static ClaimQueue WithWill(uint session) => Connect("d", session) with { Will = Retained("state", "offline") };
}
