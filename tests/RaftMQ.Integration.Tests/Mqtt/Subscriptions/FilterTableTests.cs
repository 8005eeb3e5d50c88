using RaftMQ.Mqtt.Subscriptions;
using RaftMQ.Queues;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Integration.Tests.Mqtt.Subscriptions;

public sealed class FilterTableTests
{
    /// <summary>Some levels begin like others, and some of their bytes sort before the slash.</summary>
    private static readonly string[] Levels = ["", "a", "ab", "a!", "b", "$a", "+"];

    [Fact]
    public void The_table_finds_exactly_the_filters_that_match_one_by_one()
    {
        var random = new Random(1);
        var table = new FilterTable();
        HashSet<string> present = [];
        int found = 0;
        for (int step = 0; step < 5_000; step++)
        {
            string filter = random.Next(4) > 0 ? Draw(random) : $"{Draw(random)}/#".TrimStart('/');
            if (random.Next(3) == 0)
            {
                table.Remove(Utf8Text.Of(filter));
                present.Remove(filter);
            }
            else
            {
                table.Set(new SessionFilter(Utf8Text.Of(filter), Qos: 0)).ShouldBe(present.Add(filter));
            }

            byte[] topic = Utf8Text.Of(Draw(random) + (random.Next(10) == 0 ? "/#" : "")).Bytes.ToArray();
            List<SessionFilter> matches = [];
            table.Match(topic, matches);

            matches.Select(each => $"{each.Text}").Order()
                .ShouldBe(present.Where(each => MqttTopics.Matches(Utf8Text.Of(each).Bytes.Span, topic)).Order());
            found += matches.Count;
        }

        found.ShouldBeGreaterThan(5_000);
    }

    private static string Draw(Random random) => string.Join('/', random.GetItems(Levels, random.Next(1, 4)));
}
