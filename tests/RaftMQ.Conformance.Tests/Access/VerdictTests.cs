using RaftMQ.Conformance.Access;

namespace RaftMQ.Conformance.Tests.Access;

public sealed class VerdictTests
{
    private static readonly Login Shop = new("shop", "secret");

    [Theory]
    [InlineData(5672, "connect to /", 5672, "connect to /", 0)]
    [InlineData(5673, "connect to /", 5672, "connect to /", 1)]
    [InlineData(5672, "connect to /", 5672, "declare in /", 1)]
    [InlineData(15672, Visitor.Overview, 8080, Visitor.Overview, 0)]
    [InlineData(15673, Visitor.Overview, 15672, Visitor.Overview, 1)]
    [InlineData(15672, Visitor.Users, 8080, Visitor.Backup, 0)]
    [InlineData(15672, Visitor.Overview, 8080, Visitor.Backup, 1)]
    [InlineData(5672, "connect to /", 8080, Visitor.Queues, 1)]
    [InlineData(15692, Visitor.Metrics, 8080, Visitor.Metrics, 1)]
    public void An_admission_needs_its_counterpart_in_RabbitMQ(
        int rabbitMqPort, string rabbitMqAction, int raftMqPort, string raftMqAction, int differences)
    {
        var verdict = new Verdict(
            new Setup(1), Admits(rabbitMqPort, rabbitMqAction, Shop), Admits(raftMqPort, raftMqAction, Shop));

        verdict.Differences.Length.ShouldBe(differences);
    }

    [Theory]
    [InlineData("shop", "secret", 0)]
    [InlineData("shop", "guest", 1)]
    [InlineData("shop", "", 1)]
    [InlineData(null, null, 1)]
    public void If_RabbitMQ_does_not_start_only_the_logins_of_a_stranger_differ(string? user, string? password, int differences)
    {
        var verdict = new Verdict(new Setup(1), new Outcome("BOOT FAILED", [], []), Admits(1883, "connect", new(user, password)));

        verdict.Differences.Length.ShouldBe(differences);
    }

    [Fact]
    public void Another_login_is_no_counterpart() =>
        new Verdict(new Setup(1), Admits(15672, Visitor.Users, Shop), Admits(8080, Visitor.Users, Login.None))
            .Differences.ShouldHaveSingleItem();

    [Fact]
    public void An_unknown_open_port_differs() =>
        new Verdict(new Setup(1), new Outcome(null, [], []), new Outcome(null, [7001], [])).Differences.ShouldHaveSingleItem();

    private static Outcome Admits(int port, string action, Login login) => new(null, [port], [new(port, action, login)]);
}
