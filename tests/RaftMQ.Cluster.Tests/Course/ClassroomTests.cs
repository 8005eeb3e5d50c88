using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Course;

/// <summary>Nodes that are started exactly as the course assignment describes.</summary>
[Collection(QuietMachine.Name)]
public sealed class ClassroomTests : IDisposable
{
    private static readonly TimeSpan LeaderWithin = TimeSpan.FromSeconds(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("raftmq-classroom-").FullName;
    private readonly List<RaftMqProcess?> _processes = [];
    private NodeClient[] _nodes = [];

    [Theory(Explicit = true)]
    [InlineData(2, false)]
    [InlineData(4, true)]
    [InlineData(6, false)]
    [InlineData(7, true)]
    [InlineData(8, false)]
    [InlineData(9, true)]
    public Task A_leader_is_elected_in_time_with_any_other_number_of_nodes(int count, bool ownPeerPorts) =>
        A_leader_is_elected_within_two_seconds_after_the_last_node_listens(count, ownPeerPorts);

    [Theory, Slow]
    [InlineData(3, false)]
    [FullData(1, true)]
    [FullData(3, true)]
    [FullData(5, true)]
    public async Task A_leader_is_elected_within_two_seconds_after_the_last_node_listens(int count, bool ownPeerPorts)
    {
        Configure(count, ownPeerPorts);
        for (int i = 0; i < count; i++)
        {
            Start(i);
            await UntilListeningAsync(i);
        }

        long listening = Stopwatch.GetTimestamp();
        await LeaderAsync();
        Stopwatch.GetElapsedTime(listening).ShouldBeLessThan(LeaderWithin);
        (await AskTheLeaderAsync(leader => leader.CreateAsync("orders"))).Response.Status.ShouldBe(HttpStatusCode.Created);
    }

    [Fact, Slow]
    public async Task Followers_refuse_requests_and_name_the_leader()
    {
        await StartAllAsync(3);
        (await AskTheLeaderAsync(node => node.CreateAsync("orders"))).Response.Status.ShouldBe(HttpStatusCode.Created);

        (NodeClient leader, NodeResponse[] responses) = await AskAFollowerAsync(async follower =>
        [
            await follower.StatusAsync(), await follower.CreateAsync("t"), await follower.PublishAsync("orders", "m"),
            await follower.PopAsync("orders"), await follower.TopicsAsync(),
        ]);

        responses[0].Body.ShouldStartWith("""{"role":"Follower","term":""");
        foreach (NodeResponse refused in responses[1..])
        {
            refused.Status.ShouldBe(HttpStatusCode.ServiceUnavailable);
            refused.Body.ShouldBe("""{"success":false}""");
            refused.Leader.ShouldBe($"{leader.Url.Host}:{leader.Url.Port}");
        }
    }

    [Fact, Slow(Tier.Full)]
    public async Task The_state_survives_a_kill_but_not_a_regular_stop()
    {
        await StartAllAsync(3);
        (await AskTheLeaderAsync(leader => leader.CreateAsync("orders"))).Response.Status.ShouldBe(HttpStatusCode.Created);
        for (int i = 0; i < 3; i++)
        {
            _processes[i]!.Kill();
        }

        await StartAllAsync(3, configure: false);
        (await AskTheLeaderAsync(leader => leader.TopicsAsync())).Response.Body.ShouldContain("orders");

        for (int i = 0; i < 3; i++)
        {
            Signals.Term(_processes[i]!.Process);
            (await _processes[i]!.ExitAsync()).ShouldBe(0);
        }

        await StartAllAsync(3, configure: false);
        (await AskTheLeaderAsync(leader => leader.TopicsAsync())).Response.Body.ShouldBe("""{"success":true,"topics":[]}""");
    }

    [Fact(Explicit = true)]
    public async Task After_a_regular_stop_a_majority_creates_a_new_cluster_and_the_minority_joins()
    {
        await StartAllAsync(3);
        (await AskTheLeaderAsync(leader => leader.CreateAsync("orders"))).Response.Status.ShouldBe(HttpStatusCode.Created);
        foreach (int i in new[] { 0, 1 })
        {
            Signals.Term(_processes[i]!.Process);
            await _processes[i]!.ExitAsync();
        }

        Start(0);
        Start(1);

        await Eventually.TrueAsync(
            () => _processes[2]!.Output.Has(LogEvent.ClusterAbandoned), () =>
                string.Join("\n---\n", _processes.Select(process => process!.Output)));
        await Eventually.TrueAsync(async () => (await _nodes[2].ReportAsync())?.Phase == "member", () => _processes[2]!.Output);
        (await AskTheLeaderAsync(leader => leader.TopicsAsync())).Response.Body.ShouldBe("""{"success":true,"topics":[]}""");
    }

    public void Dispose()
    {
        foreach (RaftMqProcess? process in _processes.Where(process => process is { HasExited: false }))
        {
            // A regular stop also deletes the folder in the temporary directory.
            Signals.Term(process!.Process);
            process.Process.WaitForExit(TimeSpan.FromSeconds(10));
        }

        _processes.ForEach(process => process?.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    private async Task StartAllAsync(int count, bool configure = true)
    {
        if (configure)
        {
            Configure(count, ownPeerPorts: true);
        }

        for (int i = 0; i < count; i++)
        {
            Start(i);
        }

        await Task.WhenAll(Enumerable.Range(0, count).Select(UntilListeningAsync));
        await LeaderAsync();
    }

    private void Configure(int count, bool ownPeerPorts)
    {
        int[] ports = FreePorts.Take(2 * count);
        _nodes = [.. Enumerable.Range(0, count).Select(i => new NodeClient(i, ports[i]))];
        object[] addresses = [.. Enumerable.Range(0, count).Select(i => ownPeerPorts
            ? (object)new
            {
                ip = i % 2 == 0 ? "127.0.0.1" : "http://127.0.0.1",
                port = ports[i],
                internal_port = ports[count + i],
            }
            : new { ip = "127.0.0.1", port = ports[i] })];
        File.WriteAllText(Path.Combine(_folder, "config.json"), JsonSerializer.Serialize(new { addresses }));
        _processes.AddRange(new RaftMqProcess?[count]);
    }

    private void Start(int index) =>
        _processes[index] = RaftMqProcess.Start(
            "classroom", Path.Combine(_folder, "config.json"), index.ToString(CultureInfo.InvariantCulture));

    private Task UntilListeningAsync(int index) =>
        Eventually.TrueAsync(async () => await _nodes[index].ReportAsync() is not null, () => _processes[index]!.Output);

    /// <summary>
    /// On a busy machine the leader may change while processes still start. The old leader then refuses the request without
    /// effect, and the next leader is asked.
    /// </summary>
    private async Task<(NodeClient Leader, NodeResponse Response)> AskTheLeaderAsync(Func<NodeClient, Task<NodeResponse>> ask)
    {
        (NodeClient Leader, NodeResponse Response)? responded = null;
        await Eventually.TrueAsync(
            async () =>
            {
                NodeClient leader = await LeaderAsync();
                responded = (leader, await ask(leader));
                return responded.Value.Response.Status != HttpStatusCode.ServiceUnavailable;
            },
            () => $"{responded?.Response}\n" + string.Join("\n---\n", _processes.Select(process => process?.Output)));
        return responded!.Value;
    }

    /// <summary>Retries if there was an election meanwhile, as on a busy machine.</summary>
    private async Task<(NodeClient Leader, NodeResponse[] Responses)> AskAFollowerAsync(
        Func<NodeClient, Task<NodeResponse[]>> ask)
    {
        (NodeClient Leader, NodeResponse[] Responses) responded = default;
        await Eventually.TrueAsync(
            async () =>
            {
                NodeClient leader = await LeaderAsync();
                NodeClient follower = _nodes.First(node => node != leader);
                Report?[] before = [await leader.ReportAsync(), await follower.ReportAsync()];
                responded = (leader, await ask(follower));
                return before is [{ Role: "leader", Term: var term }, { Role: "follower", CaughtUp: true } known]
                    && known.Term == term && await follower.ReportAsync() is { Role: "follower" } after && after.Term == term;
            },
            () => string.Join("\n---\n", _processes.Select(process => process?.Output)));
        return responded;
    }

    private async Task<NodeClient> LeaderAsync()
    {
        NodeClient? leader = null;
        await Eventually.TrueAsync(
            async () =>
            {
                Report?[] reports = await Task.WhenAll(_nodes.Select(node => node.ReportAsync()));
                int found = Array.FindIndex(reports, report => report is { Role: "leader" });
                leader = found >= 0 ? _nodes[found] : null;
                return leader is not null;
            },
            () => "no leader\n" + string.Join("\n---\n", _processes.Select(process => process?.Output)));
        return leader!;
    }
}
