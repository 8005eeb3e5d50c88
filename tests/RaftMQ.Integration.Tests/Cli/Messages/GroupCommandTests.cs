namespace RaftMQ.Integration.Tests.Cli.Messages;

/// <summary>What the commands show of message groups.</summary>
public sealed class GroupCommandTests : ServiceCommandTestBase
{
    [Fact]
    public async Task Blocked_messages_are_counted_shown_and_explained()
    {
        await OutputAsync("queue create jobs --max-per-group 1 --max-messages 2");
        string id = (await OutputAsync("publish jobs one --group anna")).Split()[1];
        await OutputAsync("publish jobs two --group anna");

        (await OutputAsync("queue list")).ShouldMatch("\tblocked\t.*\njobs\tclassic\t1\t0\t0\t0\t0\t1\t.*\tfull\n$");
        (await OutputAsync("peek jobs --state blocked")).ShouldEndWith("\tanna\ttwo\n");
        (await OutputAsync("peek jobs --state blocking")).ShouldEndWith("\tanna\tready\tone\n");
        string findings = await OutputAsync("queue explain jobs");
        findings.ShouldContain($"the group \"anna\" waits for message {id}, which is ready, but no consumer is subscribed\n");
        findings.ShouldStartWith("full (warning): the queue is full");
        (await RunAsync("queue purge jobs")).Error.ShouldContain("2 messages");
        (await RunAsync("queue delete jobs")).Error.ShouldContain("2 messages");
    }

    [Fact]
    public async Task The_name_of_a_group_cannot_control_the_terminal()
    {
        const string Message = """{"body":"m","group":"a\u001Bb"}""";
        await Api.Put("/v1/queues/jobs", """{"maxPerGroup":1}""");
        await Api.Post("/v1/queues/jobs/messages", $$"""{"messages":[{{Message}},{{Message}}]}""");

        (await OutputAsync("queue explain jobs")).ShouldContain(@"a\u001Bb");
    }
}
