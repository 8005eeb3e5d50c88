using System.Net.Http.Headers;
using System.Text.RegularExpressions;

namespace RaftMQ.Cluster.Tests.Disasters;

/// <summary>Follows docs/operations/recover-a-cluster.md#a-failed-entry with a program that has a bug in apply.</summary>
public sealed partial class FailedEntryTests
{
    private const int EntryFailed = 8;

    /// <summary>A pattern for the operation, its queue and its user.</summary>
    private const string Purge = "purge-queue.*orders.*alice";

    [Fact, Slow(Tier.Full)]
    public async Task An_entry_that_ends_the_nodes_is_named_and_the_cluster_continues_without_it()
    {
        using var program = new BuggyProgram();
        using var cluster = new ServeCluster(3, timeouts: ServeCluster.LongTimeouts);
        Array.ForEach([1, 2, 3], id => cluster.Install(id, program.Executable));
        NodeClient leader = await cluster.StartAllAsync();
        string digits = await PrepareAsync(leader);

        // The request goes through a follower, so the leader can know the user only from the log.
        await PurgeAsAliceAsync(cluster.Nodes.First(node => node != leader));

        string report = await ReportOfAsync(cluster.Process(leader.Id));
        report.ShouldMatch($"{Purge}.*{nameof(NullReferenceException)}");
        string entry = EntryIndex().Match(report).Groups[1].Value;
        Array.ForEach([1, 2, 3], cluster.Kill);
        RaftMqProcess[] restarted = [cluster.Start(1), cluster.Start(2), cluster.Start(3)];
        await Eventually.TrueAsync(() => restarted.Any(process => process.HasExited), cluster.Outputs);
        (await ReportOfAsync(restarted.First(process => process.HasExited))).ShouldBe(report);
        Array.ForEach([1, 2, 3], cluster.Kill);

        using var recovered = new ServeCluster(4, timeouts: ServeCluster.LongTimeouts);
        int id = leader.Id;
        string[] recover =
            [cluster.DataOf(id), "--data", recovered.DataOf(id), .. recovered.AddressesOf(id), "--confirm", digits];
        string refusal = await RecoverAsync(program, EntryFailed, recover);
        refusal.ShouldMatch($@"\b{entry}\b.*{Purge}");
        refusal.ShouldMatch($@"--skip {entry}\b.*--stop-before {entry}\b");
        Directory.Exists(recovered.DataOf(id)).ShouldBeFalse();
        string output = await RecoverAsync(program, 0, [.. recover, "--skip", entry]);
        output.ShouldMatch($@"\b{entry}\b.*\b1\b.*{Purge}");
        output.ShouldContain(Wording.Of($"Skipping is safe only if no node has applied entry {entry}."));

        recovered.WriteConfiguration(id, id, members: id);
        recovered.WriteConfiguration(4, 4, joinsAt: id);
        recovered.Install(id, program.Executable);
        recovered.Start(id);
        await recovered.LeaderAsync();
        recovered.Start(4);
        (await recovered.OperateAsync(id, ["add", "4", .. recovered.AddressesOf(4)])).ExitCode.ShouldBe(0, recovered.Outputs());
        (await recovered[4].PopAsync("orders")).Message.ShouldBe("before");
    }

    /// <summary>
    /// A program without the bug writes the log, so that the entries after the failing entry are certain to exist.
    /// </summary>
    [Fact, Slow]
    public async Task A_recovery_skips_entries_or_stops_before_one_also_if_they_run_out_of_memory()
    {
        using var program = new BuggyProgram(runsOutOfMemory: true);
        using var cluster = new ServeCluster(1);
        NodeClient node = await cluster.StartAllAsync();
        string digits = await PrepareAsync(node);
        await PurgeAsAliceAsync(node);
        await node.PublishAsync("orders", "between");
        await PurgeAsAliceAsync(node);
        await node.PublishAsync("orders", "after");
        cluster.Kill(1);
        cluster.Install(1, program.Executable);

        string report = await ReportOfAsync(cluster.Start(1));

        report.ShouldMatch(Purge);
        report.ShouldContain(Wording.Of("ran out of memory"));
        string first = EntryIndex().Match(report).Groups[1].Value;
        using var skipped = new ServeCluster(1);
        using var stopped = new ServeCluster(1);
        string[] Into(ServeCluster target, params string[] cuts) =>
            [cluster.DataOf(1), "--data", target.DataOf(1), .. target.AddressesOf(1), "--confirm", digits, .. cuts];
        string refusal = await RecoverAsync(program, EntryFailed, Into(skipped, "--skip", first));
        string second = EntryIndex().Match(refusal).Groups[1].Value;
        refusal.ShouldMatch($@"--skip {first} --skip {second}\b.*--skip {first} --stop-before {second}\b");
        (await RecoverAsync(program, 2, Into(skipped, "--skip", "1000")))
            .ShouldContain(Wording.Of("has no entry 1000", "RecoverCommand.cs"));
        await RecoverAsync(program, 2, Into(skipped, "--stop-before", "0"));
        (await RecoverAsync(program, 0, Into(skipped, "--skip", second, "--skip", first)))
            .ShouldMatch($@"\b{first}\b.*\b{second}\b.*\b2\b.*{Purge}");
        (await RecoverAsync(program, 0, Into(stopped, "--stop-before", first)))
            .ShouldMatch(@"\b2\b.*publish.*orders.*guest");
        string[] again = [skipped.DataOf(1), "--data", skipped.DataOf(1) + "-again", "--skip", first];
        (await RecoverAsync(program, 2, again)).ShouldContain(Wording.Of("the node has applied it"));

        (await MessagesOfAsync(skipped)).ShouldBe(["before", "between", "after"]);
        (await MessagesOfAsync(stopped)).ShouldBe(["before"]);
    }

    /// <summary>Creates the user and a queue with one message.</summary>
    /// <returns>The digits that confirm a recovery.</returns>
    private static async Task<string> PrepareAsync(NodeClient node)
    {
        using var user = JsonContent.Create(new { password = "a long secret" });
        using var permission = JsonContent.Create(new { read = "^orders$" });
        (await node.SendAsync(HttpMethod.Put, "/v1/users/alice", user, null)).IsDone.ShouldBeTrue();
        (await node.SendAsync(HttpMethod.Put, "/v1/users/alice/permissions/%2F", permission, null)).IsDone.ShouldBeTrue();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await node.PublishAsync("orders", "before")).IsDone.ShouldBeTrue();
        return (await node.ReportAsync())!.Cluster[..8];
    }

    private static async Task PurgeAsAliceAsync(NodeClient node)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String("alice:a long secret"u8));
        try
        {
            (await http.PostAsync(new Uri(node.Url, "/v1/queues/orders/purge"), null)).Dispose();
        }
        catch (HttpRequestException)
        {
            // The node may end before it responds.
        }
    }

    /// <summary>Waits until a node has exited at a failed entry, and returns its report.</summary>
    private static async Task<string> ReportOfAsync(RaftMqProcess process)
    {
        (await process.ExitAsync()).ShouldBe(EntryFailed, process.Output);
        return process.Output.Split('\n').Single(line => line.StartsWith("raftmq: ", StringComparison.Ordinal));
    }

    private static async Task<string> RecoverAsync(BuggyProgram program, int exitCode, string[] arguments)
    {
        using var process =
            RaftMqProcess.StartProgram(program.Executable, new Dictionary<string, string>(), null, ["recover", .. arguments]);
        (await process.ExitAsync()).ShouldBe(exitCode, process.Output);
        return process.Output;
    }

    private static async Task<List<string>> MessagesOfAsync(ServeCluster cluster)
    {
        NodeClient node = await cluster.StartAllAsync();
        var messages = new List<string>();
        while ((await node.PopAsync("orders")).Message is { } message)
        {
            messages.Add(message);
        }

        return messages;
    }

    /// <summary>The first number in the error is the index of the entry.</summary>
    [GeneratedRegex(@"raftmq: \D*(\d+)")]
    private static partial Regex EntryIndex();
}
