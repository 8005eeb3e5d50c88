using System.Text.Json.Nodes;
using RaftMQ.Migration.Brokers;

namespace RaftMQ.Integration.Tests.Migration;

public sealed class ListedQueueTests
{
    [Theory]
    [InlineData("""{"vhost":"/","name":"of-rabbitmq","messages":5,"messages_dlx":2}""", 2)]
    [InlineData("""{"vhost":"/","name":"of-raftmq","messages":5,"messages_dlx":2,"messages_delayed":6}""", 6)]
    public void Waiting_dead_letters_count_only_as_delayed(string json, long delayed)
    {
        var queue = new ListedQueue(JsonNode.Parse(json)!.AsObject());

        (queue.Messages, queue.Delayed).ShouldBe((3, delayed));
    }

    [Theory]
    [InlineData(1_000, 9_000)]
    [InlineData(9_000, 1_000)]
    public void The_lower_expiry_of_the_argument_and_the_policy_counts(int argument, int ofPolicy)
    {
        var queue = new ListedQueue(JsonNode.Parse($$"""
            {"vhost":"/","name":"q","arguments":{"x-expires":{{argument}} },
             "effective_policy_definition":{"expires":{{ofPolicy}} } }
            """)!.AsObject());

        queue.Expiry.ShouldBe(TimeSpan.FromSeconds(1));
    }
}
