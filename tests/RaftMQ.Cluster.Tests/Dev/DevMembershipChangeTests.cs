using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Dev;

/// <summary>
/// <c>raftmq dev add</c> and <c>raftmq dev remove</c> add and remove nodes of a cluster that runs in another terminal.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class DevMembershipChangeTests : IDisposable
{
    private readonly DevProcess _run = new();

    [Fact(Explicit = true)]
    public async Task An_added_node_has_all_messages_and_returns_after_a_kill_and_a_restart()
    {
        RaftMqProcess dev = await _run.StartAsync();
        (await _run[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await _run[1].PublishAsync("orders", "kept")).IsDone.ShouldBeTrue();

        string added = await SucceedAsync("add");
        added.ShouldContain("done; members: 1, 2, 3, 4; ");
        added.ShouldContain($"node 4 accepts requests at {_run[4].Url.ToString().TrimEnd('/')}");
        dev.Output.ShouldContain("node 4    started, to join the others");

        Process.GetProcessById(_run.PidOf(4)).Kill();
        await Eventually.TrueAsync(
            () => dev.Output.Contains("node 4    started again", StringComparison.Ordinal), () => dev.Output);
        await UntilMemberAsync(4, dev);

        Signals.Term(dev.Process);
        (await dev.ExitAsync()).ShouldBe(0);
        RaftMqProcess again = await _run.StartAsync();
        again.Output.ShouldContain("starting 4 nodes");
        await UntilMemberAsync(4, again);
        (await _run[4].PopAsync("orders")).Message.ShouldBe("kept");
        again.Output.ShouldNotContain(" is configured with ");
    }

    [Fact(Explicit = true)]
    public async Task A_removed_leader_loses_its_folder_and_its_number_is_reused()
    {
        RaftMqProcess dev = await _run.StartAsync();
        (await _run[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await _run.RunAsync("cluster", "transfer", "1", "--url", _run[2].Url.ToString())).ExitCode.ShouldBe(0);
        int leader = _run.PidOf(1);

        string removed = await SucceedAsync("remove", "1");
        removed.ShouldContain("done; members: 2, 3; ");
        removed.ShouldContain("node 1 has stopped, and its data is deleted");
        DevProcess.HasEnded(leader).ShouldBeTrue();
        Directory.Exists(_run.FolderOf(1)).ShouldBeFalse();

        // Without an argument, the node with the highest id is removed.
        (await SucceedAsync("remove")).ShouldContain("done; members: 2; node 2 leads");
        (int exitCode, string last) = await _run.RunAsync("dev", "remove", "--data", _run.Folder);
        exitCode.ShouldBe(6, last);
        last.Trim()
            .ShouldStartWith("raftmq: this change of the cluster is not allowed; nothing was done; node 2 is the last voter");

        (await SucceedAsync("add")).ShouldContain("done; members: 1, 2; ");
        await UntilMemberAsync(1, dev);
        (await _run[1].TopicsAsync()).Body.ShouldContain("orders");
        Signals.Term(dev.Process);
        (await dev.ExitAsync()).ShouldBe(0);
        (await _run.StartAsync()).Output.ShouldContain("starting 2 nodes");
    }

    [Fact(Explicit = true)]
    public async Task An_interrupted_or_manual_change_is_completed()
    {
        RaftMqProcess dev = await _run.StartAsync();

        // The state after an interrupted `dev add`.
        int peer = FreePorts.Take();
        string[] add =
            ["cluster", "add", "4", "--client", $"127.0.0.1:{_run.Port + 3}", "--peer", $"127.0.0.1:{peer}", "--wait", "0",
            "--url", _run[1].Url.ToString()];
        await Eventually.TrueAsync(
            async () =>
                (await _run.RunAsync(add)).Output.Contains("node 4 has not connected yet", StringComparison.Ordinal), () =>
                    dev.Output);
        (await SucceedAsync("add")).ShouldContain("done; members: 1, 2, 3, 4; ");
        await UntilMemberAsync(4, dev);

        (await _run.RunAsync("cluster", "remove", "3", "--url", _run[1].Url.ToString())).ExitCode.ShouldBe(0);
        (await SucceedAsync("remove", "3")).ShouldContain("node 3 has stopped, and its data is deleted");
    }

    [Fact(Explicit = true)]
    public async Task A_removal_can_be_repeated_and_names_the_node()
    {
        await _run.StartAsync();

        (await SucceedAsync("remove")).ShouldStartWith("node 3 leaves\ndone; members: 1, 2; ");

        // The state when an interrupted command is repeated.
        (await SucceedAsync("remove", "3")).ShouldStartWith("node 3 is not a member; members: 1, 2; ");
    }

    [Fact(Explicit = true)]
    public async Task A_plan_restored_by_hand_ends_processes_but_deletes_no_data()
    {
        RaftMqProcess dev = await _run.StartAsync();
        string path = Path.Combine(_run.Folder, "dev.json");
        string before = await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken);
        await SucceedAsync("add");

        await File.WriteAllTextAsync(path, before, TestContext.Current.CancellationToken);

        await Eventually.TrueAsync(
            () => dev.Output.Contains("the node was not removed with `raftmq dev remove`", StringComparison.Ordinal),
            () => dev.Output);
        Directory.Exists(_run.FolderOf(4)).ShouldBeTrue();
    }

    [SlowFact]
    public async Task Invalid_input_and_a_stopped_cluster_are_reported_in_one_line()
    {
        await RefusedAsync(6, $"raftmq: no `raftmq dev` runs on the folder {_run.Folder}; start it first", "add");
        await RefusedAsync(6, $"raftmq: no `raftmq dev` runs on the folder {_run.Folder}; start it first", "remove", "1");
        RaftMqProcess dev = await _run.StartAsync();
        await RefusedAsync(
            2, "raftmq: NODE must be the id of a node, 1 or more, not \"x\"; see `raftmq dev remove --help`", "remove", "x");
        string[] add =
            ["cluster", "add", "5", "--client", "127.0.0.1:1", "--peer", "127.0.0.1:2", "--wait", "0", "--url",
            _run[1].Url.ToString()];
        await Eventually.TrueAsync(
            async () =>
                (await _run.RunAsync(add)).Output.Contains("node 5 has not connected yet", StringComparison.Ordinal), () =>
                    dev.Output);
        await RefusedAsync(
            2, $"raftmq: `raftmq dev` runs no node 5 in {_run.Folder}; it runs the nodes 1, 2, 3; `raftmq cluster remove 5`",
            "remove", "5");
        await RefusedAsync(
            2, "raftmq: --wait must be a duration from 0 to 1d in steps of 1s, such as 10m, not \"-1\"", "add", "--wait", "-1");
        Signals.Term(dev.Process);
        await dev.ExitAsync();
        await RefusedAsync(6, $"raftmq: no `raftmq dev` runs on the folder {_run.Folder}; start it first", "remove", "1");
    }

    public void Dispose() => _run.Dispose();

    private async Task RefusedAsync(int exitCode, string line, params string[] arguments)
    {
        (int code, string output) = await _run.RunAsync(["dev", .. arguments, "--data", _run.Folder]);
        code.ShouldBe(exitCode, output);
        output.Trim().ShouldStartWith(line);
        output.Trim().ShouldNotContain("\n");
    }

    private async Task<string> SucceedAsync(params string[] arguments)
    {
        (int exitCode, string output) = await _run.RunAsync(["dev", .. arguments, "--data", _run.Folder]);
        exitCode.ShouldBe(0, output);
        return output;
    }

    private async Task UntilMemberAsync(int node, RaftMqProcess dev) =>
        await Eventually.TrueAsync(async () => await _run[node].ReportAsync() is { Phase: "member" }, () => dev.Output);
}
