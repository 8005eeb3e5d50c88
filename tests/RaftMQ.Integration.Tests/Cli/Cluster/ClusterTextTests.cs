using RaftMQ.Cli.Cluster;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Cli.Cluster;

/// <summary>The output of <c>raftmq cluster</c> about versions, delayed members and new members.</summary>
public sealed class ClusterTextTests
{
    [Theory]
    [InlineData(1, new[] { 1, 1, 1 }, "3     follower")]
    [InlineData(2, new[] { 2, 2, 2 }, "3     follower")]
    [InlineData(2, new[] { 2, 2, 0 }, "3     voter")]
    [InlineData(1, new[] { 2, 2, 2 }, "version 2 will be activated soon: every member supports it")]
    [InlineData(1, new[] { 2, 1, 2 }, "the upgrade to version 2 waits for node 2, whose program or maxClusterVersion allows 1")]
    [InlineData(
        1, new[] { 1, 3, 0 },
        "the upgrade to version 3 waits for node 1, whose program or maxClusterVersion allows 1; "
            + "for node 3, which has no link with node 1")]
    public void The_last_line_names_the_node_that_delays_the_cluster_version(int version, int[] newest, string last)
    {
        string[] lines = ClusterText.Table(ReportOf(version, newest)).Split(Environment.NewLine);

        lines[0].ShouldBe($"cluster c, version {version}, term 3, node 1 leads");
        lines[^1].ShouldStartWith(last);
        lines.ShouldNotContain("");
    }

    [Theory]
    [InlineData(new uint[] { }, null)]
    [InlineData(
        new uint[] { 3 },
        "node 2 waits for node 3: start the missing nodes, or correct members in the configuration file of every node")]
    [InlineData(
        new uint[] { 1, 3, 4 },
        "node 2 waits for nodes 1, 3 and 4: start the missing nodes, or correct members in the configuration file of every node")]
    public void An_uninitialised_node_names_the_missing_members(uint[] waitingFor, string? last)
    {
        ClusterReport uninitialised = ReportOf(null, []) with
        {
            Cluster = null,
            Node = 2,
            Leader = null,
            Term = 0,
            WaitingFor = waitingFor,
        };

        ClusterText.Table(uninitialised).Split(Environment.NewLine)
            .ShouldBe(
                ["cluster not created yet, term 0, no leader", "reported by node 2, which is not the leader",
                .. last is null ? Array.Empty<string>() : [last]]);
        ClusterText.WithMissing("no leader at the moment", uninitialised).ShouldBe("no leader at the moment");
    }

    /// <summary>The reporting node has no link to itself, but it counts as available.</summary>
    [Theory]
    [InlineData(new[] { 1, 0, 1 }, "voter", null)]
    [InlineData(
        new[] { 1, 0, 0 }, "voter", "node 1 has no link with nodes 2 and 3, and 2 of 3 voters are needed to elect a leader")]
    [InlineData(
        new[] { 1, 0, 0, 1 }, "voter", "node 1 has no link with nodes 2 and 3, and 3 of 4 voters are needed to elect a leader")]
    [InlineData(new[] { 1, 0, 1, 0 }, "learner", null)]
    [InlineData(
        new[] { 1, 0, 1, 0 }, "incoming",
        "node 1 has no link with nodes 2 and 4, and 3 of 4 voters are needed to elect a leader")]
    [InlineData(
        new[] { 1, 0, 1, 0 }, "outgoing",
        "node 1 has no link with nodes 2 and 4, and 3 of 4 voters are needed to elect a leader")]
    public void Without_a_majority_the_missing_voters_are_named(int[] linked, string suffrageOfLast, string? said)
    {
        ClusterReport report = ReportOf(1, linked) with { Leader = null };
        report = report with { Members = [.. report.Members.SkipLast(1), report.Members[^1] with { Suffrage = suffrageOfLast }] };
        const string WhatToDo =
            ": start the missing nodes; if nodes have moved, write the new addresses of all members into the configuration "
            + "file of one node, and restart that node";

        ClusterText.Missing(report).ShouldBe(said is null ? null : said + WhatToDo);
        ClusterText.Table(report).Split(Environment.NewLine).Any(line => line == said + WhatToDo).ShouldBe(said is not null);
        ClusterText.WithMissing("no leader", report).ShouldBe(said is null ? "no leader" : $"no leader; {said}{WhatToDo}");
        ClusterText.Missing(report with { Leader = 1 }).ShouldBeNull();
    }

    [Fact]
    public void Recovery_is_advised_only_when_folders_are_lost()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]) with { Leader = null };

        ClusterText.Table(report).ShouldNotContain("raftmq recover");
        ClusterText.Table(report with { LostFolders = [2, 3] }).ShouldContain("the data folders of nodes 2 and 3 are empty");
        ClusterText.Table(report with { LostFolders = [2, 3] }).ShouldContain("raftmq recover");
    }

    [Fact]
    public void Voters_with_the_same_advice_share_it()
    {
        string text = ClusterText.Reserve([Loss(1, "start node 4"), Loss(2, "free its disk"), Loss(3, "start node 4")]);

        text.Split(Environment.NewLine)
            .ShouldBe(["reserve: no node may stop", "  why 1", "  why 3; start node 4", "  why 2; free its disk"]);

        static NodeLoss Loss(uint node, string advice) => new(node, false, true) { Reason = $"why {node}", Advice = advice };
    }

    [Fact]
    public void A_voter_is_shown_with_the_number_of_entries_it_lacks()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]);
        ulong?[] match = [null, 1_000, 2_345];
        string[] lines = ClusterText.Table(report with
        {
            CommitIndex = 2_345,
            Members = [.. report.Members.Select((member, i) => member with { MatchIndex = match[i] })],
        })
            .Split(Environment.NewLine);

        lines[2..].ShouldBe(
        [
            "1     leader    c:1                    p:1",
            "2     follower  c:1                    p:1  1,345 entries behind",
            "3     follower  c:1                    p:1",
        ]);
    }

    [Fact]
    public void A_stopped_member_is_shown_as_not_connected()
    {
        ClusterReport report = ReportOf(1, [1, 0, 0]) with { CommitIndex = 2_345 };
        report = report with { Members = [report.Members[0], report.Members[1] with { MatchIndex = 1_000 }, report.Members[2]] };

        ClusterText.Table(report).Split(Environment.NewLine)[2..].ShouldBe(
        [
            "1     leader    c:1                    p:1",
            "2     voter     c:1                    p:1  no link with node 1, 1,345 entries behind",
            "3     voter     c:1                    p:1  no link with node 1",
        ]);
    }

    /// <summary>
    /// A suspended process keeps its connections. If it were shown as available, an operator might stop another node and lose the
    /// majority.
    /// </summary>
    [Fact]
    public void A_connected_member_without_responses_is_shown_with_the_duration()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1, 1]) with { CommitIndex = 2_345 };
        ClusterMember[] members = [.. report.Members.Select(member => member with { MatchIndex = 2_345 })];
        report = report with
        {
            Members =
                [members[0], members[1] with { SilentMs = 45_200 }, members[2] with { SilentMs = 300, MatchIndex = 2_000 },
                members[3] with { SilentMs = 5_000, Suffrage = "learner" }],
        };

        ClusterText.Table(report).Split(Environment.NewLine)[2..].ShouldBe(
        [
            "1     leader    c:1                    p:1",
            "2     voter     c:1                    p:1  has not responded for 45.2 s",
            "3     voter     c:1                    p:1  has not responded for 0.3 s, 345 entries behind",
            "4     learner   c:1                    p:1  has not responded for 5.0 s",
        ]);
        ClusterText.Arrival(report, 4, "start it").ShouldBe("node 4 has not responded for 5.0 s: check that it runs");
    }

    [Theory]
    [InlineData(1, null, null)]
    [InlineData(2, null, "reported by node 2, which is not the leader")]
    [InlineData(2, "cannot connect to c:1: why", "reported by node 2, which is not the leader: cannot connect to c:1: why")]
    public void A_report_of_a_follower_names_its_author(uint reports, string? unreached, string? line)
    {
        string[] lines = ClusterText.Table(ReportOf(1, [1, 1, 1]) with { Node = reports }, unreached).Split(Environment.NewLine);

        lines.Length.ShouldBe(line is null ? 5 : 6);
        (line is null || lines[1] == line).ShouldBeTrue(lines[1]);
    }

    [Fact]
    public void A_removed_leader_is_not_shown_as_the_leader_of_the_members() =>
        ClusterText.Members(ReportOf(1, [1, 1, 1]) with { Leader = 4 }).ShouldBe("members: 1, 2, 3; no leader at the moment");

    [Fact]
    public void A_node_that_is_not_the_leader_calls_no_voter_a_follower()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]) with { Node = 2 };

        ClusterText.Table(report).Split(Environment.NewLine)[^4..].ShouldBe(
        [
            "node  role      client                 peer",
            "1     leader    c:1                    p:1",
            "2     voter     c:1                    p:1",
            "3     voter     c:1                    p:1",
        ]);
    }

    [Fact]
    public void The_columns_fit_the_long_names_of_pods()
    {
        ClusterReport report = ReportOf(1, [1, 1]);
        report = report with { Members = [report.Members[0] with { Client = new string('c', 40) }, report.Members[1]] };

        ClusterText.Table(report).Split(Environment.NewLine)[^3..]
            .Select(line => line.LastIndexOf(" p", StringComparison.Ordinal)).Distinct().ShouldHaveSingleItem();
    }

    /// <summary>A learner may be connected or not while it catches up.</summary>
    [Theory]
    [InlineData(
        0, null, null,
        "node 3 has not connected yet: start it; the other nodes must reach it at p:1; if a node already runs at that address, "
        + "the log of node 1 says why there is no connection", "not there yet")]
    [InlineData(1, null, null, "node 3 receives the log", "receives the log")]
    [InlineData(1, 1_000, null, "node 3 receives the log: 1,345 entries to go", "receives the log: 1,345 entries to go")]
    [InlineData(1, null, 5_500_000, "node 3 receives a snapshot: 5 MiB so far", "receives a snapshot: 5 MiB so far")]
    [InlineData(
        0, 1_000, null, "node 3 is no longer connected to node 1: check that it runs, "
            + "and that the other nodes can reach it at p:1",
        "no link with node 1, 1,345 entries behind")]
    public void A_new_member_is_shown_with_the_progress_of_its_snapshot(
        int linked, int? match, int? snapshotBytes, string arrival, string note)
    {
        ClusterReport report = ReportOf(1, [1, 1, linked]) with { CommitIndex = 2_345 };
        ClusterMember newcomer = report.Members[2] with
        {
            Suffrage = "learner",
            MatchIndex = (ulong?)match,
            SnapshotBytes = snapshotBytes,
        };
        report = report with { Members = [.. report.Members.Take(2), newcomer] };

        ClusterText.Arrival(report, 3, "start it").ShouldBe(arrival);
        ClusterText.Table(report).Split(Environment.NewLine)[^1].ShouldBe($"3     learner   c:1                    p:1  {note}");
        ClusterText.Arrival(report with { Node = 2 }, 3, "start it")
            .ShouldBe(arrival.Replace("node 1", "node 2", StringComparison.Ordinal), "the text names the node that was asked");
    }

    [Fact]
    public void A_voter_is_shown_with_the_progress_of_its_snapshot()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]);
        ClusterMember behind = report.Members[2] with { MatchIndex = 1, SnapshotBytes = 3_000_000_000 };

        ClusterText.Table(report with { Members = [.. report.Members.Take(2), behind] })
            .ShouldEndWith("p:1  receives a snapshot: 2,861 MiB so far");
        ClusterText.Table(report with { Members = [.. report.Members.Take(2), behind with { SnapshotTotalBytes = 4L << 30 }] })
            .ShouldEndWith("p:1  receives a snapshot: 2,861 of 4,096 MiB");
    }

    /// <summary>
    /// A node may receive the start of a snapshot again and again. The received bytes alone would look like progress.
    /// </summary>
    [Fact]
    public void A_member_with_a_full_disk_is_shown_as_full_while_it_responds()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1, 0, 1]);
        ClusterMember full = report.Members[1] with { AcceptsPublishes = false };
        report = report with
        {
            Members =
            [
                report.Members[0], full with { MatchIndex = 9 }, full with
                {
                    Node = 3,
                    SnapshotBytes = 9_000_000,
                    Suffrage = "learner",
                    Replaces = 2,
                },
                report.Members[3] with { AcceptsPublishes = false, MatchIndex = 9 }, report.Members[4] with
                {
                    AcceptsPublishes = false,
                    MatchIndex = 9,
                    SilentMs = 5_000,
                },
            ],
        };
        const string Full = "its disk is full: it accepts no publishes";

        ClusterText.Table(report).Split(Environment.NewLine)[3..].ShouldBe(
        [
            $"2     follower  c:1                    p:1  {Full}",
            $"3     learner   c:1                    p:1  receives a snapshot: 8 MiB so far  {Full}  replaces node 2",
            "4     voter     c:1                    p:1  no link with node 1",
            "5     voter     c:1                    p:1  has not responded for 5.0 s",
        ]);
        ClusterText.Arrival(report, 3, "start it").ShouldBe($"node 3 receives a snapshot: 8 MiB so far; {Full}");
    }

    [Fact]
    public void An_older_copy_of_a_folder_is_shown_by_the_leader_and_by_the_node()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]);
        ClusterMember copy = report.Members[1] with { OlderCopy = true, SilentMs = 5_000 };

        ClusterText.Table(report with { Members = [report.Members[0], copy, report.Members[2]] }).ShouldContain(
            "takes no part in the cluster: its data folder is an older copy");
        ClusterText.Table(report with { Problem = "this is what to do" }).ShouldContain("this is what to do");
    }

    [Fact]
    public void The_table_and_a_replacement_say_to_keep_the_folder_of_another_history()
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]);
        ClusterMember stopped = report.Members[1] with { OtherHistory = true, NewestClusterVersion = null };
        report = report with { Members = [report.Members[0], stopped, report.Members[2]] };

        ClusterText.Table(report).ShouldContain("there are two histories");
        ClusterText.OtherHistory(report, leaves: 2).ShouldNotBeNull().ShouldContain("keep its data folder");
        ClusterText.OtherHistory(report, leaves: 3).ShouldBeNull();
    }

    [Fact]
    public void Replacing_a_running_node_while_another_is_down_gets_a_warning()
    {
        ClusterReport before = ReportOf(1, [1, 1, 1]);
        before = before with
        {
            Members = [.. before.Members.Select(each => each.Node == 2 ? each with { NewestClusterVersion = null } : each)],
        };

        ClusterText.OtherIsDown(before, 3)!.ShouldContain("but node 2 does not respond");
        ClusterText.OtherIsDown(before, 2).ShouldBeNull();
    }

    [Fact]
    public void A_command_without_effect_says_that_nothing_changed()
    {
        ClusterReport before = ReportOf(1, [1, 1, 1]);

        ClusterText.Removed(before, 3).ShouldBe("done");
        ClusterText.Removed(before, 9).ShouldBe("node 9 is not a member");
        ClusterText.Replaced(before, 3, 4).ShouldBe("done");
        ClusterText.Replaced(before, 3, 2).ShouldBe("done", "the cluster says what it thinks of it");
        ClusterText.Replaced(before, 9, 4).ShouldBe("done", "the cluster says what it thinks of it");
        ClusterText.Replaced(before, 9, 2).ShouldBe("node 9 is not a member, and node 2 is already a member");
    }

    /// <summary>
    /// An uncommitted change can still be reverted by another leader. If it were reported as done, an operator might delete a
    /// folder that is still needed.
    /// </summary>
    [Theory]
    [InlineData(false, true, null)]
    [InlineData(false, null, null)]
    [InlineData(false, false, "node 3 becomes a voter")]
    [InlineData(true, true, "node 3 becomes a voter")]
    public void Only_a_committed_change_is_reported_as_done(bool joint, bool? committed, string? said)
    {
        ClusterReport report = ReportOf(1, [1, 1, 1]) with { Joint = joint, Committed = committed };

        ClusterText.Arrival(report, 3, "start it").ShouldBe(said);
        ClusterText.Departure(report, 4).ShouldBe(said is null ? null : "the change is being finished");
        ClusterText.Departure(report, 3).ShouldBe("node 3 is leaving");
    }

    private static ClusterReport ReportOf(int? version, int[] newest) => new()
    {
        Cluster = "c",
        Node = 1,
        ClusterVersion = version,
        Leader = 1,
        Term = 3,
        CommitIndex = 9,
        ElectionTimeoutMs = 200,
        Joint = false,
        Members =
        [.. newest.Select(
            (own, i) => new ClusterMember
            {
                Node = (uint)i + 1,
                Client = "c:1",
                Peer = "p:1",
                Suffrage = ClusterMember.Voter,
                NewestClusterVersion = own == 0 ? null : own,
            })],
    };
}
