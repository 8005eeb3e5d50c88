using System.Text.Json;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Monitoring;
using RaftMQ.Monitoring.Status;
using RaftMQ.Node;
using RaftMQ.Queues.Limits;
using RaftMQ.Storage.Identity;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

public sealed class HealthRoutesTests
{
    private const string Checks = "/api/health/checks/";

    /// <param name="members">For each node: voter, learner, incoming or outgoing, by its first letter.</param>
    /// <param name="critical">For each node that is up: whether the cluster needs it.</param>
    [Theory, Slow]
    [InlineData("v", 0, "-")]
    [InlineData("vv", 0, "xx")]
    [InlineData("vl", 0, "x-")]
    [InlineData("vvv", 0, "---")]
    [InlineData("vvv", 3, "xx")]
    [InlineData("vvv", 1, "xx")]
    [InlineData("vvvl", 3, "xx-")]
    [InlineData("vvvl", 4, "---")]
    [InlineData("vvvvv", 5, "----")]
    [InlineData("vvoi", 0, "----")]
    [InlineData("vvoi", 3, "xx-")]
    [InlineData("vvoi", 4, "xx-")]
    public async Task A_node_is_quorum_critical_if_the_others_are_no_majority(string members, int silent, string critical)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync(members);
        cluster.CanAsk = (_, to) => to != silent;

        Reply[] replies = await Task.WhenAll(
            cluster.Nodes.Where((_, index) => index + 1 != silent).Select(node => node.Get(Checks + "node-is-quorum-critical")));

        string.Concat(replies.Select(reply => reply.Status switch { 200 => '-', 503 => 'x', _ => '?' })).ShouldBe(critical);
    }

    [Theory]
    [InlineData("behind", "node 3 has no leader or is not caught up")]
    [InlineData("full", "the disk of node 3 is full")]
    [InlineData("draining", "node 3 is stopping")]
    [InlineData("unheard", "node 3 does not respond to the leader")]
    public async Task A_voter_that_replies_but_cannot_store_entries_does_not_count(string fault, string reason)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        (await cluster[2].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(200);

        cluster.Change(
            3, status => status with { IsCaughtUp = fault != "behind", CaughtUpAtMs = 0, AcceptsPublishes = fault != "full" });
        if (fault == "draining")
        {
            cluster[3].Connections.BeginDraining();
        }
        else if (fault == "unheard")
        {
            cluster.LeaderMisses(3);
        }

        Reply reply = await cluster[2].Get(Checks + "node-is-quorum-critical");
        reply.Status.ShouldBe(503);
        reply.Json.GetProperty("reason").GetString()
            .ShouldStartWith($"without node 2, 1 of 3 voters would be left, and 2 are needed; {reason}; ");
    }

    /// <param name="broken">The directions in which a probe fails: "23" is from node 2 to node 3.</param>
    /// <param name="expected">For each node: the cluster needs it (x), it would not come back (r), both (b), or neither.</param>
    [Theory]
    [InlineData("vvv", "", "---")]
    [InlineData("vvv", "23", "x--")]
    [InlineData("vvv", "32", "x--")]
    [InlineData("vvv", "13 23", "xxr")]
    [InlineData("vvvvv", "23", "-----")]
    [InlineData("vvvvv", "23 45", "x----")]
    [InlineData("vvvvv", "15 25 35", "----r")]
    [InlineData("vv", "12", "bb")]
    public async Task All_nodes_give_one_answer_that_covers_each_link_in_both_directions(
        string members, string broken, string expected)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync(members);
        bool IsBroken(int from, int to) => broken.Contains($"{from}{to}", StringComparison.Ordinal);
        int[] ids = [.. Enumerable.Range(1, members.Length)];
        foreach (int from in ids)
        {
            cluster[from].Monitor.DescribeLinks =
                () => [.. ids.Select(to => new LinkHealth((uint)to, IsBroken(from, to) ? "it fails" : null))];
        }

        // Only the leader can relay, so the followers' broken links lose the questions, too.
        cluster.CanAsk = (from, to) => from == 1 || !IsBroken(from, to);

        foreach (int id in ids)
        {
            Overview overview = await OverviewOfAsync(cluster[id]);
            string.Concat(overview.Reserve.Select(each => "brx-"[(each.ClusterGoesOn ? 1 : 0) + (each.WouldComeBack ? 2 : 0)]))
                .ShouldBe(expected, $"at node {id}");
            overview.Problems.Count(problem => problem.Code == "link").ShouldBe((broken.Length + 1) / 3);
            (await cluster[id].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(expected[id - 1] == '-' ? 200 : 503);
            (await cluster[id].Get("/healthz/ready")).Status.ShouldBe(200);
        }
    }

    [Theory]
    [InlineData("v", "")]
    [InlineData("vv", "two-voters")]
    [InlineData("vvv", "")]
    public async Task Only_two_voters_get_a_warning_for_their_number(string members, string codes)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync(members);

        string.Join(' ', (await OverviewOfAsync(cluster[1])).Problems.Select(problem => problem.Code)).ShouldBe(codes);
    }

    [Theory]
    [InlineData("v")]
    [InlineData("vvv")]
    public async Task A_node_that_would_not_start_again_must_not_be_stopped(string members)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync(members);

        cluster[1].Monitor.FindStartFault = () => "tls.key is missing";

        (await cluster[1].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(503);
        Overview overview = await OverviewOfAsync(cluster.Nodes[^1]);
        overview.Reserve.Where(answer => !answer.MayStop).Select(answer => answer.Node).ShouldBe([1u]);
        overview.Problems.ShouldHaveSingleItem().Text.ShouldBe("node 1 would not start again: tls.key is missing");
    }

    [Theory]
    [InlineData("vvv", 1)]
    [InlineData("vvv", 3)]
    [InlineData("vvvvv", 2)]
    public async Task Only_one_node_has_the_permit_to_stop_although_all_were_told_that_they_may(string members, int first)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync(members);
        (await Task.WhenAll(cluster.Nodes.Select(node => node.Monitor.MayStopAsync()))).ShouldAllBe(mayStop => mayStop);

        (await cluster[first].Monitor.TryTakeStopPermitAsync()).ShouldBeTrue();

        bool[] permits = await Task.WhenAll(cluster.Nodes.Select(node => node.Monitor.TryTakeStopPermitAsync()));
        permits.ShouldBe(cluster.Nodes.Select(node => node == cluster[first]));
    }

    [Fact]
    public async Task A_node_with_the_permit_to_stop_does_not_count_for_the_majority()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");

        (await cluster[2].Monitor.TryTakeStopPermitAsync()).ShouldBeTrue();

        (await cluster[1].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(503);
        (await cluster[2].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Of_two_nodes_that_announce_their_stop_together_the_lower_id_gets_the_permit()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        NodeMonitor[] both = [cluster[1].Monitor, cluster[2].Monitor];
        await Task.WhenAll(both.Select(node => node.MayStopAsync()));
        var replies = new TaskCompletionSource();
        cluster.BeforeReply = replies.Task;
        Task<bool>[] first = [.. both.Select(node => node.TryTakeStopPermitAsync())];
        replies.SetResult();
        (await Task.WhenAll(first))[1].ShouldBeFalse();

        await Eventually.TrueAsync(
            async () =>
            {
                (await both[1].TryTakeStopPermitAsync()).ShouldBeFalse();
                return await both[0].TryTakeStopPermitAsync();
            },
            () => "no node gets the permit");
    }

    [Fact]
    public async Task The_only_node_whose_certificate_names_its_address_must_not_be_stopped()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        cluster[2].Monitor.CertificateNames = host => host == "mq1.example.org";
        (await cluster[1].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(200);

        cluster[3].Monitor.CertificateNames = host => host == "mq1.example.org";

        (await cluster[1].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(503);
        (await cluster[2].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(200);
    }

    /// <param name="syncMs">The duration of a sync on each node.</param>
    [Theory]
    [InlineData(new[] { 2, 2, 900 }, "xx-")]
    [InlineData(new[] { 2, 2, 100 }, "---")]
    [InlineData(new[] { 900, 900, 900 }, "---")]
    public async Task A_node_must_not_be_stopped_if_confirms_would_then_wait_for_a_very_slow_disk(int[] syncMs, string critical)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        foreach ((Service node, int ms) in cluster.Nodes.Zip(syncMs))
        {
            node.Monitor.FindSyncTime = () => TimeSpan.FromMilliseconds(ms);
        }

        Overview overview = await OverviewOfAsync(cluster[1]);

        string.Concat(overview.Reserve.Select(answer => answer.MayStop ? '-' : 'x')).ShouldBe(critical);
        overview.Problems.Count(problem => problem.Code == "slow-disk").ShouldBe(critical == "---" ? 0 : 1);
    }

    [Fact, Slow]
    public async Task A_removal_is_refused_if_the_remaining_voters_are_no_majority()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        cluster.CanAsk = (_, to) => to != 3;

        Reply refused = await cluster[1].Delete("/v1/cluster/members/2");

        refused.Reason.ShouldBe(Reason.ChangeRefused.Token);
        refused.Body.ShouldContain("raftmq cluster remove 2 --force");
    }

    [Fact]
    public async Task A_node_without_its_files_is_no_reserve_and_would_not_come_back()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");

        cluster[3].Monitor.LostFiles = () => new FileLoss("data", ["identity"]) { RewriteError = "no space" };

        Overview overview = await OverviewOfAsync(cluster[1]);
        overview.Reserve.Select(answer => (answer.ClusterGoesOn, answer.WouldComeBack))
            .ShouldBe([(false, true), (false, true), (true, false)]);
        overview.Problems.ShouldHaveSingleItem().Code.ShouldBe("files-missing");
    }

    [Fact]
    public async Task A_node_whose_folder_has_a_fault_is_no_reserve()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");

        cluster[3].Monitor.FindFolderFault = () => "the volume is read-only";

        (await OverviewOfAsync(cluster[1])).Reserve.Select(answer => answer.ClusterGoesOn).ShouldBe([false, false, true]);
    }

    /// <param name="losing">The nodes that count, each with the node that it has lost.</param>
    [Theory]
    [InlineData("12 32 21 23", 3, "node 2 has restarted or lost its links 3 times in the last 15 minutes")]
    [InlineData("23 32", 4, "the link between node 2 and node 3 was lost 4 times in the last 15 minutes")]
    [InlineData("12 13 21 23 31 32", 2, "")]
    public async Task Repeated_losses_are_reported_once_for_their_cause(string losing, int times, string expected)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        foreach (IGrouping<int, uint> lost in losing.Split(' ').GroupBy(pair => pair[0] - '0', pair => (uint)(pair[1] - '0')))
        {
            cluster[lost.Key].Monitor.DescribeLinks = () => [.. lost.Select(node => new LinkHealth(node, RecentLosses: times))];
        }

        string.Concat((await OverviewOfAsync(cluster[1])).Problems.Select(problem => problem.Text)).ShouldBe(expected);
    }

    [Fact]
    public async Task A_node_that_knows_no_members_runs_but_does_not_say_that_it_may_be_stopped()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("v");
        cluster.Change(1, status => status with { Phase = NodePhase.Recovering, Membership = null, Leader = null });

        (await cluster[1].Get(Checks + "node-is-quorum-critical")).Status.ShouldBe(503);
        (await RunningAsync(cluster[1])).ShouldBe([true]);
    }

    [Fact]
    public async Task All_nodes_agree_on_which_nodes_run()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");

        cluster.CanAsk = (from, to) => (from, to) != (2, 3);
        (await RunningAsync(cluster[2])).ShouldBe([true, true, true], "the leader hears node 3");

        cluster.CanAsk = (_, to) => to != 3;
        cluster.LeaderMisses(3);
        (await RunningAsync(cluster[1])).ShouldBe([true, true, false]);
        (await RunningAsync(cluster[2])).ShouldBe([true, true, false]);

        cluster.CanAsk = (_, to) => to != 1;
        (await RunningAsync(cluster[2])).ShouldBe([false, true, true], "the leader itself hangs");
    }

    [Fact]
    public async Task A_full_disk_is_an_alarm_of_its_node_and_of_the_cluster()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vv");
        (await cluster[1].Get(Checks + "alarms")).Status.ShouldBe(200);

        cluster.Change(2, status => status with { AcceptsPublishes = false });

        const string Alarms = """[{"node":"raftmq@2","resource":"disk"}]""";
        foreach (Reply reply in (Reply[])[await cluster[1].Get(Checks + "alarms"), await cluster[2].Get(Checks + "local-alarms")])
        {
            (reply.Status, reply.Json.GetProperty("alarms").GetRawText()).ShouldBe((503, Alarms));
        }

        (await cluster[1].Get(Checks + "local-alarms")).Status.ShouldBe(200);
        (await cluster[1].Get("/api/nodes?columns=disk_free_alarm")).Body
            .ShouldBe("""[{"disk_free_alarm":false},{"disk_free_alarm":true}]""");
    }

    [Fact]
    public async Task The_checks_of_listeners_know_the_open_ports()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("v");
        Service node = cluster[1];
        node.Monitor.Ports = [new(PortUse.Amqp, "::", 5671, UsesTls: true), new(PortUse.Management, "::", 15672, false)];

        (await node.Get(Checks + "port-listener/5671")).ShouldRespond(200, """{"status":"ok","port":5671}""");
        (await node.Get(Checks + "port-listener/5672")).ShouldRespond(
            503, """{"status":"failed","reason":"No active listener","missing":5672,"ports":[5671,15672]}""");
        (await node.Get(Checks + "port-listener/x")).Status.ShouldBe(400);
        (await node.Get(Checks + "protocol-listener/AMQPS,http")).Status.ShouldBe(200);
        (await node.Get(Checks + "protocol-listener/amqp091,http,mqtt")).Json.GetProperty("missing").GetRawText()
            .ShouldBe("""["amqp","mqtt"]""");

        var ended = new ServingPermit(TimeProvider.System);
        ended.End();
        cluster.Change(1, status => status with { Permit = ended });
        (await node.Get(Checks + "port-listener/5671")).Status.ShouldBe(503, "a node that is cut off closes its AMQP port");
    }

    [Fact]
    public async Task A_node_without_a_leader_fails_the_checks_of_its_service()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vvv");
        string[] checks =
        [
            "is-in-service", "ready-to-serve-clients", "virtual-hosts", "alarms", "local-alarms", "metadata-store/initialized",
            "quorum-queues-without-elected-leaders/all-vhosts/",
        ];

        cluster.Change(2, status => status with { Leader = null });

        foreach (string check in checks)
        {
            ((await cluster[1].Get(Checks + check)).Status, (await cluster[2].Get(Checks + check)).Status)
                .ShouldBe((200, 503), check);
        }

        (await cluster[1].Get(Checks + "all-is-well")).Status.ShouldBe(404);
    }

    [Theory]
    [InlineData("9/days", 200)]
    [InlineData("2/weeks", 503)]
    [InlineData("1/hours", 400)]
    public async Task The_check_of_certificates_compares_the_days_that_are_left(string time, int status)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("v");
        cluster[1].Monitor.CertificateDaysLeft = () => 10;

        (await cluster[1].Get(Checks + "certificate-expiration/" + time)).Status.ShouldBe(status);
    }

    [Theory]
    [InlineData("raftmq@2", "raftmq@2")]
    [InlineData("rabbit@127", "raftmq@1")]
    [InlineData("rabbit@localhost", "raftmq@1")]
    [InlineData("rabbit@2", "raftmq@2")]
    [InlineData("rabbit@mq2", "raftmq@2")]
    [InlineData("rabbit@MQ2.example.org", "raftmq@2")]
    [InlineData("rabbit@peers", null)]
    [InlineData("rabbit@mq3", null)]
    public async Task A_node_is_found_by_the_name_that_RabbitMQ_would_give_it(string asked, string? found)
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vv");

        Reply reply = await cluster[1].Get($"/api/nodes/{asked}");

        (reply.Status == 404 ? null : reply.Json.GetProperty("name").GetString()).ShouldBe(found);
    }

    [Fact]
    public async Task The_overview_lists_the_ports_of_all_nodes_and_its_own_first()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vv");
        cluster[1].Monitor.Ports = [new(PortUse.Amqp, "0.0.0.0", 5672, false)];
        cluster[2].Monitor.Ports = [new(PortUse.Amqp, "::", 5671, true)];

        (await cluster[2].Get("/api/overview")).Json.GetProperty("listeners").GetRawText().ShouldBe(
            """[{"node":"raftmq@2","protocol":"amqp/ssl","ip_address":"::","port":5671,"tls":true},"""
            + """{"node":"raftmq@1","protocol":"amqp","ip_address":"0.0.0.0","port":5672,"tls":false}]""");
    }

    [Fact]
    public async Task The_overview_has_a_context_for_each_port_of_the_management_API()
    {
        await using ReportedCluster cluster = await ReportedCluster.StartAsync("vv");
        cluster[1].Monitor.Ports = [new(PortUse.Amqp, "::", 5672, false), new(PortUse.Http, "::", 8080, false)];
        cluster[2].Monitor.Ports = [new(PortUse.Management, "::", 15672, false), new(PortUse.Peers, "::", 7000, false)];

        (await cluster[2].Get("/api/overview")).Json.GetProperty("contexts").EnumerateArray()
            .Select(each => $"{each.GetProperty("node")} {each.GetProperty("port").GetString()} {each.GetProperty("path")}")
            .ShouldBe(["raftmq@2 15672 /", "raftmq@1 8080 /"]);
    }

    private static async Task<Overview> OverviewOfAsync(Service node) =>
        JsonSerializer.Deserialize((await node.Get("/v1/overview")).Body, OverviewJson.Default.Overview)!;

    private static async Task<bool[]> RunningAsync(Service node) =>
        [.. (await node.Get("/api/nodes")).Json.EnumerateArray().Select(each => each.GetProperty("running").GetBoolean())];

    /// <summary>Nodes that report the members that a test has made up. Node 1 leads.</summary>
    private sealed class ReportedCluster : IAsyncDisposable
    {
        public List<Service> Nodes { get; } = [];

        public Func<int, int, bool> CanAsk { get; set; } = (_, _) => true;

        /// <summary>Delays the replies after they were made.</summary>
        public Task BeforeReply { get; set; } = Task.CompletedTask;

        public Service this[int id] => Nodes[id - 1];

        public static async Task<ReportedCluster> StartAsync(string suffrages)
        {
            var cluster = new ReportedCluster();
            Member[] members = [.. suffrages.Select((letter, index) => MemberOf((uint)index + 1, letter))];
            TestCluster nodes = await Service.StartClusterAsync(members.Length, new EngineLimits());
            foreach (NodeId id in members.Select(member => member.Node))
            {
                var node = new Service(nodes, id.Value) { Login = "guest:guest" };
                node.Node.Status = node.Node.Status with
                {
                    Identity = new ServerIdentity(node.Node.Status.Cluster, new ServerId(id, 1)),
                    IsCaughtUp = true,
                    Membership = new Membership(members),
                    UnderstoodByLinked = members.ToDictionary(member => member.Node, _ => ClusterVersions.OfThisProgram),
                };
                node.Broker.Peers.Send = async (to, question, _) =>
                {
                    ReadOnlyMemory<byte> reply = cluster.CanAsk((int)id.Value, (int)to.Value)
                        ? await cluster[(int)to.Value].Broker.Peers.RespondAsync(question)
                        : ReadOnlyMemory<byte>.Empty;
                    await cluster.BeforeReply;
                    return reply;
                };
                cluster.Nodes.Add(node);
            }

            return cluster;
        }

        public void Change(int id, Func<NodeStatus, NodeStatus> change) => this[id].Node.Status = change(this[id].Node.Status);

        public void LeaderMisses(uint id) =>
            Change(1, status => status with { Followers = [new(new NodeId(id), default, null, SilentMs: 900, true)] });

        public async ValueTask DisposeAsync()
        {
            foreach (Service node in Nodes)
            {
                await node.DisposeAsync();
            }
        }

        private static Member MemberOf(uint id, char suffrage) =>
            new(new NodeId(id), suffrage == 'l' ? 0UL : 1, $"peers:{7000 + id}", $"mq{id}.example.org:8080")
            {
                Suffrage = Enum.GetValues<Suffrage>().Single(each => char.ToLowerInvariant($"{each}"[0]) == suffrage),
            };
    }
}
