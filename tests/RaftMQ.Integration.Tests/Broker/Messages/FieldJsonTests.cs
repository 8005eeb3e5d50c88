using System.Text.Json.Nodes;
using RaftMQ.Broker.Messages;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Broker.Messages;

/// <summary>Every table that an AMQP client can send becomes a valid JSON object.</summary>
public sealed class FieldJsonTests
{
    [Fact]
    public void The_first_field_of_a_name_wins_at_every_depth()
    {
        FieldTable inner = FieldTable.Of([new("b", 1L), new("b", 2L)]);

        JsonObject json = FieldJson.ToNode(FieldTable.Of([new("a", inner), new("a", 3L)]));

        json["a"]!["b"]!.GetValue<long>().ShouldBe(1);
        json.ToJsonString().ShouldBe("""{"a":{"b":1}}""");
    }

    [Fact]
    public void Names_that_are_not_UTF8_count_as_their_replacement()
    {
        byte[] fields = [1, 0xFF, (byte)'B', 1, 1, 0xFE, (byte)'B', 2];

        FieldJson.ToNode(new FieldTable(fields)).ShouldHaveSingleItem().Value!.GetValue<long>().ShouldBe(1);
    }
}
