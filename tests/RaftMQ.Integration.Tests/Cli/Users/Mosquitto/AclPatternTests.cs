using System.Text;
using System.Text.RegularExpressions;
using RaftMQ.Cli.Users.Mosquitto;
using RaftMQ.Queues;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Cli.Users.Mosquitto;

public sealed class AclPatternTests
{
    private const string ClientId = "c.1";
    private static readonly string[] Users = ["u", "u.v", "u+"];
    private static readonly string[] Levels = ["a", "b", "", "a.b", "$x", "(é)", "{username}", "u", "v", "u.v", ClientId];
    private static readonly string[] FilterLevels = [.. Levels, "+", "+", "%u", "%c"];

    [Fact]
    public void A_translation_permits_exactly_the_topics_that_Mosquitto_permits()
    {
        var random = new Random(98);
        int permitted = 0;
        for (int round = 0; round < 400; round++)
        {
            (string user, AclRule[] rules) = (random.GetItems(Users, 1)[0], RulesOf(random));
            string read = AclPattern.Of(user, rules, AclAccess.Read);
            var reader = new TopicPattern(new(user, 0, "amq.topic", "", read), read);
            string write = AclPattern.Of(user, rules, AclAccess.Write).Replace("{client_id}", "c/1");
            TopicPattern.Compile(read, out string? error).ShouldNotBeNull(error);
            foreach (string topic in Enumerable.Range(0, 100).Select(_ => Join(random, Levels)).Where(each => each.Length > 0))
            {
                long steps = 0;
                Utf8Text key = MqttTopics.SwapSeparators(Utf8Text.Of(topic));
                string context = $"{user} {topic} {string.Join(' ', rules.AsEnumerable())}";
                bool mayRead = reader.MatchesTopic(key.Bytes.Span, Encoding.UTF8.GetBytes(ClientId), ref steps);
                mayRead.ShouldBe(Permits(rules, user, topic, AclAccess.Read), context);
                (write.Length > 0 && Regex.IsMatch($"{key}", write))
                    .ShouldBe(Permits(rules, user, topic, AclAccess.Write), context);
                permitted += mayRead ? 1 : 0;
            }
        }

        permitted.ShouldBeInRange(2_000, 30_000);
    }

    [Theory]
    [InlineData("a/+", "a.#")]
    [InlineData("#", "#")]
    [InlineData("a/#", "a.*", "a/secret")]
    public void A_binding_of_AMQP_cannot_get_more_than_the_rules_permit(string granted, string bindingKey, string? denied = null)
    {
        AclRule[] rules =
            [new(1, AclAccess.Read, granted, false), .. denied is null ? [] : (AclRule[])[new(2, 0, denied, false)]];

        bindingKey.ShouldNotMatch(AclPattern.Of("u", rules, AclAccess.Read));
    }

    [Fact]
    public void Shared_levels_are_written_once()
    {
        string[] filters = ["home/door/state", "home/door/battery", "home/light/#"];

        AclPattern.Of("u", [.. filters.Select(filter => new AclRule(1, AclAccess.Write, filter, false))], AclAccess.Write)
            .ShouldBe(@"^home\.(door\.(state$|battery$)|light(\.|$))");
    }

    private static AclRule[] RulesOf(Random random) =>
    [
        .. Enumerable.Range(1, random.Next(1, 9)).Select(line => new AclRule(
            line, (AclAccess)random.Next(4),
            random.Next(6) switch { 0 => "#", < 3 => Join(random, FilterLevels, 2) + "/#", _ => Join(random, FilterLevels) },
            IsPattern: random.Next(2) == 0)),
    ];

    private static string Join(Random random, string[] levels, int most = 3) =>
        string.Join('/', random.GetItems(levels, random.Next(1, most + 1)));

    /// <summary>The check of Mosquitto 2.0, as <c>mosquitto.conf(5)</c> describes it.</summary>
    private static bool Permits(AclRule[] rules, string user, string topic, AclAccess access) => rules
        .Where(rule => (rule.Access == AclAccess.Deny || rule.Access.HasFlag(access)) && !(rule.IsPattern && user.Contains('+')))
        .OrderBy(rule => (rule.IsPattern, rule.Access != AclAccess.Deny))
        .FirstOrDefault(rule => MqttTopics.Matches(
            Encoding.UTF8.GetBytes(rule.IsPattern ? rule.Filter.Replace("%u", user).Replace("%c", ClientId) : rule.Filter),
            Encoding.UTF8.GetBytes(topic))) is { Access: not AclAccess.Deny };
}
