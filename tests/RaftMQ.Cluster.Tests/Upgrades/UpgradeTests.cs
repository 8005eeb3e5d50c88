using System.Diagnostics;
using System.Globalization;
using RaftMQ.Cluster.Tests.Support;
using RaftMQ.Consensus;

namespace RaftMQ.Cluster.Tests.Upgrades;

/// <summary>
/// The real programs of the releases and this program in one cluster. <c>scripts/upgrade-test</c> builds the old programs and
/// runs these tests.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class UpgradeTests : IDisposable
{
    private const int Voters = 3;
    private const int Standby = 4;
    private const int Newcomer = 5;
    private const int OldVersion = 4;

    private static readonly string Old = ProgramOf(OldVersion);
    private static readonly string New = ProgramUnderTest.Executable;
    private static readonly int NewVersion = ClusterVersions.OfThisProgram.Newest;

    private readonly Stopwatch _time = Stopwatch.StartNew();
    private readonly ServeCluster _cluster;
    private readonly Accounting _accounting;
    private readonly RandomLoad _load;
    private readonly StateHashes _hashes;
    private readonly VersionCases _cases;

    public UpgradeTests()
    {
        Assert.SkipWhen(Old.Length == 0, "needs the old program; run scripts/upgrade-test");
        _cluster = new ServeCluster(
            Newcomer, initialMembers: Voters, timeouts: ServeCluster.LongTimeouts, wal: new { snapshotAfterBytes = 4 << 20 },
            limits: new { idempotencyKeyWindowMs = 3_600_000 },
            machines:
            [
                .. Machine.OnLoopback(Newcomer)
                    .Select(each => MqttDevices.WithPort(each with { Amqp = FreePorts.TakeAddress() })),
            ]);
        _accounting = new Accounting(_cluster, "load", nodes: [.. _cluster.Nodes.Take(Voters)], requestRate: new RequestRate(20));
        int seed = int.Parse(Environment.GetEnvironmentVariable("UPGRADE_SEED") ?? "0", CultureInfo.InvariantCulture);
        _load = new RandomLoad(_cluster, Voters, seed);
        _hashes = new StateHashes(_cluster);
        _cases = new VersionCases(_cluster, _hashes);
    }

    public void Dispose() => _cluster.Dispose();

    [Fact(Explicit = true)]
    public async Task A_rolling_upgrade_keeps_equal_states_and_loses_nothing()
    {
        await FormOldClusterAsync();
        string state = await MixedState.CreateAsync(_cluster[1]);
        using var stop = new CancellationTokenSource();
        Task load = Task.WhenAll(
            _accounting.RunAsync(2, stop.Token), _accounting.ConsumeAsync(2, stop.Token, backlog: 100),
            _load.RunAsync(stop.Token));
        try
        {
            await UpgradeVotersAsync();
            await UpgradeStandbyAsync(state);
        }
        catch (Exception failure)
        {
            // Different states often show first as a request that hangs. So report the cause, if it is a difference.
            Log($"{_cluster.Outputs()}\n{failure}");
            await _hashes.UntilComparedAsync();
            throw;
        }
        finally
        {
            await stop.CancelAsync();
        }

        await load;
        await VerifyDowngradeFailsAsync();
        _accounting.Failures.All.ShouldBeEmpty();
        await _accounting.VerifyAsync();
        await _cluster.UntilEqualAsync();
        await VerifyJoinFailsAsync();
        Log($"none of {_accounting.Acknowledged} counted messages is lost");
    }

    [Fact(Explicit = true)]
    public async Task A_new_cluster_with_an_old_founder_has_the_old_version()
    {
        await Task.WhenAll(StartAsync(1, New), StartAsync(2, New), StartAsync(3, Old));

        (await _cluster[3].CreateAsync("orders")).IsDone.ShouldBeTrue();

        await RequireEqualStatesAsync(OldVersion);
    }

    [Theory(Explicit = true)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task An_older_cluster_stops_and_starts_with_the_new_program(int version)
    {
        await FormAsync(ProgramOf(version));
        await MixedState.BuildAsync(_cluster[1]);
        string backup = Path.Combine(_cluster.Folder, "old.backup");
        await RunAsync(ProgramOf(version), ["backup", backup, .. UrlOf(1)]);

        // An operator tries a rolling upgrade first.
        await _cluster.StopAsync(3);
        _cluster.Install(3, New);
        _cluster.Start(3);
        await UntilLoggedAsync(3, Wording.Of("too old for a rolling upgrade", "HandshakeRules.cs"));
        await Task.WhenAll(_cluster.StopAsync(1), _cluster.StopAsync(2), _cluster.StopAsync(Standby));

        // A majority serves without the other members.
        await StartAsync(1, New);
        await UntilVersionAsync(OldVersion);
        string state = await MixedState.DescribeAsync(_cluster[1]);
        await Task.WhenAll(StartAsync(2, New), StartAsync(Standby, New));
        await UntilVersionAsync(NewVersion);

        // The leader still has its whole log, so this node replays the entries of the old version.
        await _cluster.StopAsync(2);
        _cluster.Wipe(2);
        await StartAsync(2, New);
        await _cluster.UntilPhaseAsync(2, "member");
        await _cluster.UntilEqualAsync();
        await VerifyOpensAsync(["restore", backup], id: 1, state);
    }

    private static string ProgramOf(int version) => Environment.GetEnvironmentVariable($"UPGRADE_FROM_{version}") ?? "";

    private async Task FormAsync(string program)
    {
        await Task.WhenAll(Enumerable.Range(1, Voters).Select(id => StartAsync(id, program)));
        Task standby = StartAsync(Standby, program);
        await RunAsync(program, ["cluster", "add", $"{Standby}", "--standby", .. _cluster.AddressesOf(Standby), .. UrlOf(1)]);
        await standby;
    }

    private async Task FormOldClusterAsync()
    {
        await FormAsync(Old);
        await MqttDevices.LeaveSessionAsync(_cluster.MachineOf(1));
        (await _cluster[1].CreateAsync("load")).IsDone.ShouldBeTrue();
        await _load.DeclareAsync();
        await _cases.DeclareAsync();

        // Without the beginning of the log, a leader must send a snapshot to a wiped node.
        var client = new HostClient(_cluster, 1, "/");
        await client.SendAsync("PUT queues/filler", new { maxMessages = 0, overflow = "drop-oldest" });
        await Eventually.TrueAsync(
            async () =>
            {
                await client.SendAsync("POST queues/filler/messages", new { body = new string('x', 500_000) });
                return !_cluster.Running.Any(node => File.Exists(Path.Combine(_cluster.DataOf(node.Id), "0000000001.wal")));
            },
            () => "the nodes do not compact their logs");
    }

    private async Task UpgradeVotersAsync()
    {
        await _load.UntilAllFeaturesUsedAsync();
        await RestartAsync(1, New);
        await ExerciseAsync(leader: 2, OldVersion);
        await WipeAsync(1);
        await ExerciseAsync(leader: 1, OldVersion);
        await WipeAsync(3);

        // The old program continues with a snapshot and a log that the new program has written.
        await RestartAsync(1, Old);
        await RestartAsync(2, New);
        await RestartAsync(3, New);
        await ExerciseAsync(leader: 1, OldVersion);
        await ExerciseAsync(leader: 2, OldVersion);
        await RestartAsync(1, New);
        await ExerciseAsync(leader: 3, OldVersion);
    }

    private async Task UpgradeStandbyAsync(string state)
    {
        (await _cluster.OperateAsync(3, "status")).Output
            .ShouldContain(Wording.Of("waits for", "ClusterProblems.cs") + $" node {Standby}");
        string backup = Path.Combine(_cluster.Folder, "old.backup");
        await RunAsync(Old, ["backup", backup, .. UrlOf(Standby)]);
        await VerifyOpensAsync(["restore", backup], id: 1, state);
        await _cluster.StopAsync(Standby);
        string digits = (await _cluster[1].ReportAsync())!.Cluster[..8];
        await VerifyOpensAsync(["recover", _cluster.DataOf(Standby), "--confirm", digits], Standby, state);
        await RequireEqualStatesAsync(OldVersion);

        await _cases.RaiseWithDueMessagesAsync(node: 1, UpgradeLastMemberAsync);

        // Unless it has just taken a snapshot, this node replays a log that has both versions.
        await RestartAsync(1, New);
        await ExerciseAsync(leader: 1, NewVersion);
        await WipeAsync(2);
        await MqttDevices.ResumeSessionAsync(_cluster.MachineOf(2));
    }

    private async Task UpgradeLastMemberAsync()
    {
        await StartAsync(Standby, New);
        await UntilVersionAsync(NewVersion);
    }

    private async Task UntilVersionAsync(int version)
    {
        foreach (NodeClient node in _cluster.Running)
        {
            await Eventually.TrueAsync(
                async () => (await node.ReportAsync())?.ClusterVersion == version, () => "the version is not raised");
        }
    }

    /// <summary>Uses all features and all rules that depend on the version, while this node leads.</summary>
    private async Task ExerciseAsync(int leader, int version)
    {
        Log($"node {leader} leads with {NameOf(leader)}, at cluster version {version}");
        int attempts = 0;
        do
        {
            // A pause of a busy machine can cause an election. Then the phase has not tested this leader.
            (++attempts).ShouldBeLessThanOrEqualTo(3, $"node {leader} stays the leader");
            await RunAsync(Old, ["cluster", "transfer", $"{leader}", .. UrlOf(leader)]);
            await Task.WhenAll(_load.UntilAllFeaturesUsedAsync(), _cases.RunAsync(leader));
            await RequireEqualStatesAsync(version);
        }
        while ((await _cluster.LeaderAsync()).Id != leader);
    }

    private async Task RequireEqualStatesAsync(int version)
    {
        await _hashes.UntilComparedAsync();
        foreach (NodeClient node in _cluster.Running)
        {
            (await node.ReportAsync())!.ClusterVersion.ShouldBe(version);
        }
    }

    private async Task StartAsync(int id, string program)
    {
        _cluster.Install(id, program);
        Log($"node {id} starts with {NameOf(id)}");
        _cluster.Start(id);
        await (id == Standby ? _cluster.UntilPhaseAsync(id, "standby") : _cluster.UntilCaughtUpAsync(id));
    }

    private async Task RestartAsync(int id, string program)
    {
        string incarnation = (await _cluster[id].ReportAsync())!.Incarnation;

        // As behind a load balancer, the counted clients leave first. They pause longer than the 100 ms in which a node announces
        // its stop, so a request could meet the close of an idle connection (RFC 9112, section 9.5).
        await _accounting.ExcludeAsync(_cluster[id]);
        await _cluster.StopAsync(id);
        await StartAsync(id, program);
        _accounting.Include(_cluster[id]);
        (await _cluster[id].ReportAsync())!.Incarnation.ShouldBe(incarnation, "the node has kept its data");
        await _hashes.UntilComparedAsync();
    }

    private async Task WipeAsync(int id)
    {
        Log($"node {id} loses its folder, and needs a snapshot of the leader");
        await _accounting.ExcludeAsync(_cluster[id]);
        await _cluster.StopAsync(id);
        _cluster.Wipe(id);
        await StartAsync(id, _cluster.MachineOf(id).Program);
        await UntilLoggedAsync(id, Wording.Of("installed a snapshot"));
        await _cluster.UntilPhaseAsync(id, "member");
        _accounting.Include(_cluster[id]);
        await _hashes.UntilComparedAsync();
    }

    /// <summary>Creates a new cluster from a backup or a folder of the old program.</summary>
    private async Task VerifyOpensAsync(string[] command, int id, string state)
    {
        Log($"raftmq {command[0]} reads data of the old program");
        using var copy = new ServeCluster(id, timeouts: ServeCluster.LongTimeouts);
        copy.WriteConfiguration(id, id, members: id);
        await RunAsync(New, [.. command, "--data", copy.DataOf(id), .. copy.AddressesOf(id)]);
        copy.Start(id);
        await copy.UntilCaughtUpAsync(id);
        await MixedState.ShouldBeRestoredAsync(copy[id], state);
        (await copy[id].ReportAsync())!.ClusterVersion.ShouldBe(NewVersion);
    }

    /// <summary>The old program refuses the upgraded folder, and cannot join with an empty folder.</summary>
    private async Task VerifyDowngradeFailsAsync()
    {
        await _cluster.StopAsync(3);
        _cluster.Install(3, Old);
        string[] snapshots = Directory.GetFiles(_cluster.DataOf(3), "*.snapshot");
        (await _cluster.Start(3).ExitAsync()).ShouldBe(3);
        await UntilLoggedAsync(3, $"the cluster is at version {NewVersion}");
        Directory.GetFiles(_cluster.DataOf(3), "*.snapshot").ShouldBe(snapshots, ignoreOrder: true);

        string aside = _cluster.DataOf(3) + ".kept";
        Directory.Move(_cluster.DataOf(3), aside);
        _cluster.Start(3);
        await UntilLoggedAsync(3, $"refused this node: its cluster is at version {NewVersion}");
        _cluster.Kill(3);
        _cluster.Wipe(3);
        Directory.Move(aside, _cluster.DataOf(3));
        await StartAsync(3, New);
    }

    private async Task VerifyJoinFailsAsync()
    {
        int leader = (await _cluster.LeaderAsync()).Id;
        _cluster.Install(Newcomer, Old);
        _cluster.Start(Newcomer);
        await UntilLoggedAsync(Newcomer, "does not accept this node: the cluster is at version");
        await UntilLoggedAsync(Newcomer, $"node {leader} at", "not a member of the peer's cluster");

        (int exitCode, string output) =
            await _cluster.OperateAsync(leader, ["add", $"{Newcomer}", .. _cluster.AddressesOf(Newcomer)]);

        exitCode.ShouldBe(6);
        output.ShouldContain(Wording.Of($"node {Newcomer} supports ", "ChangeRefusalText.cs") + $"versions 1 to {OldVersion}");
    }

    private Task UntilLoggedAsync(int id, params string[] parts) => Eventually.TrueAsync(
        () => _cluster.Process(id).Output.Split('\n')
            .Any(line => parts.All(part => line.Contains(part, StringComparison.Ordinal))),
        () => $"node {id} does not log \"{parts[^1]}\"\n{_cluster.Process(id).Output}");

    private static async Task RunAsync(string program, string[] arguments)
    {
        using RaftMqProcess process = RaftMqProcess.StartProgram(program, new Dictionary<string, string>(), null, arguments);
        (await process.ExitAsync()).ShouldBe(0, process.Output);
    }

    private string[] UrlOf(int id) => ["--url", _cluster[id].Url.ToString()];

    private string NameOf(int id) => _cluster.MachineOf(id).Program == New ? "the new program" : "an old program";

    private void Log(string text) => TestContext.Current.TestOutputHelper!.WriteLine($"{_time.Elapsed:mm\\:ss} {text}");
}
