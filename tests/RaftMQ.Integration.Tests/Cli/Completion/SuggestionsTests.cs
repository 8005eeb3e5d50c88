using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Integration.Tests.Cli.Completion;

/// <summary>What a shell gets when the user presses Tab.</summary>
public sealed class SuggestionsTests : ServiceCommandTestBase
{
    [Theory]
    [InlineData("qu", "queue")]
    [InlineData(" queue l", "list")]
    [InlineData("help queue offsets ", "delete list set")]
    [InlineData("queue create jobs --time", "--time-to-live")]
    [InlineData("queue create jobs --overflow ", "drop-oldest reject reject-and-dead-letter")]
    [InlineData("peek jobs --state=un", "--state=unacked")]
    [InlineData("queue unset jobs max-bytes max-m", "max-messages")]
    [InlineData("completion ", "bash fish powershell zsh")]
    [InlineData("serve --super", "")]
    [InlineData("serve --config ", "")]
    [InlineData("bogus ", "")]
    public async Task Commands_options_and_choices_are_completed(string line, string words) =>
        (await SuggestAsync(line)).ShouldBe(words);

    [Theory]
    [InlineData("queue show ", "jobs orders")]
    [InlineData("peek 'or", "orders")]
    [InlineData("queue show orders ", "")]
    [InlineData("queue set jobs --dead-letter-queue ", "jobs none orders")]
    [InlineData("queue show --vhost shop ", "carts")]
    [InlineData("queue list --vhost s", "shop")]
    [InlineData("bind amq.t", "amq.topic")]
    [InlineData("bind amq.topic j", "jobs")]
    [InlineData("queue show --user anna ", "")]
    [InlineData("queue show --url wrong ", "")]
    public async Task Names_come_from_the_cluster(string line, string words)
    {
        await Api.Put("/v1/queues/orders", "{}");
        await Api.Put("/v1/queues/jobs", "{}");
        await Api.Put("/v1/vhosts/shop");
        await Api.Put("/v1/queues/carts?vhost=shop", "{}");

        (await SuggestAsync(line, $"RAFTMQ_URL=http://{Api.Address}", "RAFTMQ_CONNECT_TIMEOUT=50s")).ShouldBe(words);
    }

    [Theory]
    [InlineData("a$(id)")]
    [InlineData("a\u2028$(id)")]
    [InlineData("a`id`")]
    [InlineData("a b")]
    [InlineData("a'")]
    [InlineData("a!1")]
    [InlineData("--url=other:80")]
    [InlineData("-a")]
    [InlineData("@file")]
    public async Task A_name_that_is_not_plain_text_for_a_shell_is_not_offered(string name)
    {
        (await Api.Put($"/v1/queues/{Uri.EscapeDataString(name)}", "{}")).Status.ShouldBe(201);
        await Api.Put("/v1/queues/aufträge.eu-1:a_b", "{}");

        (await SuggestAsync("queue show ", $"RAFTMQ_URL=http://{Api.Address}", "RAFTMQ_CONNECT_TIMEOUT=50s"))
            .ShouldBe("aufträge.eu-1:a_b");
    }

    [Theory]
    [InlineData("set", "anna")]
    [InlineData("remove", "anna")]
    [InlineData("limits", "anna")]
    [InlineData("add", "")]
    public async Task The_name_of_an_existing_user_is_completed(string command, string words)
    {
        await Api.Put("/v1/users/anna", "{}");

        (await SuggestAsync($"user {command} a", $"RAFTMQ_URL=http://{Api.Address}", "RAFTMQ_CONNECT_TIMEOUT=50s"))
            .ShouldBe(words);
    }

    [Fact]
    public async Task A_silent_node_does_not_block_the_shell()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();

        (await SuggestAsync("queue show ", $"RAFTMQ_URL=http://{silent.LocalEndpoint}", "RAFTMQ_CONNECT_TIMEOUT=1")).ShouldBe("");
    }

    [Fact]
    public async Task The_directive_may_name_the_position_of_the_cursor() =>
        (await Commands.RunAsync("[suggest:7]", "queue l --json")).ShouldBe((0, "list\n", ""));

    private static async Task<string> SuggestAsync(string line, params string[] variables)
    {
        (int code, string output, string error) = await Commands.RunWithAsync(variables, "[suggest]", line);
        (code, error).ShouldBe((0, ""));
        return output.TrimEnd().Replace('\n', ' ');
    }
}
