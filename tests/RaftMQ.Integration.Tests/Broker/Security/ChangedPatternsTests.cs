using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Broker.Security;

public sealed class ChangedPatternsTests
{
    private static readonly User Ann = new("ann", UserRole.None, "");

    [Theory]
    [InlineData(@"^(a)\1", @"permits nothing, because \1 is not supported", true)]
    [InlineData("^t[[:digit:]]", "brackets within brackets", false)]
    [InlineData("^[a-z-[aeiou]]", "brackets within brackets", false)]
    [InlineData(@"^\w+$", "matches bytes", false)]
    [InlineData(@"^(?!t.\.)", "matches bytes", false)]
    [InlineData(@"^(?!t[^.]\.)", "matches bytes", false)]
    [InlineData("^[äö]", "matches bytes", false)]
    public void A_pattern_whose_meaning_changes_is_named(string pattern, string change, bool isNamedAtEachStart)
    {
        ChangedPattern[] found = [.. ChangedPatterns.In(AccountsWith(pattern), isUpgrade: true)];

        found.Select(each => (each.User, each.Use, each.Pattern))
            .ShouldBe([("ann", "read", pattern), ("ann", "write of amq.topic", pattern)]);
        found.ShouldAllBe(each => each.Change.Contains(change));
        ChangedPatterns.In(AccountsWith(pattern), isUpgrade: false).Any().ShouldBe(isNamedAtEachStart);
    }

    [Theory]
    [InlineData("")]
    [InlineData("^a[.][^.]+$")]
    [InlineData(@"^(amq\.gen.*|orders-[a-z]+-[0-9]+)$")]
    [InlineData(@"^(?!secret){username}\.")]
    public void A_usual_pattern_is_not_named(string pattern) =>
        ChangedPatterns.In(AccountsWith(pattern), isUpgrade: true).ShouldBeEmpty();

    [Fact]
    public void A_stored_pattern_that_is_refused_today_permits_nothing()
    {
        var rights = new Rights(Ann.Name, Ann.Role, AccountsWith(@"^(?!(x)\1)"), Ann);

        rights.Missing(Access.Read, "queue", 0, "a"u8.ToArray()).ShouldNotBeNull();
        rights.MissingTopic(Access.Write, 0, Utf8Text.Of("amq.topic"), Utf8Text.Of("a")).ShouldNotBeNull();
        (rights with { ClientId = "c" }).MissingTopic(Access.Write, 0, Utf8Text.Of("amq.topic"), Utf8Text.Of("a"))
            .ShouldNotBeNull();
    }

    [Theory]
    [InlineData("^(?!t[[:digit:]]).*", "orders", "t42.invoices")]
    [InlineData(@"^\Qa.b\E(?P<rest>\_)", "a.b_", "axb_")]
    [InlineData(@"^\d$", "3", "٣")]
    public void A_permission_means_what_it_means_in_RabbitMQ(string pattern, string permitted, string refused)
    {
        UserRules.RequirePatterns(new Permission(Ann.Name, 0, "", "", pattern));
        var rights = new Rights(Ann.Name, Ann.Role, AccountsWith(pattern), Ann);

        foreach (string name in (string[])[permitted, refused])
        {
            (rights.Missing(Access.Read, "queue", 0, Utf8Text.Of(name).Bytes) is null).ShouldBe(name == permitted);
            (rights.MissingTopic(Access.Write, 0, Utf8Text.Of("amq.topic"), Utf8Text.Of(name)) is null)
                .ShouldBe(name == permitted);
        }
    }

    private static Accounts AccountsWith(string pattern) => Accounts.Empty.With(Ann)
        .With(new Permission(Ann.Name, 0, "", ".*", pattern)).With(new TopicPermission(Ann.Name, 0, "amq.topic", pattern, ".*"));
}
