namespace RaftMQ.Cluster.Tests.Clients;

/// <summary>The commands for queues and messages, from the terminal to a real node.</summary>
public sealed class QueueCommandTests
{
    private const string Titles =
        "queue\ttype\tready\tunacked\tdelayed\tparked\tconsumers\tpublished/s\tacked/s\toldest\tstate\n";

    [SlowFact]
    public async Task Messages_can_be_handled_with_commands_only()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        string file = cluster.ConfigurationOf(1) + ".txt";
        await File.WriteAllLinesAsync(
            file, Enumerable.Range(1, 2_500).Select(i => $"m{i}"), TestContext.Current.CancellationToken);

        (await RunAsync(node, "queue", "create", "jobs", "--max-failures", "3")).ShouldBe((0, "created\n"));
        (await RunAsync(node, "queue", "explain", "jobs")).ShouldBe((
            0, "unused: the queue is empty: no message has reached it yet\n"
            + "  if messages were published, check whether they were dropped: raftmq drops\n"
                + "these overrides apply (raftmq queue unset removes them): max-failures 3\n"));
        (await RunAsync(node, "bind", "amq.topic", "jobs", "--routing-key", "job.nwe")).Code.ShouldBe(0);
        (await RunAsync(node, "queue", "explain", "jobs")).Output.ShouldContain("bound to amq.topic with \"job.nwe\"\n");
        (await RunAsync(node, "publish", "jobs", "--lines", "--file", file)).ShouldBe((0, "published 2,500 messages\n"));
        (await RunAsync(node, "publish", "jobs", "later", "--delay-ms", "3600000")).Code.ShouldBe(0);
        (await RunAsync(node, "receive", "jobs", "--max", "2")).ShouldBe((0, "m1\nm2\n"));
        (await RunAsync(node, "receive", "jobs", "--keep")).ShouldBe((0, "m3\n"));
        (await RunAsync(node, "peek", "jobs", "--max", "1")).Output.Split('\n').ShouldSatisfyAllConditions(
            lines => lines.Where(line => line.Contains("\tm", StringComparison.Ordinal))
                .ShouldHaveSingleItem().ShouldEndWith("\t0\tm3"),
            lines => lines.ShouldContain(line => line.StartsWith("more messages follow", StringComparison.Ordinal)));
        (await RunAsync(node, "peek", "jobs", "--state", "delayed")).Output.ShouldEndWith("\tlater\n");
        (await RunAsync(node, "queue", "list")).Output
            .ShouldMatch($"^{Titles}jobs\tclassic\t2498\t0\t1\t0\t0\t[0-9.]+\t[0-9.]+\t[0-9ms]+\t[a-z-]+\n$");
        (await RunAsync(node, "queue", "delete", "jobs")).ShouldBe(
            (2, "raftmq: the queue jobs and its 2,499 messages will be deleted "
                + $"(http://{node.Url.Authority}, virtual host /); add --yes to confirm it\n"));
        (await RunAsync(node, "queue", "delete", "jobs", "--yes")).ShouldBe((0, "deleted, with 2,499 messages\n"));
        (await RunAsync(node, "queue", "list")).ShouldBe((0, ""));
    }

    [SlowFact]
    public async Task A_receiver_that_is_stopped_loses_no_message()
    {
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        await RunAsync(node, "queue", "create", "jobs");
        using RaftMqProcess receiver = RaftMqProcess.Start("receive", "jobs", "--follow", "--url", node.Url.ToString());
        await RunAsync(node, "publish", "jobs", "one");
        await Eventually.TrueAsync(() => receiver.Output == "one\n", () => receiver.Output);

        Signals.Term(receiver.Process);
        (await receiver.ExitAsync()).ShouldBe(0);
        await RunAsync(node, "publish", "jobs", "two");

        (await RunAsync(node, "queue", "list")).Output.ShouldStartWith(Titles + "jobs\tclassic\t1\t0\t0\t0\t0\t");
        (await RunAsync(node, "receive", "jobs")).Output.ShouldBe("two\n");
    }

    private static async Task<(int Code, string Output)> RunAsync(NodeClient node, params string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.Start([.. arguments, "--url", node.Url.ToString()]);
        int code = await process.ExitAsync();

        // The last lines arrive after the end of the process.
        process.Process.WaitForExit();
        return (code, process.Output);
    }
}
