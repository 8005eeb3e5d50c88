using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Integration.Tests.Mqtt.Wire;

public sealed class TopicFilterTests
{
    [Theory]
    [InlineData(true, "# + / a/# +/+/# a//b $SYS/# $share $share/g/# $share/g//")]
    [InlineData(false, " a# #/ a/#/b ## a+ +a/b ++ $share/ $share/g $share/g/ $share//a $share/+/a $share/g#/a $share/g/a#")]
    public void Wildcards_and_shared_names_must_be_in_their_places(bool isValid, string filters) =>
        filters.Split(' ').Where(filter => TopicFilter.Problem(filter) is null != isValid).ShouldBeEmpty();

    [Fact]
    public void A_shared_filter_is_split_after_its_name()
    {
        TopicFilter.TrySplitShared("$share/g/a/+", out string name, out string inner).ShouldBeTrue();

        (name, inner).ShouldBe(("g", "a/+"));
    }

    [Fact]
    public void Every_short_filter_matches_the_same_topics_as_a_regular_expression()
    {
        string[] topics = [.. Paths(["", "a", "ab", "$a"], maxLevels: 4).Where(topic => topic != "")];
        foreach (string filter in Paths(["", "a", "$a", "+", "#"], maxLevels: 4).Where(each => TopicFilter.Problem(each) is null))
        {
            string pattern = filter.Replace("$", "[$]").Replace("+", "[^/]*").Replace("/#", "(/.*)?").Replace("#", ".*");
            var reference = new Regex($"^{(filter[0] is '+' or '#' ? "(?![$])" : "")}{pattern}$");

            topics.Where(topic => Matches(filter, topic) != reference.IsMatch(topic)).ShouldBeEmpty(filter);
        }
    }

    private static bool Matches(string filter, string topic) =>
        MqttTopics.Matches(Encoding.UTF8.GetBytes(filter), Encoding.UTF8.GetBytes(topic));

    private static IEnumerable<string> Paths(string[] levels, int maxLevels) => maxLevels == 1 ? levels
        : levels.Concat(Paths(levels, maxLevels - 1).SelectMany(_ => levels, (path, level) => $"{path}/{level}"));
}
