using System.Text.Json;

namespace RaftMQ.Integration.Tests.Cli.Messages;

/// <summary>The messages that wait in a delayed exchange, in the command line and in both HTTP APIs.</summary>
public sealed class DelayedMessageCommandTests : ServiceCommandTestBase
{
    [Fact]
    public async Task Waiting_messages_are_counted_listed_by_their_time_deleted_and_sent()
    {
        await FillAsync();
        string[][] rows = [.. (await OutputAsync("peek later --exchange")).TrimEnd().Split('\n').Select(row => row.Split('\t'))];
        rows[0].ShouldBe(["handle", "id", "due", "routing-key", "body"]);
        rows[1..].Select(row => row[^1]).ShouldBe(["first", "second", "third"]);
        (await Api.Get("/api/exchanges/%2F/later")).Json.GetProperty("messages_delayed").GetInt32().ShouldBe(3);
        (await RunAsync("peek later --state delayed")).Output.ShouldNotContain("first");

        (await OutputAsync($"message get later {rows[1][0]} --exchange")).ShouldBe("first");
        (await OutputAsync($"message delete later {rows[1][0]} --exchange")).ShouldStartWith("deleted; to undo");
        (await OutputAsync($"message send later {rows[3][0]}")).ShouldBe("due now\n");

        JsonElement received = (await Api.Post("/v1/queues/later/receive", """{"maxMessages":9,"waitMs":30000}""")).Json;
        received.GetProperty("messages").EnumerateArray().Select(each => $"{each.GetProperty("body")}").ShouldBe(["third"]);
        (await OutputAsync("exchange show later")).ShouldContain("delayed\ttrue\nmessages\t1\n");
        (await RunAsync($"message send later {rows[3][0]}")).Error
            .ShouldContain("list the delayed messages of the exchange again");
    }

    [Fact]
    public async Task Only_the_own_API_deletes_the_messages_with_their_exchange()
    {
        await FillAsync();

        (await Api.Delete("/api/exchanges/%2F/later")).Status.ShouldBe(204);
        (await RunAsync("peek later --exchange --search sec")).Output.ShouldContain("second");
        await OutputAsync("exchange create later --type fanout --delayed");
        (await RunAsync("exchange delete later")).Error.ShouldContain("with 3 delayed messages");
        await OutputAsync("exchange delete later --yes");

        (await RunAsync("peek later --exchange")).Error.ShouldContain("is a queue, not an exchange");
    }

    [Fact]
    public async Task A_delayed_exchange_is_exported_with_the_type_of_the_plugin_and_without_its_count()
    {
        await FillAsync();

        JsonElement exported = (await Api.Get("/api/definitions")).Json.GetProperty("exchanges")[0];

        $"{exported.GetProperty("type")} {exported.GetProperty("arguments")}"
            .ShouldBe("""x-delayed-message {"x-delayed-type":"fanout"}""");
        exported.TryGetProperty("messages_delayed", out _).ShouldBeFalse();
        (await Api.Put("/v1/exchanges/later", """{"type":"fanout"}""")).Status.ShouldBe(409);
        (await RunAsync("peek later --exchange --state ready")).Error.ShouldContain("have no --state");
    }

    [Fact]
    public async Task The_overview_names_overdue_messages_and_those_of_a_deleted_exchange_until_they_are_deleted()
    {
        await FillAsync();
        await OutputAsync("queue set later --max-messages 0");
        await Api.SkipTimeAsync(7_200_000);
        await ShouldReportAsync("exchange later: 2 delayed messages are due, but cannot be routed yet");

        await Api.Delete("/api/exchanges/%2F/later");
        await ShouldReportAsync("exchange later: the exchange is deleted, but still stores 3 delayed messages");

        await OutputAsync("exchange delete later --yes");
        (await RunAsync("peek later --exchange")).Error.ShouldContain("is a queue, not an exchange");
    }

    [Fact]
    public async Task A_delayed_exchange_without_its_routing_type_is_refused_with_the_name_of_the_argument()
    {
        Api.Login = "guest:guest";

        (await Api.Put("/api/exchanges/%2F/later", """{"type":"x-delayed-message"}""")).Body.ShouldContain("x-delayed-type");
    }

    [Fact]
    public async Task A_peek_says_how_many_messages_a_topic_permission_hides()
    {
        Api.Login = "guest:guest";
        await OutputAsync("exchange create later --type topic --delayed");
        await Api.Post("/v1/exchanges/later/messages", """{"body":"m","delayMs":9000000,"routingKey":"bob"}""");
        await Api.Put("/api/topic-permissions/%2F/guest", """{"exchange":"later","write":"","read":"^alice"}""");

        (await RunAsync("peek later --exchange")).Error.ShouldContain("your topic permission hides 1 message");
    }

    private async Task ShouldReportAsync(string problem)
    {
        Api.Cluster.Clock.Advance(TimeSpan.FromSeconds(2));
        string overview = "";
        await Eventually.TrueAsync(
            async () => (overview = (await Api.Get("/v1/overview")).Body).Contains(problem, StringComparison.Ordinal),
            () => overview);
    }

    /// <summary>The queue has the name of the exchange, as with MassTransit.</summary>
    private async Task FillAsync()
    {
        Api.Login = "guest:guest";
        await Api.Put("/v1/queues/later", "{}");
        await OutputAsync("exchange create later --type fanout --delayed");
        await OutputAsync("bind later later");
        await Api.Post("/v1/exchanges/later/messages", """
            {"messages":[{"body":"third","delayMs":9000000},{"body":"first","headers":{"x-delay":3600000}},
             {"body":"second","delayMs":7200000,"routingKey":"k"}]}
            """);
    }
}
