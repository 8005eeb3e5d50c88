using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Settings;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Mqtt;

/// <summary>Subscriptions and retained messages.</summary>
public sealed class FiltersTests
{
    private const string Shared = "$share/g/jobs/#";
    private static readonly QueueName SharedQueue = QueueName.Of("mqtt-share-g/jobs/#");

    private readonly TestEngine _test = new();

    [Fact]
    public void A_retained_message_replaces_that_of_its_topic_and_an_empty_one_removes_it()
    {
        foreach ((string topic, string body) in ((string, string)[])[("a", "old"), ("b", "removed"), ("a", "new"), ("b", "")])
        {
            _test.Do(Retained(topic, body));
        }

        _test.Do(Retained("c", "other") with { Key = new MessageKey(Utf8Text.Of("a"), User: 0) });

        _test.Bodies(MqttQueues.RetainedOf(0)).ShouldBe(["new", "other"]);
    }

    [Fact]
    public void Retained_messages_are_copied_in_steps_and_without_those_that_came_after_the_subscription()
    {
        Array.ForEach(["a/3", "a/1", "ab", "a", "b"], topic => _test.Do(Retained(topic, topic)));
        _test.Do(Connect("d", 1) with { MaxMessages = 2 });
        var copy = new CopyRetained(1, Utf8Text.Of("a/#"), _test.Do(Filter("d", 1, "a/#")).FilterChanged.RetainedBelow);
        _test.Do(Retained("a/2", "live"));

        _test.Do(copy).NextTopic.ShouldBe("a/3");
        _test.Do(copy with { From = Utf8Text.Of("a/3") }).NextTopic.ShouldBeNull();

        _test.Bodies(QueueOf("d")).ShouldBe(["live", "a", "a/1", "a/3"]);
    }

    [Fact]
    public void The_time_to_live_of_a_session_begins_when_a_retained_message_is_copied()
    {
        _test.Do(new SetPolicy(Written.Policy("message-ttl=1000", "^mqtt-")));
        _test.Do(Retained("a", "old"));
        _test.Wait(3_600_000);
        _test.Do(Connect("d", 1, prefetch: 0));
        _test.Do(Filter("d", 1, "a"));

        _test.Do(new CopyRetained(1, Utf8Text.Of("a"), Below: 2));

        _test.Wait(1_000);
        _test.Bodies(QueueOf("d")).ShouldBe(["old"]);
        _test.Wait(1);
        _test.Bodies(QueueOf("d")).ShouldBeEmpty();
    }

    [Fact]
    public void A_retained_message_expires_behind_one_that_does_not()
    {
        _test.Do(Retained("config", "for ever"));
        _test.Do(Retained("reply/1", "late") with { TimeToLiveMs = 2_000 });
        _test.Do(Retained("reply/2", "soon") with { TimeToLiveMs = 1_000 });

        _test.Wait(1_001);

        _test.Bodies(MqttQueues.RetainedOf(0)).ShouldBe(["for ever", "late"]);
    }

    [Fact]
    public void The_copy_of_a_retained_message_evicts_no_message_of_a_full_session()
    {
        _test.Do(new SetPolicy(Written.Policy("max-length-bytes=5", "^mqtt-")));
        _test.Do(Retained("a", "old"));
        _test.Do(Connect("d", 1, prefetch: 0));
        _test.Do(Filter("d", 1, "a"));
        _test.Do(Message("a", "live"));

        _test.Do(new CopyRetained(1, Utf8Text.Of("a"), Below: 2)).NextTopic.ShouldBe("a");

        _test.Bodies(QueueOf("d")).ShouldBe(["live"]);
    }

    [Theory]
    [InlineData(2, "site/4096/state")]
    [InlineData(3, null)]
    public void From_version_3_a_copy_skips_the_topics_that_cannot_match(int version, string? nextTopic)
    {
        var test = new TestEngine(version);
        foreach (int[] devices in Enumerable.Range(0, ScanRetained.MaxVisits + 1).Chunk(1_000))
        {
            test.Do(new Transaction([], [.. devices.Select(device => Retained($"site/{device:D4}/state", "on"))]));
        }

        test.Do(Connect("one", 1));
        ulong below = test.Do(Filter("one", 1, "+/door")).FilterChanged.RetainedBelow;

        test.Do(new CopyRetained(1, Utf8Text.Of("+/door"), below)).NextTopic.ShouldBe(nextTopic);
    }

    /// <summary>LINQ would count the items of a collection, and a subscription to # would then visit all topics.</summary>
    [Fact]
    public void A_range_of_keys_is_no_collection() =>
        (new KeyIndex().InRange(default, default) is ICollection<KeyIndex.Entry>).ShouldBeFalse();

    [Fact]
    public void A_shared_subscription_lives_while_a_session_is_its_member()
    {
        _test.Do(new SetPolicy(Written.Policy("expires=1000", "^mqtt-share-")));
        _test.Do(Connect("one", 1));
        _test.Do(Filter("one", 1, Shared));
        _test.Do(Connect("two", 2));
        _test.Do(Filter("two", 2, Shared));
        _test.Do(Message("jobs/1", "job"));

        _test.Do(Filter("one", 1, Shared) with { Removes = true });
        _test.Do(new EndSession(2));
        _test.Wait(59_999);

        _test.Do(new DeleteQueue(SharedQueue)).Refusal.ShouldBe(Refusal.InUse);
        _test.Bodies(SharedQueue).ShouldBe(["job"]);
        _test.Wait(1);
        _test.Engine.FindQueue(SharedQueue).ShouldBeNull();
    }
}
