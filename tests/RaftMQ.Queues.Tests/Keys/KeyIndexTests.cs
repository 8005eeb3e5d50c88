using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Queues.Tests.Keys;

public sealed class KeyIndexTests
{
    /// <summary>Some of these levels sort between a name and that name with its slash.</summary>
    private static readonly string[] Levels = ["", "a", "a!", "a-b", "a0", "ab", "b", "$s", "é"];

    [Fact]
    public void A_search_that_skips_branches_finds_every_topic_that_matches()
    {
        var random = new Random(96);
        for (int i = 0; i < 3_000; i++)
        {
            string[] topics =
                [.. Enumerable.Range(0, random.Next(1, 80)).Select(_ => Join(Levels, "")).Where(topic => topic != "").Distinct()];
            string filter = Join([.. Levels, "+", "+", "+", "+"], random.Next(3) == 0 ? "/#" : "");
            filter = random.Next(20) == 0 ? "#" : filter;
            string from = random.Next(4) == 0 ? Join(Levels, "") : "";

            string[] visited = Search(IndexOf(topics), filter, from);

            visited.ShouldBeUnique();
            visited.Where(Matches).ShouldBe(
                topics.Where(Matches).Where(topic => string.CompareOrdinal(topic, from) >= 0).Order(StringComparer.Ordinal),
                filter);

            bool Matches(string topic) => MqttTopics.Matches(Utf8Text.Of(filter).Bytes.Span, Utf8Text.Of(topic).Bytes.Span);
        }

        string Join(string[] levels, string end) => string.Join('/', random.GetItems(levels, random.Next(1, 4))) + end;
    }

    [Theory]
    [InlineData("+/dev7/cmd", 0)]
    [InlineData("+/dev7/state", 1)]
    [InlineData("+/dev7/#", 1)]
    [InlineData("+", 0)]
    [InlineData("site7/+", 0)]
    public void A_search_visits_a_few_topics_for_each_branch_that_can_match(string filter, int matches)
    {
        const int Sites = 50;
        KeyIndex index = IndexOf(Enumerable.Range(0, Sites * Sites).Select(n => $"site{n % Sites}/dev{n}/state"));

        Search(index, filter, from: "").Length.ShouldBeInRange(Math.Max(1, matches), (2 * Sites) + 2);
    }

    private static KeyIndex IndexOf(IEnumerable<string> topics)
    {
        var index = new KeyIndex();
        foreach ((int place, string topic) in topics.Index())
        {
            index.Add(new MessageKey(Utf8Text.Of(topic), User: 0), (ulong)place + 1);
        }

        return index;
    }

    private static string[] Search(KeyIndex index, string filter, string from) =>
        [.. index.CandidatesOf(Utf8Text.Of(filter), Utf8Text.Of(from)).Select(entry => $"{entry.Key.Name}")];
}
