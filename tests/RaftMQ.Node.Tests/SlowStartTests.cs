using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Consensus;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>Requests that arrive while a node reads its log wait for a limited time.</summary>
public sealed class SlowStartTests
{
    private static readonly QueueRequest CreateOrders = Ask.Declare("orders");

    [Fact]
    public async Task A_request_during_a_long_start_is_refused_after_its_timeout_and_not_done()
    {
        var disk = new HeldDisk();
        disk.Hold();
        await using RaftNode node = Start(disk, leaderWaitMilliseconds: 50);

        OperationResult command = await node.SubmitAsync(CreateOrders, TestContext.Current.CancellationToken);
        ReadResult<int> read = await node.ReadAsync(queues => queues.QueueCount, TestContext.Current.CancellationToken);

        (command.Outcome, read.Outcome).ShouldBe((RequestOutcome.NotReady, RequestOutcome.NotReady));
        node.Status.Phase.ShouldBe(NodePhase.Recovering);
        disk.Release();
    }

    [Fact]
    public async Task A_request_during_the_start_is_done_after_it()
    {
        var disk = new HeldDisk();
        disk.Hold();
        await using RaftNode node = Start(disk, leaderWaitMilliseconds: 30_000);

        ValueTask<OperationResult> waiting = node.SubmitAsync(CreateOrders, TestContext.Current.CancellationToken);
        waiting.IsCompleted.ShouldBeFalse();
        disk.Release();

        (await waiting).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public async Task A_request_before_the_start_is_done_after_it()
    {
        await using RaftNode node = Create(leaderWaitMilliseconds: 30_000);

        ValueTask<OperationResult> waiting = node.SubmitAsync(CreateOrders, TestContext.Current.CancellationToken);
        node.Start(new HeldDisk());

        (await waiting).Outcome.ShouldBe(RequestOutcome.Replied);
    }

    [Fact]
    public async Task A_node_that_is_stopped_before_its_start_refuses_the_waiting_requests()
    {
        await using RaftNode node = Create(leaderWaitMilliseconds: 30_000);

        ValueTask<OperationResult> waiting = node.SubmitAsync(CreateOrders, TestContext.Current.CancellationToken);
        await node.StopAsync(handOver: false);

        (await waiting).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    private static RaftNode Start(HeldDisk disk, int leaderWaitMilliseconds)
    {
        RaftNode node = Create(leaderWaitMilliseconds);
        node.Start(disk);
        return node;
    }

    private static RaftNode Create(int leaderWaitMilliseconds)
    {
        var options = new NodeOptions
        {
            Node = new NodeId(1),
            Members = [new Member(new NodeId(1), 0, "peer1:1", "client1:1")],
            Replica = ReplicaOptions.Default with
            {
                LeaderWaitMilliseconds = leaderWaitMilliseconds,
                RequestTimeoutMilliseconds = 30_000,
            },
        };
        var network = new LoopNetwork(new ConcurrentDictionary<NodeId, LoopNetwork>());
        return new RaftNode(options, network, NullLogger.Instance, _ => { });
    }
}
