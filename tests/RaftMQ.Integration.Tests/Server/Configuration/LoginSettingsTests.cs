using RaftMQ.Broker.Security;
using RaftMQ.Broker.Users;
using RaftMQ.Queues.Users;
using RaftMQ.Server.Configuration;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Configuration;

public sealed class LoginSettingsTests
{
    [Theory]
    [InlineData("loopback", Reach.ThisMachine, true)]
    [InlineData("off", Reach.Nowhere, false)]
    [InlineData("anywhere", Reach.Anywhere, true)]
    [InlineData("stored", Reach.Anywhere, false)]
    public void The_access_of_the_guest_is_read(string text, Reach reach, bool isBuiltIn)
    {
        AccessPolicy policy = Load("security", $$"""{"guest": "{{text}}"}""").Access.Policy;

        (policy.ReachOf("guest"), policy.HasBuiltInGuest).ShouldBe((reach, isBuiltIn));
    }

    [Theory]
    [InlineData("https://login.example.com/realm")]
    [InlineData("http://127.0.0.1:9000")]
    public void An_issuer_uses_HTTPS_or_loopback(string issuer) =>
        Load("oidc", $$"""{"issuer": "{{issuer}}", "audience": "raftmq"}""").OpenId.Issuer.ShouldBe(issuer);

    [Theory]
    [InlineData("security", """{"guest": "no"}""", "is not loopback, off, anywhere or stored")]
    [InlineData("oidc", """{"issuer": "http://login.example.com", "audience": "raftmq"}""", "is not an https:// address")]
    [InlineData("oidc", """{"issuer": "https://login.example.com", "audience": ""}""", "must not be empty")]
    [InlineData("oidc", """{"clientId": "console"}""", "needs oidc.issuer")]
    [InlineData("oidc", """{"groups": "ops=admin"}""", "needs oidc.issuer")]
    [InlineData("oidc", """{"userClaim": "email"}""", "needs oidc.issuer")]
    [InlineData("oidc", """{"groupClaim": "roles"}""", "needs oidc.groups")]
    [InlineData("oidc", """{"scopes": "openid"}""", "needs oidc.clientId")]
    [InlineData("oidc", """{"groups": "ops"}""", "is not GROUP=USER")]
    [InlineData("oidc", """{"groups": "ops=admin,"}""", "is not GROUP=USER")]
    [InlineData("oidc", """{"groups": "cn=ops,ou=groups=admin"}""", "is not GROUP=USER")]
    [InlineData("oidc", """{"groups": "ops=admin, ops=shop"}""", "twice")]
    public void A_wrong_value_is_refused(string section, string json, string reason) =>
        Should.Throw<ConfigurationException>(() => Load(section, json)).Message.ShouldContain(reason);

    [Fact]
    public void At_most_100_groups_are_allowed()
    {
        static string Groups(int count) => $$"""
            {"issuer": "https://login.example.com", "audience": "raftmq",
             "groups": "{{string.Join(',', Enumerable.Range(0, count).Select(i => $"group {i} = shop"))}}"}
            """;

        Load("oidc", Groups(100)).OpenId.Groups[99].ShouldBe(new UserOfGroup("group 99", "shop"));
        Should.Throw<ConfigurationException>(() => Load("oidc", Groups(101))).Message.ShouldContain("at most 100");
    }

    [Fact]
    public void The_text_of_an_account_has_no_secret()
    {
        new FirstUser("anna", "secret", "a variable").ToString().ShouldBe("anna");
        new User("anna", default, "secret").ToString().ShouldBe("anna");
        new Token("t1", "anna", "secret", 0, "").ToString().ShouldBe("t1");
        new RabbitMqHash("sha256", "secret").ToString().ShouldBe("sha256");
        new UserChanges { Password = "secret" }.ToString().ShouldNotContain("secret");
        new SetUser("anna") { PasswordHash = "secret" }.ToString().ShouldNotContain("secret");
    }

    private static ServeConfiguration Load(string section, string json)
    {
        using var file = new ConfigurationFile($$"""
            {"nodeId": 1, "dataFolder": "data", "{{section}}": {{json}},
             "members": [{"node": 1, "client": "127.0.0.1:8081", "peer": "127.0.0.1:7001"}]}
            """);
        return file.Load().Configuration;
    }
}
