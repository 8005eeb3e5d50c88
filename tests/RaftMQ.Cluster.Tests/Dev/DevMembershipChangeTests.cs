using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Contracts;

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
        (await MembersAsync(1)).ShouldBe([1, 2, 3, 4]);
        added.ShouldContain(_run[4].Url.Authority);

        Process.GetProcessById(_run.PidOf(4)).Kill();
        await DevProcess.UntilSaysAsync(dev, Wording.Of("started again"));
        await UntilMemberAsync(4, dev);

        Signals.Term(dev.Process);
        (await dev.ExitAsync()).ShouldBe(0);
        RaftMqProcess again = await _run.StartAsync();
        await UntilMemberAsync(4, again);
        (await _run[4].PopAsync("orders")).Message.ShouldBe("kept");
        again.Output.LinesOf(LogEvent.ConfiguredAddressDiffers)
            .ShouldNotContain(line => line.Contains("raftmq cluster move", StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task A_removed_leader_loses_its_folder_and_its_number_is_reused()
    {
        RaftMqProcess dev = await _run.StartAsync();
        (await _run[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await _run.RunAsync("cluster", "transfer", "1", "--url", _run[2].Url.ToString())).ExitCode.ShouldBe(0);
        int leader = _run.PidOf(1);

        await SucceedAsync("remove", "1");
        (await MembersAsync(2)).ShouldBe([2, 3]);
        DevProcess.HasEnded(leader).ShouldBeTrue();
        Directory.Exists(_run.FolderOf(1)).ShouldBeFalse();

        // Without an argument, the node with the highest id is removed.
        await SucceedAsync("remove");
        (await MembersAsync(2)).ShouldBe([2]);
        (int exitCode, string last) = await _run.RunAsync("dev", "remove", "--data", _run.Folder);
        exitCode.ShouldBe(6, last);

        await SucceedAsync("add");
        (await MembersAsync(2)).ShouldBe([1, 2]);
        await UntilMemberAsync(1, dev);
        (await _run[1].TopicsAsync()).Body.ShouldContain("orders");
        Signals.Term(dev.Process);
        (await dev.ExitAsync()).ShouldBe(0);
        await _run.StartAsync();
        (await MembersAsync(2)).ShouldBe([1, 2]);
        (await _run[3].ReportAsync()).ShouldBeNull();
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
        await UntilListedAsync(4, add, dev);
        await SucceedAsync("add");
        (await MembersAsync(1)).ShouldBe([1, 2, 3, 4]);
        await UntilMemberAsync(4, dev);

        (await _run.RunAsync("cluster", "remove", "3", "--url", _run[1].Url.ToString())).ExitCode.ShouldBe(0);
        await SucceedAsync("remove", "3");
        Directory.Exists(_run.FolderOf(3)).ShouldBeFalse();
    }

    [Fact(Explicit = true)]
    public async Task A_removal_can_be_repeated_and_names_the_node()
    {
        await _run.StartAsync();

        (await SucceedAsync("remove")).Split('\n')[0].ShouldMatch(@"\b3\b");
        (await MembersAsync(1)).ShouldBe([1, 2]);

        // The state when an interrupted command is repeated.
        (await SucceedAsync("remove", "3")).ShouldContain(Wording.Of("3 is not a member", "ChangeRefusalText.cs"));
    }

    [Fact(Explicit = true)]
    public async Task A_plan_restored_by_hand_ends_processes_but_deletes_no_data()
    {
        RaftMqProcess dev = await _run.StartAsync();
        string path = Path.Combine(_run.Folder, "dev.json");
        string before = await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken);
        await SucceedAsync("add");

        await File.WriteAllTextAsync(path, before, TestContext.Current.CancellationToken);

        await DevProcess.UntilSaysAsync(dev, Wording.Of("the node was not removed with `raftmq dev remove`"));
        Directory.Exists(_run.FolderOf(4)).ShouldBeTrue();
    }

    /// <summary>The transcript <c>cluster-errors.txt</c> has the refusals that need no running cluster.</summary>
    [Fact, Slow(Tier.Full)]
    public async Task A_foreign_node_and_a_stopped_cluster_are_reported_in_one_line()
    {
        RaftMqProcess dev = await _run.StartAsync();
        string[] add =
            ["cluster", "add", "5", "--client", "127.0.0.1:1", "--peer", "127.0.0.1:2", "--wait", "0", "--url",
            _run[1].Url.ToString()];
        await UntilListedAsync(5, add, dev);
        await RefusedAsync(2, "raftmq cluster remove 5", "remove", "5");
        Signals.Term(dev.Process);
        await dev.ExitAsync();
        await RefusedAsync(6, _run.Folder, "remove", "1");
    }

    public void Dispose() => _run.Dispose();

    /// <summary>The ids of the members, in order.</summary>
    private async Task<int[]> MembersAsync(int node) =>
    [
        .. (await _run.RunAsync("cluster", "status", "--json", "--url", $"{_run[node].Url}")).Output.As<ClusterReport>().Members
            .Select(member => (int)member.Node).Order(),
    ];

    /// <summary>Repeats a command that adds a node without waiting for it, until the node is a member.</summary>
    private Task UntilListedAsync(int node, string[] add, RaftMqProcess dev) => Eventually.TrueAsync(
        async () =>
        {
            await _run.RunAsync(add);
            return (await MembersAsync(1)).Contains(node);
        },
        () => dev.Output);

    private async Task RefusedAsync(int exitCode, string named, params string[] arguments)
    {
        (int code, string output) = await _run.RunAsync(["dev", .. arguments, "--data", _run.Folder]);
        code.ShouldBe(exitCode, output);
        output.ShouldContain(named);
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
