using System.Text.Json;
using RaftMQ.Cli.Cluster;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Monitoring.Status;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Monitoring.Status;

/// <summary><c>GET /v1/overview</c>.</summary>
public sealed class OverviewTests
{
    [Fact]
    public async Task A_follower_shows_all_nodes_with_the_lag_that_the_leader_knows()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Node.Status = nodes.Leader.Node.Status with
        {
            CommitIndex = new LogIndex(50),
            Followers = [new FollowerProgress(new NodeId(2), new LogIndex(47), null, null, AcceptsPublishes: true)],
            Gauges = new NodeGauges { FolderBytes = 300, FreeBytes = 4_000, MemoryBytes = 20 },
        };
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with
        {
            Gauges = new NodeGauges { FolderBytes = 30, FreeBytes = 4_000, MemoryBytes = 2 },
        };

        Overview overview = await GetAsync(nodes.Follower);

        (overview.Node, overview.Leader, overview.Stale).ShouldBe((2u, 1u, false));
        overview.Problems.ShouldBeEmpty();
        overview.Nodes.Select(node => $"{node.Role} {node.Term} {node.LagEntries} {node.DiskBytes} {node.MemoryBytes}")
            .ShouldBe(["leader 1 0 300 20", "follower 1 3 30 2"]);
    }

    [Fact]
    public async Task Without_a_majority_it_has_the_last_numbers_and_the_words_of_cluster_status()
    {
        await using Service service = await Service.StartAsync();
        service.Node.ReportTwoMembers();
        await service.Put("/v1/queues/jobs");
        await service.Post("/v1/queues/jobs/messages", """{"body":"m"}""");
        service.Node.Status = service.Node.Status with { Leader = null, Role = Role.Follower };
        service.Node.Prescribed = new OperationResult(RequestOutcome.NoLeader, null);

        Overview overview = await GetAsync(service);

        (overview.Stale, overview.Totals!.Ready).ShouldBe((true, 1));
        overview.Nodes[1].Role.ShouldBe("unreachable");
        overview.Problems.Select(problem => (problem.Severity, problem.Code))
            .ShouldBe([("critical", "no-leader"), ("warning", "member-down")]);
        ClusterReport report = (await service.Get("/v1/cluster")).Json.Deserialize(ClusterReportJson.Default.ClusterReport)!;
        $"{overview.Problems[0].Text}: {overview.Problems[0].Advice}"
            .ShouldBe($"no leader: {ClusterText.Missing(report)}");
        overview.Problems[1].Text.ShouldBe("node 2: no link with node 1");
    }

    [Fact]
    public async Task The_overview_is_not_older_than_a_fault_of_a_member()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Cluster.Clock.Freeze();
        (await GetAsync(nodes.Leader)).Problems.ShouldBeEmpty();

        nodes.Leader.Node.Status = nodes.Leader.Node.Status with
        {
            UnderstoodByLinked = new Dictionary<NodeId, ClusterVersions>(),
        };

        (await GetAsync(nodes.Leader)).Problems.ShouldContain(problem => problem.Code == "member-down");
        int reads = nodes.Leader.Node.LocalReads;
        await GetAsync(nodes.Leader);
        nodes.Leader.Node.LocalReads.ShouldBe(reads, "a known fault needs no further sample");
    }

    [Fact]
    public async Task A_late_response_is_no_problem_while_the_leader_hears_from_the_node()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Broker.Peers.Send = (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(ReadOnlyMemory<byte>.Empty);

        Overview overview = await GetAsync(nodes.Leader);

        overview.Nodes[1].Role.ShouldBe("unreachable");
        overview.Problems.ShouldBeEmpty();
    }

    [Fact]
    public async Task Disks_and_memory_are_reported_before_they_are_full()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with
        {
            Gauges = new NodeGauges { FolderBytes = 95 << 20, FreeBytes = 5 << 20, MemoryBytes = 650_000_000 },
        };
        nodes.Follower.Node.FallBehind();
        nodes.Leader.Node.Status = nodes.Leader.Node.Status with
        {
            AcceptsPublishes = false,
            IsClusterFull = true,
        };

        (await GetAsync(nodes.Leader)).Problems.Select(problem => problem.Text).ShouldBe(
        [
            "publishes are refused, because disks are full",
            "node 1: its disk is full: it accepts no publishes",
            "node 2: is not caught up", "node 2 uses 92 % of its memory budget", "node 2 has 5 MiB left on its disk",
        ]);
    }

    [Theory]
    [InlineData(59_900, false, true, null)]
    [InlineData(60_000, false, true, "standby-behind")]
    [InlineData(0, true, true, "standby-memory")]
    [InlineData(0, false, false, "member-full")]
    public async Task A_standby_is_reported_if_it_is_a_minute_behind_or_too_small(
        long lagMs, bool lacksMemory, bool hasSpace, string? code)
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        IReadOnlyList<Member> members = nodes.Leader.Node.Status.Membership!.Members;
        nodes.Leader.Node.Status = nodes.Leader.Node.Status with
        {
            Membership = new Membership([members[0]]).WithLearner(members[1] with { IsStandby = true }),
            Followers = [new FollowerProgress(new NodeId(2), new LogIndex(1), null, SilentMs: 300, hasSpace)],
            Standbys = [new(new NodeId(2), lagMs, lacksMemory)],
        };

        Overview overview = await GetAsync(nodes.Leader);

        overview.Problems.Select(problem => problem.Code).ShouldBe(code is null ? [] : [code]);
        overview.Nodes[1].LagMs.ShouldBe(lagMs);
    }

    [Fact]
    public async Task The_advice_for_a_snapshot_without_space_names_the_node_whose_folder_to_empty()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with { AcceptsPublishes = false };
        nodes.Leader.Node.Status = nodes.Leader.Node.Status with
        {
            Followers = [new FollowerProgress(new NodeId(2), new LogIndex(1), SnapshotBytes: 0, null, AcceptsPublishes: false)],
        };

        OverviewProblem problem = (await GetAsync(nodes.Leader)).Problems.ShouldHaveSingleItem();

        problem.Code.ShouldBe("member-full");
        problem.Advice.ShouldContain("stop node 2 and empty its data folder");
    }

    [Fact]
    public async Task Full_parked_and_unread_queues_are_reported_the_worst_first()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await AbandonAsync(service, "unread");
        await FillAsync(service, "batch", 1_000);
        await service.SkipTimeAsync(60_000);
        await AbandonAsync(service, "new");
        await service.Put("/v1/queues/it's%20full", """{"maxMessages":0}""");
        for (int i = 1; i <= 7; i++)
        {
            await ParkAsync(service, $"p{i}", i);
        }

        OverviewProblem[] problems = [.. (await GetAsync(service)).Problems.Where(problem => problem.Node is null)];

        problems.Select(problem => $"{problem.Code} {problem.Queue}").ShouldBe(
        [
            "full it's full", "no-consumer unread", "parked p7", "parked p6", "parked p5", "parked p4", "parked p3", "parked ",
        ]);
        problems[0].Advice.ShouldEndWith(@"raftmq queue set 'it'\''s full' --max-messages N");
        problems[^1].Text.ShouldBe("in all, 7 queues have the state parked");
    }

    [Fact]
    public async Task Many_queues_are_judged_in_several_reads_and_the_worst_of_all_are_named()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        for (int i = 1; i <= 7; i++)
        {
            await ParkAsync(service, $"p{i}", i % 2 == 0 ? i : 8 - i);
            await Task.WhenAll(Enumerable.Range(0, 300).Select(
                other => SubmitAsync(service, new DeclareQueue(QueueName.Of($"p{i}-{other}"), QueueSettings.Default))));
        }

        int reads = service.Node.LocalReads;
        Overview overview = await GetAsync(service);

        (service.Node.LocalReads - reads).ShouldBeGreaterThanOrEqualTo(5);
        (overview.Totals!.Queues, overview.Totals.Parked).ShouldBe((2_107, 28));
        overview.Problems.Where(problem => problem.Node is null).Select(problem => problem.Queue ?? problem.Text)
            .ShouldBe(["p1", "p6", "p3", "p4", "p5", "in all, 7 queues have the state parked"]);
    }

    [Fact]
    public async Task Only_a_consumer_that_has_settled_nothing_for_five_minutes_is_stalled()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await FillAsync(service, "hung", 3);
        await FillAsync(service, "slow", 3);
        await service.Put("/v1/queues/idle");
        await service.Put("/v1/queues/late");
        foreach ((int index, string queue) in new[] { "slow", "hung", "idle", "late" }.Index())
        {
            await SubmitAsync(service, new Subscribe(QueueName.Of(queue), (uint)index + 1, Session: 1, Prefetch: 4));
        }

        await service.SkipTimeAsync(299_000);
        await FillAsync(service, "hung", 1);
        await FillAsync(service, "late", 1);
        await AcceptFirstAsync(service, QueueName.Of("slow"));
        await service.SkipTimeAsync(1_000);

        OverviewProblem problem =
            (await GetAsync(service)).Notices.Where(each => each.Code == "stalled-consumer").ShouldHaveSingleItem();

        (problem.Code, problem.Text).ShouldBe(
            ("stalled-consumer",
                "hung: 4 messages are unacked, and their consumers have not acked or rejected any message for 5 minutes"));
        problem.Advice.ShouldEndWith("raftmq queue consumers hung");
    }

    [Fact]
    public async Task Queues_are_reported_although_an_idle_cluster_appends_no_entries()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        await AbandonAsync(service, "unread");
        await FillAsync(service, "hung", 3);
        await SubmitAsync(service, new Subscribe(QueueName.Of("hung"), Consumer: 1, Session: 1, Prefetch: 1));
        await AcceptFirstAsync(service, QueueName.Of("hung"));

        service.Node.Status = service.Node.Status with { LogTimeOffsetMs = service.Node.Status.LogTimeOffsetMs + 300_000 };

        (await GetAsync(service)).Problems.Where(problem => problem.Node is null).Select(problem => problem.Code)
            .ShouldBe(["stalled-consumer", "no-consumer"]);
    }

    [Fact]
    public async Task A_queue_is_full_when_a_message_of_its_mean_size_does_not_fit()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        string message = $$"""{"body":"{{new string('m', 1_000)}}"}""";
        foreach ((string queue, int maxBytes, int third) in new[] { ("full", 2_500, 429), ("free", 4_500, 200) })
        {
            await service.Put($"/v1/queues/{queue}", $$"""{"maxBytes":{{maxBytes}}}""");
            await service.Post($"/v1/queues/{queue}/messages", message);
            await service.Post($"/v1/queues/{queue}/messages", message);
            (await service.Post($"/v1/queues/{queue}/messages", message)).Status.ShouldBe(third);
        }

        (await GetAsync(service)).Problems.Where(problem => problem.Code == "full").Select(problem => problem.Queue)
            .ShouldBe(["full"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_with_another_history_is_not_down_if_it_or_its_leader_knows(bool leaderKnows)
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        var silent = new FollowerProgress(new NodeId(2), default, null, 5_000, AcceptsPublishes: true);
        nodes.Leader.Node.Status = nodes.Leader.Node.Status with { Followers = [silent with { HasOtherHistory = leaderKnows }] };
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with
        {
            OlderCopy = leaderKnows ? null : new(new NodeId(1), default, default, default, default) { IsOtherHistory = true },
        };

        foreach (Service asked in new[] { nodes.Leader, nodes.Follower })
        {
            OverviewProblem problem = (await GetAsync(asked)).Problems.ShouldHaveSingleItem();

            (problem.Severity, problem.Code, problem.Node).ShouldBe(("critical", "two-histories", 2u));
            problem.Advice.ShouldContain("keep its data folder");
            problem.Commands.ShouldBeNull();
        }
    }

    [Fact]
    public async Task A_leader_that_hangs_says_so_and_shows_its_successor()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Node.ServesLocalReads = new TaskCompletionSource<bool>().Task;
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with
        {
            Role = Role.Leader,
            Leader = new NodeId(2),
            Term = new Term(4),
            Followers = [new FollowerProgress(new NodeId(1), new LogIndex(1), null, 5_000, AcceptsPublishes: true)],
        };

        Overview overview = await GetAsync(nodes.Leader);

        (overview.Stale, overview.Leader, overview.Term).ShouldBe((true, 2u, 4ul));
        overview.Problems.Select(problem => $"{problem.Severity} {problem.Code} {problem.Node}")
            .ShouldBe(["critical not-responding ", "warning member-down 1"]);
    }

    [Fact]
    public async Task A_user_without_a_role_sees_only_its_virtual_hosts_and_no_nodes()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.Http.Put("/v1/vhosts/shop");
        await ParkAsync(node.Http, "secret", 2);
        await ParkAsync(node.Http, "orders", 1, "?vhost=shop");
        await FillAsync(node.Http, "gone", 5);
        await node.Http.Delete("/v1/queues/gone");
        await node.AddUserAsync("shop");
        await node.PermitAsync("shop", "", "", ".*", "shop");

        Overview own = await GetAsync(node.As("shop"));
        Overview all = await GetAsync(node.As("admin"));

        own.Nodes.ShouldBeEmpty();
        (own.Totals!.Queues, own.Totals.Parked, own.Totals.Published).ShouldBe((1, 1, 1));
        own.Problems.ShouldHaveSingleItem().Advice.ShouldEndWith("raftmq queue redrive orders --vhost shop");
        (all.Nodes.Count, all.Totals!.Queues, all.Totals.Parked, all.Totals.Published).ShouldBe((1, 2, 3, 8));
        own.Vhosts.Select(host => (host.Vhost, host.Totals.Parked)).ShouldBe([("shop", 1)]);
        all.Vhosts.Select(host => (host.Vhost, host.Totals.Parked)).ShouldBe([("/", 2), ("shop", 1)]);
    }

    [Fact]
    public async Task The_virtual_hosts_with_the_most_traffic_come_before_those_with_the_most_messages()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        for (int i = 1; i <= 7; i++)
        {
            await service.Put($"/v1/vhosts/v{i}");
            await FillAsync(service, "jobs", 100 * i, $"?vhost=v{i}");
        }

        using IDisposable history = service.Monitor.StartHistory(error => Assert.Fail($"{error}"));
        await Eventually.TrueAsync(async () => (await GetAsync(service)).Rates is not null, () => "there is no sample");
        await FillAsync(service, "jobs", 5, "?vhost=v1");
        Overview? overview = null;
        await Eventually.TrueAsync(async () => (overview = await GetAsync(service)).Totals!.Ready == 2_805, () => "it is old");

        overview!.Vhosts.Select(host => $"{host.Vhost} {host.Totals.Ready} {host.Rates!.Published > 0}")
            .ShouldBe(["v1 105 True", "v7 700 False", "v6 600 False", "v5 500 False", "v4 400 False", "v3 300 False"]);
    }

    [Fact]
    public async Task Each_kind_of_problem_is_as_old_as_the_first_sample_that_had_it()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        Service service = nodes.Leader;
        service.Cluster.Clock.Freeze();
        await service.Put("/v1/vhosts/shop");
        await service.Patch("/v1/vhosts/shop/limits", """{"maxQueues":1}""");
        await service.Put("/v1/queues/only?vhost=shop");
        await service.Put("/v1/queues/full", """{"maxMessages":1}""");
        await service.Post("/v1/queues/full/messages", """{"body":"m"}""");
        await FillAsync(service, "busy", 2);
        await SubmitAsync(service, new Subscribe(QueueName.Of("busy"), Consumer: 1, Session: 1, Prefetch: 1));
        for (int i = 0; i <= WorstFindings.MaxKept; i++)
        {
            await ParkAsync(service, $"parked-{i}", 1);
        }

        nodes.Follower.Node.Status = nodes.Follower.Node.Status with { Gauges = new() { FolderBytes = 95, FreeBytes = 5 } };
        service.Node.Status = service.Node.Status with { AcceptsPublishes = false, IsClusterFull = true };
        long seenMs = (await service.Monitor.Overviews.SampleAsync(isAsked: false)).TimeMs;

        service.Cluster.Clock.Advance(TimeSpan.FromSeconds(2));
        await service.Monitor.Overviews.SampleAsync(isAsked: false);
        Overview overview = await GetAsync(service);

        overview.TimeMs.ShouldBeGreaterThan(seenMs);
        OverviewProblem[] seen = [.. overview.Problems.Concat(overview.Notices).Where(problem => problem.MayBeOlder)];
        seen.Select(problem => problem.Code).Distinct()
            .ShouldBe(["nodes-full", "member-full", "disk", "limit", "full", "parked", "unacked"], ignoreOrder: true);
        seen.ShouldContain(problem => problem.Code == "parked" && problem.Queue == null);
        seen.ShouldAllBe(problem => problem.SinceMs == seenMs);
    }

    [Fact]
    public async Task A_problem_that_comes_back_has_a_new_time()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Cluster.Clock.Freeze();
        await ParkAsync(service, "jobs", 1);
        await service.Monitor.Overviews.SampleAsync(isAsked: false);
        await service.Delete("/v1/queues/jobs");
        await service.Monitor.Overviews.SampleAsync(isAsked: false);

        service.Cluster.Clock.Advance(TimeSpan.FromSeconds(2));
        await ParkAsync(service, "jobs", 1);

        Overview overview = await GetAsync(service);
        overview.Problems.Single(problem => problem.Code == "parked").SinceMs.ShouldBe(overview.TimeMs);
    }

    [Fact]
    public async Task A_node_looks_for_problems_without_being_asked()
    {
        await using Service service = await Service.StartAsync(new EngineLimits());
        service.Cluster.Clock.Freeze();
        await ParkAsync(service, "jobs", 1);
        using IDisposable watch = service.Monitor.StartWatchingProblems(error => Assert.Fail($"{error}"));
        int reads = service.Node.LocalReads;

        service.Cluster.Clock.Advance(OverviewSampler.WatchInterval);

        await Eventually.TrueAsync(() => service.Node.LocalReads > reads, () => "the timer takes no sample");
    }

    /// <summary>Also checks that each problem of each test says since when.</summary>
    /// <summary>Leaves out the warning that each cluster of two voters has. <c>HealthRoutesTests</c> tests it.</summary>
    private static async Task<Overview> GetAsync(Service service)
    {
        Overview overview = (await service.Get("/v1/overview")).Json.Deserialize(OverviewJson.Default.Overview)!;
        overview.Problems.Concat(overview.Notices).ShouldAllBe(problem => problem.SinceMs > 0);
        return overview with { Problems = [.. overview.Problems.Where(problem => problem.Code != "two-voters")] };
    }

    private static async Task SubmitAsync<T>(Service service, T operation)
        where T : IOperation =>
        (await service.Node.SubmitAsync(QueueRequest.Of(operation), CancellationToken.None)).Reply.Refusal.ShouldBe(Refusal.None);

    private static async Task AcceptFirstAsync(Service service, QueueName queue)
    {
        ReadResult<Settle> settle = await service.Node.ReadLocalAsync(
            queues => new Settle(
                queues.FindQueue(queue)!.Id, SettleOutcome.Accept,
                ReceiptList.Of(new Receipt(queues.Messages(queue, MessageState.Held).First().Position, DeliveryCount: 1))),
            CancellationToken.None);
        await SubmitAsync(service, settle.Value);
    }

    private static async Task FillAsync(Service service, string queue, int count, string query = "")
    {
        await service.Put($"/v1/queues/{queue}{query}");
        string messages = JsonSerializer.Serialize(new { messages = Enumerable.Repeat(new { body = "m" }, count) });
        (await service.Post($"/v1/queues/{queue}/messages{query}", messages)).Status.ShouldBe(200);
    }

    /// <summary>Leaves a message in a queue whose only consumer has crashed.</summary>
    private static async Task AbandonAsync(Service service, string queue)
    {
        await FillAsync(service, queue, 1);
        await SubmitAsync(service, new Subscribe(QueueName.Of(queue), Consumer: 9, Session: 9, Prefetch: 1));
        await SubmitAsync(service, new EndSession(9) { HasBroken = true });
    }

    private static async Task ParkAsync(Service service, string queue, int count, string query = "")
    {
        await FillAsync(service, queue, count, query);
        Reply received = await service.Post($"/v1/queues/{queue}/receive{query}", """{"maxMessages":10}""");
        IEnumerable<string?> receipts =
            received.Json.GetProperty("messages").EnumerateArray().Select(message => message.GetProperty("receipt").GetString());
        await service.Post($"/v1/queues/{queue}/settle{query}", JsonSerializer.Serialize(new { outcome = "reject", receipts }));
    }
}
