using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace RaftMQ.Cluster.Tests.Dev;

/// <summary><c>raftmq dev</c> starts a whole cluster with one command, and leaves no process running.</summary>
public sealed class DevCommandTests : IDisposable
{
    private readonly DevProcess _run = new();

    [Fact, Slow]
    public async Task The_piped_output_is_plain_text_with_nodes_and_example_commands()
    {
        RaftMqProcess dev = await _run.StartAsync();

        const string Address = @"://127\.0\.0\.1:\d+";
        Regex.Count(dev.Output, $@"(?m)^  [123]     \w.* http{Address} +amqp{Address} +mqtt{Address}$").ShouldBe(3);
        Regex.Count(dev.Output, "  curl ").ShouldBe(3);
        dev.Output.ShouldContain($"http://127.0.0.1:{_run.Port + 2}");
        dev.Output.ShouldNotContain('\u001b');
        await CreateOrdersAsync(node: 2);
    }

    [Fact, Slow]
    public async Task A_taken_AMQP_port_is_named_and_another_one_is_used()
    {
        int port = FreePorts.TakeInARow(2);
        using var other = new TcpListener(IPAddress.Loopback, port);
        other.Start();

        RaftMqProcess dev = _run.Start(
            "dev", "--nodes", "1", "--port", DevProcess.Text(_run.Port), "--amqp-port", DevProcess.Text(port),
            "--management-port", DevProcess.Text(port + 1), "--data", _run.Folder);

        await DevProcess.UntilSaysAsync(dev, Wording.Of("reaches ANOTHER PROGRAM"));
        dev.Output.Split(DevProcess.LastLineOfStart)[1].ShouldMatch($"{port}.*--amqp-port");
        Match chosen = Regex.Match(dev.Output, $@"\b{port}\b\D+1\D+(\d{{4,}})");
        chosen.Success.ShouldBeTrue(dev.Output);
        dev.Output.ShouldContain($"amqp://127.0.0.1:{chosen.Groups[1].Value}");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_killed_node_is_restarted_and_a_suspended_node_is_reported()
    {
        RaftMqProcess dev = await _run.StartAsync();
        Process target = Process.GetProcessById(_run.PidOf(1));

        target.Kill();

        await DevProcess.UntilSaysAsync(dev, Wording.Of("started again"));
        dev.Output.ShouldContain(Wording.Of("signal 9", "DevScreen.cs"));
        await Eventually.TrueAsync(async () => (await _run[1].ReportAsync())?.CaughtUp == true, () => dev.Output);

        using Process hanging = Process.GetProcessById(_run.PidOf(3));
        Signals.Pause(hanging);
        await LogsAsync(LogEvent.PeerUnreachable);
        Signals.Resume(hanging);
        await LogsAsync(LogEvent.PeerReachable);

        Task LogsAsync(LogEvent wanted) => Eventually.TrueAsync(() => dev.Output.Has(wanted), () => dev.Output);
    }

    [Fact, Slow(Tier.Full)]
    public async Task Nodes_are_restarted_and_stopped_when_nobody_reads_the_output()
    {
        using Process dev = RaftMqProcess.StartUnread(
            DevProcess.WithFreePorts("dev", "--port", DevProcess.Text(_run.Port), "--data", _run.Folder));
        await Eventually.TrueAsync(async () => (await _run[1].ReportAsync())?.Phase == "member", () => "no cluster");
        int first = _run.PidOf(1);
        Process.GetProcessById(first).Kill();

        await Eventually.TrueAsync(
            async () => _run.PidOf(1) != first && (await _run[1].ReportAsync())?.Phase == "member", () => "not started again");
        Signals.Term(dev);

        using var patience = new CancellationTokenSource(Eventually.Patience);
        await dev.WaitForExitAsync(patience.Token);
        dev.ExitCode.ShouldBe(0);
    }

    [Fact, Slow]
    public async Task All_nodes_end_when_the_supervisor_is_killed()
    {
        RaftMqProcess dev = await _run.StartAsync();
        int[] nodes = [_run.PidOf(1), _run.PidOf(2), _run.PidOf(3)];

        dev.Kill();

        await Eventually.TrueAsync(
            () => Array.TrueForAll(nodes, DevProcess.HasEnded), () =>
                "orphans: " + string.Join(", ", nodes.Where(pid => !DevProcess.HasEnded(pid))));
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_signal_to_the_supervisor_stops_all_nodes_and_keeps_their_data()
    {
        RaftMqProcess dev = await _run.StartAsync();
        int[] nodes = [_run.PidOf(1), _run.PidOf(2), _run.PidOf(3)];
        await CreateOrdersAsync(node: 1);

        // GNU timeout signals the process and then its group, so the supervisor gets two signals at once.
        Signals.Term(dev.Process);
        Signals.Int(dev.Process);

        (await dev.ExitAsync()).ShouldBe(0);
        dev.Output.TrimEnd().ShouldEndWith(Wording.Of("all nodes have stopped"));
        Array.TrueForAll(nodes, DevProcess.HasEnded).ShouldBeTrue();

        await _run.StartAsync();
        await Eventually.TrueAsync(
            async () => (await _run[3].TopicsAsync()).Body.Contains("orders", StringComparison.Ordinal),
            () => "the topic is missing after the restart");
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_second_interrupt_does_not_wait_for_a_suspended_node()
    {
        RaftMqProcess dev = await _run.StartAsync();
        int[] nodes = [_run.PidOf(1), _run.PidOf(2), _run.PidOf(3)];
        using Process first = Process.GetProcessById(nodes[0]);
        using Process stuck = Process.GetProcessById(nodes[1]);

        // A terminal sends Ctrl-C to all processes of the group. The nodes ignore it.
        Signals.Int(first);
        await CreateOrdersAsync(node: 1);
        Signals.Pause(stuck);
        Signals.Int(dev.Process);
        await Eventually.TrueAsync(() => DevProcess.HasEnded(nodes[0]) && DevProcess.HasEnded(nodes[2]), () => dev.Output);
        await DevProcess.UntilSaysAsync(dev, Wording.Of("stopping all nodes"));
        DevProcess.HasEnded(nodes[1]).ShouldBeFalse();

        // A second signal within one second of the first has no effect.
        await Eventually.TrueAsync(
            () =>
            {
                Signals.Int(dev.Process);
                return dev.Output.Contains(Wording.Of("killing the remaining nodes"), StringComparison.Ordinal);
            },
            () => dev.Output);

        (await dev.ExitAsync()).ShouldBe(0);
        dev.Output.TrimEnd().ShouldEndWith(Wording.Of("1 of them killed"));
        nodes.ShouldAllBe(pid => DevProcess.HasEnded(pid));
        first.HasExited.ShouldBeTrue();
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_node_that_cannot_recover_alone_is_not_restarted()
    {
        RaftMqProcess dev = await _run.StartAsync();
        Signals.Term(dev.Process);
        (await dev.ExitAsync()).ShouldBe(0);
        Directory.Move(Path.Combine(_run.Folder, "node-1", "data"), Path.Combine(_run.Folder, "aside"));
        Directory.Move(Path.Combine(_run.Folder, "node-2", "data"), Path.Combine(_run.Folder, "node-1", "data"));
        Directory.Move(Path.Combine(_run.Folder, "aside"), Path.Combine(_run.Folder, "node-1", "data-before"));

        // Node 1 gets the folder of node 2 and refuses it. Node 2 has an empty folder and waits for its promotion. Node 3 alone
        // cannot lead.
        RaftMqProcess again = _run.Start("dev", "--port", DevProcess.Text(_run.Port), "--data", _run.Folder);
        await DevProcess.UntilSaysAsync(again, Wording.Of("not restarted: this needs your attention"));

        again.Output.ShouldContain(Wording.Of("and this is node 1"));
        again.HasExited.ShouldBeFalse();
        await Eventually.TrueAsync(async () => await _run[3].ReportAsync() is { Phase: "member" }, () => again.Output);
    }

    [Fact, Slow(Tier.Full)]
    public async Task A_second_supervisor_on_the_same_folder_or_port_is_refused()
    {
        await _run.StartAsync();

        RaftMqProcess sameFolder = _run.Start("dev", "--port", DevProcess.Text(FreePorts.TakeInARow(3)), "--data", _run.Folder);
        (await sameFolder.ExitAsync()).ShouldBe(3);
        sameFolder.Output.ShouldContain(_run.Folder);

        string other = Directory.CreateTempSubdirectory("raftmq-dev-").FullName;
        RaftMqProcess samePort = _run.Start("dev", "--port", DevProcess.Text(_run.Port), "--data", other);
        (await samePort.ExitAsync()).ShouldBe(4);
        samePort.Output.ShouldContain($"{_run.Port}");
        samePort.Output.Trim().ShouldNotContain('\n');
        Directory.Delete(other, recursive: true);

        await CreateOrdersAsync(node: 1);
    }

    [Fact, Slow(Tier.Full)]
    public async Task Different_options_for_an_existing_folder_are_refused()
    {
        RaftMqProcess dev = await _run.StartAsync();
        Signals.Term(dev.Process);
        await dev.ExitAsync();

        RaftMqProcess five = _run.Start(
            "dev", "--nodes", "5", "--port", DevProcess.Text(FreePorts.TakeInARow(5)), "--data", _run.Folder);

        (await five.ExitAsync()).ShouldBe(2);
        five.Output.ShouldMatch(@"\b3\b.*\b5\b");
        RaftMqProcess elsewhere = _run.Start("dev", "--port", DevProcess.Text(FreePorts.TakeInARow(3)), "--data", _run.Folder);
        (await elsewhere.ExitAsync()).ShouldBe(2);
        elsewhere.Output.ShouldContain($"{_run.Port}");
    }

    public void Dispose() => _run.Dispose();

    /// <summary>Retries, because a busy machine may cause an election.</summary>
    private Task CreateOrdersAsync(int node) => Eventually.TrueAsync(
        async () => (await _run[node].CreateAsync("orders", key: "create")).IsDone, () => $"node {node} creates no topic");
}
