namespace RaftMQ.Integration.Tests.Cli.Watching;

/// <summary><c>raftmq connection</c> against prepared responses.</summary>
public sealed class ConnectionCommandTests
{
    private const string Unknown = """{"title":"The outcome is unknown","status":504,"code":"outcome-unknown"}""";

    [Theory]
    [InlineData("2-17-1798001703800", 2)]
    [InlineData("2-17", 1)]
    public async Task After_an_unknown_outcome_closing_is_repeated_for_an_id_but_not_for_a_session(string id, int requests)
    {
        string close = $"DELETE /v1/connections/{id}";
        using FakeApi api = new FakeApi().On(close, Unknown, 504).On(close, "{}");

        (int code, _, _) = await api.RunAsync("connection", "close", id);

        api.Requests.ShouldBe(Enumerable.Repeat(close, requests));
        (code == 0).ShouldBe(requests == 2);
    }
}
