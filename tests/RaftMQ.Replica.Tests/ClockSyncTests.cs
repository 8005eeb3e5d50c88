using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// Durations, dates and the absence of clients, while clocks jump and nodes restart (src/RaftMQ.Replica/README.md#log-time).
/// </summary>
public sealed class ClockSyncTests
{
    private const long HourMs = 3_600_000;
    private const long YearMs = 365 * 24 * HourMs;

    /// <summary>A node that takes the time from another node loses up to one tick.</summary>
    private const long ErrorMs = 50;

    private TestCluster _cluster = null!;

    private QueueReplica Leader => _cluster.Leader!.Replica;

    private long DateMs => Leader.Machine.Calendar.DateOf(Leader.Now.Milliseconds);

    private long TrueDateMs => _cluster[1].Clocks.WallMs - _cluster[1].WallAheadMs;

    [Theory]
    [InlineData(1, YearMs, 3)]
    [InlineData(1, -YearMs, 30)]
    [InlineData(3, YearMs, 30)]
    [InlineData(3, Message.MaxTimeMs, 30)]
    public void A_corrected_jump_of_all_clocks_changes_no_duration_and_no_date(int nodes, long jumpMs, int seconds)
    {
        Start(nodes);
        (long began, long beganDate) = (Leader.Now.Milliseconds, TrueDateMs);

        SetClocks(jumpMs);
        Pass(seconds);
        SetClocks(0);
        Pass(30);

        Leader.Now.Milliseconds.ShouldBe(began + ((seconds + 30) * 1_000));
        Enumerable.Range(0, seconds + 30).Select(second => Leader.Machine.Calendar.DateOf(began + (second * 1_000)) - beganDate)
            .ShouldBe(Enumerable.Range(0, seconds + 30).Select(second => second * 1_000L));
    }

    [Theory]
    [InlineData(HourMs)]
    [InlineData(-HourMs)]
    public void Dates_follow_the_clocks_of_a_majority_and_not_the_clock_of_the_leader(long jumpMs)
    {
        Start(nodes: 3);
        _cluster.Leader!.WallAheadMs = 2 * jumpMs;
        Pass(30);
        (DateMs - TrueDateMs).ShouldBe(0);

        _cluster.Follower.WallAheadMs = jumpMs;
        Pass(30);

        (DateMs - TrueDateMs).ShouldBeInRange(jumpMs - ErrorMs, jumpMs + ErrorMs);
        (Leader.Now.Milliseconds - TrueDateMs).ShouldBe(0);
        _cluster.Leader.Reports.OfType<ClocksChanged>().ShouldHaveSingleItem();
    }

    [Fact]
    public void Log_time_that_an_election_loses_is_not_reported_as_a_change_of_the_clocks()
    {
        Start(nodes: 3);
        _cluster.Changes = message =>
            [message is StatusReport report ? report with { LogTimeMs = report.LogTimeMs - 1_000 } : message];
        Pass(5);
        _cluster.Changes = null;

        _cluster.Leader!.Kill();
        Pass(30);

        (Leader.Now.Milliseconds - TrueDateMs).ShouldBeLessThanOrEqualTo(-1_000);
        (DateMs - TrueDateMs).ShouldBeInRange(-ErrorMs, ErrorMs);
        _cluster.Leader.Reports.OfType<ClocksChanged>().ShouldBeEmpty();

        SetClocks(1_000);
        Pass(30);

        _cluster.Leader.Reports.OfType<ClocksChanged>().ShouldHaveSingleItem();
    }

    [Fact]
    public void The_clock_of_a_node_that_no_longer_responds_does_not_count()
    {
        Start(nodes: 3);
        TestNode gone = _cluster.Follower;
        gone.WallAheadMs = HourMs;
        Pass(2);
        _cluster.Isolate(gone.Id);

        _cluster.Leader!.WallAheadMs = HourMs;
        Pass(30);

        DateMs.ShouldBe(TrueDateMs);
    }

    [Theory]
    [InlineData(1, 4)]
    [InlineData(3, 4)]
    [InlineData(3, 40)]
    public void An_outage_passes_at_once_and_time_then_runs_at_its_usual_speed(int nodes, int seconds)
    {
        Start(nodes);

        Restart(downSeconds: seconds);

        for (int second = 0; second < 3; second++, Pass(1))
        {
            (Leader.Now.Milliseconds - TrueDateMs).ShouldBeInRange(-ErrorMs, 0);
        }
    }

    [Theory]
    [InlineData(1u)]
    [InlineData(2u)]
    [InlineData(3u)]
    public void One_node_that_restarts_with_a_wrong_clock_ends_nothing_early(uint wrong)
    {
        Start(nodes: 3);
        _cluster[wrong].WallAheadMs = YearMs;

        Restart(downSeconds: 4);

        (Leader.Now.Milliseconds - TrueDateMs).ShouldBeInRange(-ErrorMs, 0);
    }

    [Fact]
    public void A_leader_whose_ticks_are_late_does_not_take_a_report_for_older_than_it_is()
    {
        Start(nodes: 3);
        TestNode leader = _cluster.Leader!;
        Array.ForEach([.. _cluster.Nodes], node => node.WallAheadMs = HourMs);
        leader.WallAheadMs = YearMs;

        // The leader gets each report before a tick that is 100 ms late, as on a busy machine.
        _cluster.Changes = message => message is StatusReport && message.To.Node.Value == leader.Id ? [] : [message];
        for (int round = 0; round < 50; round++)
        {
            leader.IsPaused = true;
            _cluster.Pass(10);
            foreach (TestNode node in _cluster.Nodes.Where(node => node != leader))
            {
                var report = new StatusReport(node.Replica.Identity.Server, Leader.Identity.Server, node.Clocks.WallMs);
                leader.Handle(new PeerMessageInput(Leader.Identity.Cluster, report));
            }

            leader.IsPaused = false;
            _cluster.Pass(40);
        }

        (DateMs - TrueDateMs).ShouldBeInRange(HourMs - ErrorMs, HourMs);
    }

    [Fact]
    public void Nodes_that_restart_one_by_one_keep_log_time_without_their_wall_clocks()
    {
        Start(nodes: 3);
        for (int round = 0; round < 4; round++)
        {
            TestNode restarted = _cluster.Leader!;
            restarted.Kill();
            restarted.WallAheadMs = YearMs;
            Pass(2);
            _cluster.StartAndElect();
            Pass(1);
        }

        (Leader.Now.Milliseconds - TrueDateMs).ShouldBeInRange(-4 * ErrorMs, 0);
    }

    [Fact]
    public void After_a_start_with_a_wrong_clock_old_and_new_dates_are_right_again()
    {
        Start(nodes: 1);
        (long began, long beganDate) = (Leader.Now.Milliseconds, TrueDateMs);
        SetClocks(YearMs);
        Restart(downSeconds: 1);

        SetClocks(0);
        Pass(30);
        Restart(downSeconds: 5);

        (DateMs - TrueDateMs).ShouldBeInRange(-ErrorMs, 0);
        Leader.Machine.Calendar.DateOf(began).ShouldBe(beganDate);
    }

    [Fact]
    public void A_clock_that_was_behind_and_is_corrected_during_a_restart_ends_nothing_early()
    {
        Start(nodes: 1);
        SetClocks(-YearMs);
        Pass(30);

        SetClocks(0);
        Restart(downSeconds: 5);
        Pass(30);

        (Leader.Now.Milliseconds - TrueDateMs).ShouldBeInRange(-ErrorMs, 0);
        (DateMs - TrueDateMs).ShouldBeInRange(-ErrorMs, 0);
    }

    [Theory]
    [InlineData("all nodes stop")]
    [InlineData("a majority stops")]
    [InlineData("the only node pauses")]
    public void An_unused_queue_gets_its_whole_time_again_after_an_outage(string outage)
    {
        Start(nodes: outage == "the only node pauses" ? 1 : 3);
        var name = QueueName.Of("unused");
        _cluster.Do(1, QueueRequest.Of(new DeclareQueue(name, QueueSettings.Default with { ExpiresUnusedMs = 5_000 })));
        TestNode[] stopped = [.. _cluster.Nodes.Where(node => outage == "all nodes stop" || node != _cluster.Leader)];

        Array.ForEach(stopped, node => node.Kill());
        _cluster[1].IsPaused = stopped.Length == 0;
        Pass(8);
        _cluster[1].IsPaused = false;
        _cluster.StartAndElect();

        Pass(4);
        Leader.Machine.FindQueue(name).ShouldNotBeNull();
        Pass(2);
        Leader.Machine.FindQueue(name).ShouldBeNull();
    }

    [Theory]
    [InlineData("elections", 0)]
    [InlineData("all nodes stop", 20)]
    [InlineData("a majority stops", 20)]
    public void Only_an_outage_postpones_the_expiry_of_an_MQTT_session(string fault, int downSeconds)
    {
        Start(nodes: 3);
        QueueName session = MqttQueues.SessionOf("device", virtualHost: 0);
        var claim = new ClaimQueue(session, Session: 1, Consumer: 1, Prefetch: 1) { ExpiryMs = 40_000, MaxMessages = 1 };
        _cluster[1].Handle(new RequestInput(new PendingOperation(QueueRequest.Of(claim)) { Consumer = new TestConsumer(1, 1) }));
        _cluster.Do(1, QueueRequest.Of(new EndSession(1)));
        long leftMs = _cluster.NowMs;

        for (int i = 0; i < 2; i++)
        {
            Pass(10);
            TestNode leader = _cluster.Leader!;
            _cluster.Nodes.Where(node => fault == "all nodes stop" || (node == leader) == (fault == "elections"))
                .ToList().ForEach(node => node.Kill());
            Pass(downSeconds);
            _cluster.StartAndElect();
        }

        _cluster.Until(() => Leader.Machine.FindQueue(session) is null, atMostTicks: 10_000);

        // If all nodes stop, the outage counts from their last entry. That is at most a tenth of the remaining time earlier.
        (_cluster.NowMs - leftMs - (2_000 * downSeconds)).ShouldBeInRange(39_000, 48_000);
    }

    private void Start(int nodes)
    {
        _cluster = new TestCluster(seed: 96, nodes);
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
    }

    private void Pass(int seconds) => _cluster.Pass(100 * seconds);

    private void SetClocks(long aheadMs) => _cluster.Nodes.ToList().ForEach(node => node.WallAheadMs = aheadMs);

    private void Restart(int downSeconds)
    {
        _cluster.Nodes.ToList().ForEach(node => node.Kill());
        Pass(downSeconds);
        _cluster.StartAndElect();
        _cluster.Do(1, Ask.Create("orders"));
    }
}
