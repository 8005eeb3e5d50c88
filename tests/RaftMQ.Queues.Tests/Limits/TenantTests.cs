using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Streams;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Limits;

/// <summary>Virtual hosts and users share the limits of the cluster.</summary>
public sealed class TenantTests
{
    private static readonly Utf8Text Shop = Utf8Text.Of("shop");
    private static readonly Utf8Text Fanout = Utf8Text.Of("amq.fanout");

    private readonly TestEngine _engine = new();
    private readonly uint _shop;
    private uint _lastConsumer;

    public TenantTests() => _shop = _engine.Do(new CreateVirtualHost(Shop)).Declared.Id;

    /// <summary>Memory cannot be used one byte at a time; see <see cref="Limits.MemoryLimitTests"/>.</summary>
    public static TheoryData<Resource> Resources =>
        [.. ResourceRow.OfEngine.Select(row => row.Resource).Where(resource => resource != Resource.MemoryBytes)];

    [Theory]
    [MemberData(nameof(Resources))]
    public void A_virtual_host_leaves_the_last_tenth_of_each_limit_to_others(Resource resource)
    {
        PrepareBothHosts();
        long limit = resource == Resource.Bytes ? 2_000 : 30;
        SetLimit(ResourceRow.Of(resource).ClusterLimit, limit);

        RequestResult refused = UseUp(_shop, resource);

        (refused.Resource, refused.Scope, refused.Limit).ShouldBe((resource, LimitScope.VirtualHostShare, limit));
        _engine.Engine.Used(_shop, resource).ShouldBeInRange(limit * 8 / 10, limit * 9 / 10);
        Grow(0, resource, 0).Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [MemberData(nameof(Resources))]
    public void A_virtual_host_gets_all_of_its_own_limit_and_more_when_the_limit_is_removed(Resource resource)
    {
        PrepareBothHosts();
        long limit = resource == Resource.Bytes ? 12 * Message(_shop, "q").Content.EncodedBytes : 12;
        _engine.Do(new ChangeVirtualHostLimits(_shop, ResourceLimits.None.With(resource, limit)));

        RequestResult refused = UseUp(_shop, resource);

        (refused.Resource, refused.Scope, refused.Limit).ShouldBe((resource, LimitScope.VirtualHost, limit));
        _engine.Engine.Used(_shop, resource).ShouldBe(limit);
        Grow(0, resource, 0).Refusal.ShouldBe(Refusal.None);
        _engine.Do(new ChangeVirtualHostLimits(_shop, ResourceLimits.None.With(resource, null)));
        Grow(_shop, resource, 99).Refusal.ShouldBe(Refusal.None);
    }

    [Fact]
    public void A_large_virtual_host_can_still_grow_beside_one_that_has_taken_all_it_can()
    {
        SetLimit(EngineLimit.MaxQueues, 50);
        Enumerable.Range(0, 20).ToList().ForEach(i => Grow(0, Resource.Queues, i));

        UseUp(_shop, Resource.Queues);

        _engine.Engine.Used(_shop, Resource.Queues).ShouldBe(27);
        Grow(0, Resource.Queues, 20).Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_user_leaves_consumers_to_other_users_of_the_same_queue(bool takes)
    {
        _engine.Declare("q");
        SetLimit(EngineLimit.MaxConsumers, 20);
        RequestResult Consume(string user)
        {
            _engine.Publish("q", "m");
            return takes ? _engine.Do(new Receive(Name(0, "q"), 1, 0) { Consumer = ++_lastConsumer, User = User.TagOf(user) })
                : _engine.Do(new Subscribe(Name(0, "q"), ++_lastConsumer, 1, 0) { User = User.TagOf(user) });
        }

        Enumerable.Range(0, 17).Select(_ => Consume("greedy").Refusal).ToArray().ShouldAllBe(each => each == Refusal.None);

        Consume("greedy").Scope.ShouldBe(LimitScope.UserShare);
        Consume("modest").Refusal.ShouldBe(Refusal.None);
        _engine.Do(new DeleteQueue(Name(0, "q")));
        _engine.Engine.ConsumersByUser(0).ShouldBeEmpty();
    }

    [Fact]
    public void A_body_counts_once_until_its_last_copy_is_gone()
    {
        BindQueues(0, "a", "b", "c");
        Publish publish = ToAll(0);
        _engine.Do(publish);
        (_engine.Engine.MessageCount, _engine.Engine.MessageBytes).ShouldBe((3, publish.Content.EncodedBytes));

        _engine.Settle(_engine.Receive("a").Single(), SettleOutcome.Accept);
        _engine.Do(new PurgeQueue(Name(0, "b")));
        _engine.Engine.MessageBytes.ShouldBe(publish.Content.EncodedBytes);

        _engine.Settle(_engine.Receive("c").Single(), SettleOutcome.Accept);
        _engine.Engine.MessageBytes.ShouldBe(0);
    }

    [Fact]
    public void Shared_bodies_of_a_deleted_queue_are_released_a_bounded_number_at_a_time()
    {
        SetLimit(EngineLimit.WorkPerAdvance, 4);
        BindQueues(0, "a", "b");
        Enumerable.Range(0, 3).ToList().ForEach(_ => _engine.Do(ToAll(0)));
        _engine.Do(new DeleteQueue(Name(0, "a")));
        _engine.Do(new DeleteQueue(Name(0, "b")));
        _engine.Declare("a");

        _engine.Apply(BatchWriter.Alone(default(AdvanceTime)));
        (_engine.Engine.MessageCount, _engine.Engine.Used(Resource.Messages)).ShouldBe((0, 4));

        _engine.Wait(0);
        (_engine.Engine.Used(Resource.Messages), _engine.Engine.MessageBytes).ShouldBe((0, 0));
    }

    [Fact]
    public void A_dead_letter_moves_although_its_virtual_host_is_above_a_limit()
    {
        _engine.Declare("dead");
        _engine.Declare("work", QueueSettings.Default with { DeadLetters = DeadLetterTarget.Queue("dead") });
        _engine.Publish("work", "m");
        _engine.Do(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 0).With(Resource.Bytes, 0)));

        _engine.Settle(_engine.Receive("work").Single(), SettleOutcome.Reject);

        _engine.Queue("dead").Ready.ShouldBe(1);
    }

    [Fact]
    public void A_virtual_host_is_deleted_with_its_contents_in_bounded_steps_and_accepts_nothing_meanwhile()
    {
        BindQueues(_shop, "a", "b", "c");
        _engine.Do(ToAll(_shop));
        Grow(_shop, Resource.Policies, 0);
        _engine.Do(new Subscribe(Name(_shop, "c"), 1, 1, 1));
        SetLimit(EngineLimit.WorkPerRequest, 2);
        SetLimit(EngineLimit.WorkPerAdvance, 4);

        _engine.Do(new DeleteVirtualHost(Shop)).VirtualHostDeleted.Queues.ShouldBe(3);
        (_engine.Engine.Used(Resource.Bindings), _engine.Engine.QueueCount).ShouldBe((1, 3));
        _engine.Apply(BatchWriter.Alone(default(AdvanceTime)));
        _engine.Engine.QueueCount.ShouldBe(2);

        _engine.Do(ToAll(_shop)).Refusal.ShouldBe(Refusal.NoSuchVirtualHost);
        _engine.Do(new Bind(_shop, Fanout, Utf8Text.Of("c"), default)).Refusal.ShouldBe(Refusal.NoSuchVirtualHost);
        _engine.Do(new CreateVirtualHost(Shop)).Refusal.ShouldBe(Refusal.VirtualHostBeingDeleted);

        _engine.Wait(0);
        ResourceRow.OfEngine.ShouldAllBe(row => _engine.Engine.Used(row.Resource) == new QueueEngine().Used(row.Resource));
        _engine.Do(new CreateVirtualHost(Shop)).Declared.Id.ShouldBe(_shop + 1);
    }

    [Fact]
    public void The_limits_of_a_user_stay_when_other_fields_change()
    {
        ResourceLimits both = ResourceLimits.None.With(Resource.Connections, 2).With(Resource.Channels, 5);
        _engine.Do(new SetUser("ann") { Limits = both });

        _engine.Do(new SetUser("ann") { Role = UserRole.Monitor, Limits = ResourceLimits.None.With(Resource.Channels, null) });

        _engine.Engine.Accounts.FindUser("ann")!.Limits.ShouldBe(ResourceLimits.None.With(Resource.Connections, 2));
    }

    private static QueueName Name(uint host, string queue) => QueueName.Of(queue) with { VirtualHost = host };

    private static Publish Message(uint host, string queue) => TestEngine.Message(queue, "body") with { VirtualHost = host };

    private static Publish ToAll(uint host) =>
        new(new MessageContent(Fanout.Bytes, default, new byte[50])) { VirtualHost = host };

    private void SetLimit(EngineLimit limit, long value) => _engine.Do(new ChangeLimits(new LimitChanges().Set(limit, value)));

    private void PrepareBothHosts()
    {
        QueueSettings settings = QueueSettings.Default with { DeduplicationWindowMs = 1_000 };
        _engine.Do(new DeclareQueue(Name(0, "q"), settings));
        _engine.Do(new DeclareQueue(Name(_shop, "q"), settings));
    }

    private void BindQueues(uint host, params string[] queues)
    {
        foreach (string queue in queues)
        {
            _engine.Do(new DeclareQueue(Name(host, queue), QueueSettings.Default));
            _engine.Do(new Bind(host, Fanout, Utf8Text.Of(queue), default));
        }
    }

    private RequestResult UseUp(uint host, Resource resource) =>
        Enumerable.Range(0, 500).Select(i => Grow(host, resource, i)).First(result => result.Refusal != Refusal.None);

    private RequestResult Grow(uint host, Resource resource, int number)
    {
        string name = $"n{host}-{number}";
        if (resource == Resource.Offsets)
        {
            _engine.Do(new DeclareQueue(Name(host, "s"), EffectiveSettings.DefaultsOf(QueueType.Stream)));
        }

        return resource switch
        {
            Resource.Offsets => _engine.Do(new StoreOffset(Name(host, "s"), Utf8Text.Of(name), 0)),
            Resource.Queues => _engine.Do(new DeclareQueue(Name(host, name), QueueSettings.Default)),
            Resource.Exchanges => _engine.Do(new DeclareExchange(host, Utf8Text.Of(name), new(ExchangeType.Direct))),
            Resource.Bindings => _engine.Do(new Bind(host, Fanout, Utf8Text.Of("q"), Utf8Text.Of(name))),
            Resource.Consumers => _engine.Do(new Subscribe(Name(host, "q"), ++_lastConsumer, 1, 0)),
            Resource.Policies => _engine.Do(new SetPolicy(Written.Policy("max-length=5", name: name, host: host))),
            Resource.DeduplicationIds => _engine.Do(Message(host, "q") with { Id = Encoding.UTF8.GetBytes(name) }),
            Resource.IdempotencyKeys => _engine.Do(Message(host, "q"), key: name),
            _ => _engine.Do(Message(host, "q")),
        };
    }
}
