using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;
using static RaftMQ.Queues.Tests.Mqtt.MqttRequests;

namespace RaftMQ.Queues.Tests.Mqtt;

/// <summary>Which messages a session gets, where the random histories rarely or never come.</summary>
public sealed class RecipientsTests
{
    private TestEngine _test = new();

    [Fact]
    public void The_session_of_a_deleted_user_gets_nothing_more()
    {
        Limit("^own$");
        Subscribe("d", 1);
        _test.Do(Message("own", "before"));

        _test.Do(new DeleteUser("anna"));
        _test.Do(Message("own", "after"));
        _test.Do(Message("other", "after"));

        _test.Bodies(QueueOf("d")).ShouldBe(["before"]);
    }

    [Fact]
    public void The_sessions_of_a_limited_user_share_one_match_of_its_pattern()
    {
        Limit("^(?!.*secret)(?!.*hidden).*[.]{client_id}$");
        for (uint i = 1; i <= 100; i++)
        {
            Subscribe($"d{i}", i);
        }

        // One match takes about 500 steps.
        _test.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerRequest, 12_000)));
        _test.Do(Message($"{new string('x', 240)}/d77", "own")).Refusal.ShouldBe(Refusal.None);

        (_test.Session("d7").Counters.Published, _test.Session("d77").Counters.Published).ShouldBe((0, 1));
    }

    [Fact]
    public void A_scan_ends_if_the_retained_messages_are_deleted()
    {
        Array.ForEach(["old", "older", "oldest"], body => _test.Do(Retained("t", body)));
        _test.Do(Connect("d", 1));
        _test.Do(Filter("d", 1, "t") with { Retained = RetainHandling.Always });

        _test.Do(new DeleteQueue(MqttQueues.RetainedOf(0)));
        Array.ForEach(["1", "2", "3"], body => _test.Do(Retained("t", body)));
        _test.Do(new ScanRetained(1));

        _test.Bodies(QueueOf("d")).ShouldBe(["1", "2", "3"]);
        _test.Engine.ScanStateOf(QueueOf("d")).ShouldBe(ScanState.Finished);
    }

    /// <summary>A node copies in this way for a subscription that was repeated on a full disk.</summary>
    [Fact]
    public void Retained_messages_that_are_copied_without_a_scan_also_obey_the_permission()
    {
        Limit("^own$");
        Array.ForEach(["other", "own"], topic => _test.Do(Retained(topic, topic)));
        Subscribe("d", 1);

        _test.Do(new CopyRetained(1, Utf8Text.Of("#"), 1_000));

        _test.Bodies(QueueOf("d")).ShouldBe(["own"]);
    }

    [Theory]
    [InlineData(@"^(a)\1$", "aa a.b ü", "")]
    [InlineData(@"^\Qa.b\E$", "aa a.b ü", "a.b")]
    [InlineData(@"^\w", "aa a.b", "aa a.b ü")]
    public void The_cluster_version_decides_how_apply_reads_a_pattern(string read, string inVersion4, string inVersion5)
    {
        _test = new TestEngine(4);
        Limit(read);
        Subscribe("d", 1);
        string[] keys = ["aa", "a.b", "ü"];

        Array.ForEach(keys, key => _test.Do(Message(key.Replace('.', '/'), key)));
        _test.SetVersion(5);
        Array.ForEach(keys, key => _test.Do(Message(key.Replace('.', '/'), key)));

        string.Join(' ', _test.Bodies(QueueOf("d"))).ShouldBe($"{inVersion4} {inVersion5}".Trim());
    }

    private void Limit(string read)
    {
        _test.Do(new SetUser("anna", UserCondition.Always));
        _test.Do(new SetTopicPermission(new TopicPermission("anna", 0, "amq.topic", Write: "", read)));
    }

    private void Subscribe(string client, uint session)
    {
        _test.Do(Connect(client, session) with { User = User.TagOf("anna") });
        _test.Do(Filter(client, session, "#"));
    }
}
