using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Patterns;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Tests.Settings;
using static RaftMQ.Queues.Policies.PolicyScope;
using static RaftMQ.Queues.Settings.QueueType;

namespace RaftMQ.Queues.Tests.Policies;

/// <summary>Each case publishes ten messages to the queue a-b. The expected counts are those of RabbitMQ 4.2.5.</summary>
public sealed class PolicyTests
{
    private const string ToDead = "dead-letter-exchange= dead-letter-routing-key=dead";

    private readonly TestEngine _engine = new();

    [Theory]
    [InlineData(Dialect.Version4, null)]
    [InlineData(Dialect.RabbitMq, 3L)]
    public void A_stored_policy_keeps_its_dialect(Dialect dialect, long? maxMessages)
    {
        var head = new Policy(0, Utf8Text.Of("p"), Utf8Text.Of(@"^\w"), 0, All) { Dialect = dialect };
        _engine.Do(new SetPolicy(head.Define(Written.Table("max-length=3"), out _)!));

        _engine.Do(new DeclareQueue(QueueName.Of("ü"), Written.Queue(Classic)));

        _engine.Engine.FindQueue(QueueName.Of("ü"))!.Settings.MaxMessages.ShouldBe(maxMessages);
    }

    [Theory]
    [InlineData(ToDead, "max-length=3", 7, 0)]
    [InlineData("max-length=3", ToDead, 7, 0)]
    [InlineData("overflow=reject-publish", "max-length=3", 0, 7)]
    [InlineData("max-length=3", "overflow=reject-publish", 0, 7)]
    [InlineData("max-length=8", "max-length=3", 0, 0)]
    public void An_argument_and_a_policy_work_together(string arguments, string definition, int dead, int refused) =>
        Fill(Classic, arguments, Written.Policy(definition)).ShouldBe((3, dead, refused));

    [Theory]
    [InlineData(Quorum, "message-ttl=1", ClassicQueues)]
    [InlineData(Quorum, "expires=1", ClassicQueues)]
    [InlineData(Classic, "max-length=3", QuorumQueues)]
    [InlineData(Classic, "max-length=3", PolicyScope.Exchanges)]
    [InlineData(Classic, "max-length-bytes=200", PolicyScope.Streams)]
    [InlineData(Classic, "max-length=3 delivery-limit=5", All)]
    [InlineData(Quorum, "max-length=3 queue-mode=lazy", All)]
    [InlineData(Quorum, "max-length-bytes=200 max-age=1h", All)]
    public void A_policy_for_something_else_leaves_the_queue_alone(QueueType type, string definition, PolicyScope scope) =>
        Fill(type, "", Written.Policy(definition, scope: scope)).ShouldBe((10, 0, 0));

    [Fact]
    public void A_higher_policy_for_another_type_does_not_hide_the_policy_of_the_queue() => Fill(
        Quorum, "message-ttl=1", Written.Policy(ToDead, scope: QuorumQueues),
        Written.Policy("queue-version=2", scope: ClassicQueues, priority: 9, name: "higher")).ShouldBe((0, 10, 0));

    [Fact]
    public void A_negative_priority_is_lower_than_zero() => Fill(
        Classic, "", Written.Policy("max-length=3", priority: -1, name: "a"), Written.Policy("max-length=8", name: "b"))
        .ShouldBe((8, 0, 0));

    [Theory]
    [InlineData(".")]
    [InlineData("^a.b")]
    [InlineData(@"^(?!amq\.).*")]
    public void A_pattern_is_a_regular_expression(string pattern) =>
        Fill(Classic, "", Written.Policy("max-length=3", pattern)).ShouldBe((3, 0, 0));

    [Theory]
    [InlineData("^a-b$", "a-b")]
    [InlineData(@"^a\.b\ \$\\]ü$", @"a.b $\]ü")]
    [InlineData("^$", "")]
    [InlineData("^a.b$", null)]
    [InlineData(@"^a\$", null)]
    [InlineData(@"^a\d$", null)]
    [InlineData("^a$|^b$", null)]
    [InlineData("^ab{2}$", null)]
    [InlineData("a-b$", null)]
    public void A_pattern_for_one_name_is_found_by_that_name(string pattern, string? name) =>
        (Written.Policy("max-length=3", pattern).ExactName?.ToString()).ShouldBe(name);

    [Fact, Slow(Tier.Full)]
    public void A_policy_for_each_queue_costs_the_same_work_with_few_and_with_many()
    {
        _engine.Do(new SetPolicy(Written.Policy("max-length=9999", "^q", priority: -1)));
        List<long> work = [];
        for (int i = 100; i < 300; i++)
        {
            _engine.Declare($"q.{i}");
            long ofDeclaration = _engine.Results.Work;
            _engine.Do(new SetPolicy(Written.Policy($"max-length={i}", $@"^q\.{i}$", name: $"{i}")));
            work.Add(ofDeclaration + _engine.Results.Work);
        }

        _engine.Do(new DeletePolicy(0, Utf8Text.Of("299")));

        work.Distinct().ShouldHaveSingleItem();
        _engine.Engine.Queues().Select(queue => (int)queue.Settings.MaxMessages!)
            .ShouldBe([.. Enumerable.Range(100, 199), 9_999]);
    }

    [Theory]
    [InlineData("delayed-retry-type=sometimes delayed-retry-min=5", "not a valid delayed-retry-type")]
    [InlineData("delayed-retry-type=all", "add delayed-retry-min")]
    [InlineData("delayed-retry-type=all delayed-retry-min=5 delayed-retry-max=4", "below delayed-retry-min")]
    public void A_delayed_retry_that_cannot_work_is_refused(string definition, string why)
    {
        Written.Policy("delayed-retry-type=disabled").Define(Written.Table(definition), out string? error).ShouldBeNull();

        error.ShouldNotBeNull().ShouldContain(why);
    }

    [Fact]
    public void An_operator_policy_holds_beside_a_policy_of_the_same_name()
    {
        Fill(Classic, "", Written.Policy($"max-length=8 {ToDead}"), Written.Policy("max-length=3", isOperator: true))
            .ShouldBe((3, 7, 0));

        _engine.Do(new DeletePolicy(0, Utf8Text.Of("p")) { IsOperator = true });

        _engine.Queue("a-b").Settings.MaxMessages.ShouldBe(8);
    }

    [Fact]
    public void A_policy_gives_an_alternate_exchange_to_exchanges_without_one()
    {
        _engine.Declare("rest");
        _engine.Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of("rest"), default));
        Declare("x-old", new ExchangeSettings(ExchangeType.Direct));
        Declare("x-own", new ExchangeSettings(ExchangeType.Direct) { HasEmptyAlternate = true });
        Routed("x-old").ShouldBe(0);

        _engine.Do(new SetPolicy(Written.Policy("alternate-exchange=amq.fanout", "^x")));
        Routed("x-old").ShouldBe(1, "the cached route is gone");
        Declare("x-new", new ExchangeSettings(ExchangeType.Direct));
        (Routed("x-new"), Routed("x-own")).ShouldBe((1, 0));

        _engine.Do(new SetPolicy(Written.Policy("alternate-exchange=amq.fanout", "^$")));
        (Routed("x-new"), Routed("x-own")).ShouldBe((0, 1), "its alternate is the default exchange, which has one now");

        _engine.Do(new SetPolicy(Written.Policy("alternate-exchange=amq.fanout", "^x", PolicyScope.Queues)));
        Routed("x-old").ShouldBe(0);

        void Declare(string name, ExchangeSettings settings) => _engine.Do(new DeclareExchange(0, Utf8Text.Of(name), settings));

        int Routed(string exchange) =>
            _engine.Do(new Publish(new MessageContent(Utf8Text.Of(exchange).Bytes, default, "m"u8.ToArray())))
                .Published.QueueCount;
    }

    [Fact, Slow]
    public void A_costly_pattern_for_many_queues_is_refused_and_changes_nothing()
    {
        for (int i = 0; i < 200; i++)
        {
            _engine.Declare($"{i}".PadLeft(255, 'a'));
        }

        _engine.Do(new SetPolicy(Written.Policy("max-length=3", "(a?){400}b"))).Refusal.ShouldBe(Refusal.TooMuchWork);

        _engine.Engine.Policies().ShouldBeEmpty();
        _engine.Engine.Queues().ShouldAllBe(queue => queue.Settings.MaxMessages == null);
        _engine.Do(new SetPolicy(Written.Policy("max-length=3", "^a+"))).Refusal.ShouldBe(Refusal.None);
    }

    [Fact, Slow(Tier.Full)]
    public void Ordinary_policies_can_be_set_and_deleted_with_the_most_queues()
    {
        (var engine, var results, ulong index) = (new QueueEngine(), new EngineResults(), 1);
        engine.Apply(new CommittedEntry(index, 0, BatchWriter.Alone(new OpenRun(1, 0, 1))), results);
        uint run = results.Requests[0].RunOpened.Id;

        // One virtual host gets nine tenths of the limit.
        Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxQueues, 40_000)));
        for (int i = 0; i < 30_000; i++)
        {
            var name = QueueName.Of($"orders.europe.warehouse.notifications.consumer-{i}.retry");
            Do(new DeclareQueue(name, QueueSettings.Default));
        }

        string[] patterns = [".*", @"^(?!amq\.).*", @"\.dlq$", "^(mail|invoices)$", @"^orders\.", @".*\.retry$"];
        for (int i = 0; i < patterns.Length; i++)
        {
            Do(new SetPolicy(Written.Policy("max-length=3", patterns[i], priority: i, name: $"{i}")));
        }

        for (int i = patterns.Length - 1; i >= 0; i--)
        {
            Do(new DeletePolicy(0, Utf8Text.Of($"{i}")));
        }

        void Do<T>(in T operation)
            where T : IOperation
        {
            var writer = new BatchWriter();
            writer.TryAdd(Request.Encode(operation)).ShouldBeTrue();
            byte[] batch = writer.Complete(run, index++);
            engine.Apply(new CommittedEntry(index, 0, batch), results);
            results.Requests[0].Refusal.ShouldBe(Refusal.None);
        }
    }

    [Fact]
    public void A_snapshot_is_loaded_without_matching_any_pattern()
    {
        _engine.Declare("a-b");
        _engine.Do(new SetPolicy(Written.Policy("max-length=3", "^(a-b|amq)")));
        byte[] snapshot = [.. _engine.Engine.Capture().Encode(10_000).SelectMany(chunk => chunk.ToArray())];
        "^(x-y|xyz)"u8.CopyTo(snapshot.AsSpan(snapshot.AsSpan().IndexOf("^(a-b|amq)"u8)));
        var decoder = new SnapshotDecoder(ClusterFeatures.Newest, isDryRun: false);
        var changed = new TestEngine();
        changed.Do(new SetPolicy(Written.Policy("max-length=3", "^(x-y|xyz)")));
        ulong hash = _engine.Engine.StateHash - _engine.Engine.State.Policies.Hash + changed.Engine.State.Policies.Hash;

        decoder.Add(snapshot);
        EngineState loaded = decoder.Complete(hash);

        loaded.Queues.Find(QueueName.Of("a-b"))!.Settings.MaxMessages.ShouldBe(3);
        loaded.Topology.Exchanges.ShouldAllBe(exchange => exchange.Policy != null);
    }

    [Fact, Slow]
    public void The_patterns_of_a_virtual_host_stay_cheap_enough_for_any_new_name()
    {
        Refusal[] refusals = [.. Enumerable.Range(0, 40)
            .Select(i => _engine.Do(new SetPolicy(Written.Policy("max-length=3", "(a?){1000}", name: $"{i}"))).Refusal)];

        refusals.Distinct().ShouldBe([Refusal.None, Refusal.TooMuchWork]);
    }

    [Fact]
    public void A_compiled_pattern_counts_as_memory_until_its_policy_is_deleted()
    {
        long before = _engine.Engine.Used(0, Resource.MemoryBytes);

        _engine.Do(new SetPolicy(Written.Policy("max-length=3", "a{2000}")));
        (_engine.Engine.Used(0, Resource.MemoryBytes) - before).ShouldBeGreaterThan(2_000 * NameRegex.StateBytes);

        _engine.Do(new DeletePolicy(0, Utf8Text.Of("p")));
        _engine.Engine.Used(0, Resource.MemoryBytes).ShouldBe(before);
    }

    /// <summary>Sets the policies after the queue was declared, publishes, and waits a second.</summary>
    private (long Kept, long Dead, int Refused) Fill(QueueType type, string arguments, params Policy[] policies)
    {
        _engine.Declare("dead");
        _engine.Do(new DeclareQueue(QueueName.Of("a-b"), Written.Queue(type, arguments)));
        Array.ForEach(policies, policy => _engine.Do(new SetPolicy(policy)).Refusal.ShouldBe(Refusal.None));
        int refused = Enumerable.Range(0, 10).Count(_ => _engine.Publish("a-b", new string('m', 150)).Refusal != Refusal.None);
        _engine.Wait(1_000);
        return (_engine.Queue("a-b").Ready, _engine.Queue("dead").Ready, refused);
    }
}
