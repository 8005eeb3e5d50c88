using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Groups;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Trash;

namespace RaftMQ.Queues.Tests.Trash;

/// <summary>A restore near the limit of the memory loses nothing.</summary>
public sealed class RestoringTests
{
    private const int Positions = 16;
    private const int Backlog = 4_000;

    private static readonly QueueName Name = QueueName.Of("q");

    private readonly TestEngine _engine = new();

    public RestoringTests()
    {
        _engine.Limit(EngineLimit.BlockPositions, Positions);
        _engine.Limit(EngineLimit.MaxMessagesPerPurge, 250);
        _engine.Limit(EngineLimit.MaxMemoryBytes, 500_000);
        _engine.Declare("q", QueueSettings.Default with { MaxPerGroup = 1 });
        _engine.PublishMany("q", Backlog);
        while (!_engine.Do(new PurgeQueue(Name) { Below = Backlog + 1 }).Purged.IsComplete)
        {
            _engine.Wait(0);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_target_that_cannot_pack_gets_the_messages_as_its_consumers_make_room(bool hasKey)
    {
        Publish obstacle = TestEngine.Message("q", "-1") with { DelayMs = 3_600_000 };
        byte[] group = new MessageProperties { Headers = FieldTable.Of([new(MessageGroup.Header, "g")]) }.Encode();
        _engine.Do(hasKey
            ? obstacle with { Key = new MessageKey(Utf8Text.Of("k"), User: 1) }
            : obstacle with { Content = obstacle.Content with { Properties = group } });

        List<string> received = [];
        int stops = 0;
        for (; RestoreAll() is { IsRefused: true } refused; stops++)
        {
            stops.ShouldBeLessThan(10);
            refused.Resource.ShouldBe(Resource.MemoryBytes);
            (received.Count + _engine.Queue("q").Ready + _engine.Engine.TrashUse.Messages).ShouldBe(Backlog);

            // The stop leaves room, so a publish evicts nothing.
            _engine.Do(obstacle).Refusal.ShouldBe(Refusal.None);
            _engine.Wait(0);
            Consume(received);
        }

        Consume(received);
        stops.ShouldBeGreaterThan(0);
        received.ShouldBe(Enumerable.Range(0, Backlog).Select(number => $"{number}"));
    }

    [Fact]
    public void All_messages_return_beside_a_consumer_without_a_prefetch()
    {
        _engine.Subscribe("q", consumer: 1, Subscribe.MaxPrefetch);

        RestoreAll().Refusal.ShouldBe(Refusal.None);

        _engine.NumbersIn("q").Order().ShouldBe(Enumerable.Range(0, Backlog));
    }

    [Fact]
    public void The_definitions_of_a_restore_stop_before_the_trash_must_evict()
    {
        RequestResult result = default;
        for (int number = 0; !result.IsRefused; number++)
        {
            var declare = new DeclareQueue(QueueName.Of($"{number}"), QueueSettings.Default);
            _engine.DoTogether(Request.AsPartOfRestore(Request.Encode(declare)));
            result = _engine.Results.Requests[0];
        }

        result.Scope.ShouldBe(LimitScope.Trash);
        _engine.Declare("a client may declare");
        _engine.Wait(0);
        _engine.Engine.TrashUse.Messages.ShouldBe(Backlog);
    }

    /// <returns>The result of the last step.</returns>
    private RequestResult RestoreAll()
    {
        RequestResult result;
        do
        {
            result = _engine.Do(new RestoreTrash(1, Name));
            _engine.Wait(0);
        }
        while (result is { IsRefused: false, Restored.IsComplete: false });

        return result;
    }

    private void Consume(List<string> received)
    {
        while (_engine.Receive("q", max: 1_000) is [_, ..] some)
        {
            received.AddRange(some.Select(delivery => _engine.BodyOf(delivery.Message)));
            _engine.Accept(some);
        }
    }
}
