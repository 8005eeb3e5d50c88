using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;

namespace RaftMQ.Queues.Tests.Keys;

/// <summary>From version 2 on, a node also stores the options of a keyed publish as properties.</summary>
public sealed class KeyAcrossVersionsTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_retry_after_the_raise_is_a_duplicate_unless_an_option_differs(bool isTransaction, bool hasHeader)
    {
        var engine = new TestEngine(version: 1);
        engine.Declare("jobs");
        KeyValuePair<string, object?>[] own = hasHeader ? [new("own", 1L)] : [];
        var before = new MessageProperties { Headers = hasHeader ? FieldTable.Of(own) : null };
        var after = new MessageProperties
        {
            Headers = FieldTable.Of([.. own, new("x-deduplication-header", "id")]),
            Priority = 3,
            Expiration = "9000",
        };
        Send(before, priority: 3).Refusal.ShouldBe(Refusal.None);

        engine.SetVersion(2);

        Send(after, priority: 3).ShouldSatisfyAllConditions(
            retry => retry.Refusal.ShouldBe(Refusal.None), retry => retry.IsDuplicate.ShouldBeTrue());
        Send(after with { Priority = 4 }, priority: 4).Refusal.ShouldBe(Refusal.KeyReused);

        RequestResult Send(MessageProperties properties, byte priority)
        {
            Publish publish = TestEngine.Message("jobs", "m");
            publish = publish with
            {
                Content = publish.Content with { Properties = properties.Encode() },
                Priority = priority,
                TimeToLiveMs = 9_000,
                Id = "id"u8.ToArray(),
            };
            return isTransaction ? engine.Do(new Transaction([], [publish]), "key") : engine.Do(publish, "key");
        }
    }
}
