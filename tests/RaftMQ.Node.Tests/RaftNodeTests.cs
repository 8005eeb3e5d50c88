using RaftMQ.Node.Limits;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>Nodes with their threads.</summary>
public sealed class RaftNodeTests
{
    private static readonly QueueRequest CreateOrders = Ask.Declare("orders");

    private static CancellationToken Never => CancellationToken.None;

    [Fact]
    public async Task Every_node_accepts_every_command()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();

        OperationResult created = await cluster[2].SubmitAsync(CreateOrders, Never);
        OperationResult publish = await cluster[3].SubmitAsync(Ask.Publish("orders", new byte[5]), Never);
        byte[] received = await cluster[1].ConsumeAsync("orders");

        (created.Reply.Refusal, publish.Reply.Refusal).ShouldBe((Refusal.None, Refusal.None));
        received.Length.ShouldBe(5);
    }

    [Fact]
    public async Task Nodes_with_the_same_applied_index_have_the_same_state_hash()
    {
        await using var cluster = new NodeCluster(3);
        uint leader = await cluster.StartAllAsync();
        await cluster[leader].SubmitAsync(CreateOrders, Never);

        await Task.WhenAll(Enumerable.Range(0, 200).Select(i =>
            cluster[(uint)(i % 3) + 1]
                .SubmitAsync(Ask.Publish("orders", BitConverter.GetBytes(i)), Never).AsTask()));

        // A node publishes its status after it has responded, so the leader's status may still be behind.
        NodeStatus[] statuses = [];
        await NodeCluster.EventuallyAsync(() =>
        {
            statuses = [.. cluster.Ids.Select(id => cluster[id].Status)];
            return statuses.All(status => status.MessageCount == 200 && status.AppliedIndex == statuses[0].AppliedIndex);
        });
        statuses.Select(status => status.StateHash).Distinct().Count().ShouldBe(1);
    }

    [Fact]
    public async Task The_status_has_a_new_virtual_host_as_soon_as_its_creation_is_confirmed()
    {
        await using var cluster = new NodeCluster(1);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(CreateOrders, Never);

        for (int i = 0; i < 100; i++)
        {
            var name = Utf8Text.Of($"host-{i}");
            ValueTask<OperationResult> creating = cluster[1].SubmitAsync(QueueRequest.Of(new CreateVirtualHost(name)), Never);

            // An await would take longer than the rest of the replica's turn.
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            while (!creating.IsCompleted)
            {
                patience.Token.ThrowIfCancellationRequested();
            }

            VirtualHostList hosts = cluster[1].Status.VirtualHosts;
            hosts.Find((await creating).Reply.Declared.Id).ShouldNotBeNull($"{name}");
        }
    }

    [Fact]
    public async Task A_stopping_leader_hands_over_and_no_request_fails()
    {
        await using var cluster = new NodeCluster(3);
        uint leader = await cluster.StartAllAsync();
        uint follower = cluster.Ids.First(id => id != leader);
        await cluster[leader].SubmitAsync(CreateOrders, Never);

        Task<OperationResult>[] publishing = [.. Enumerable.Range(0, 100).Select(i =>
            cluster[follower].SubmitAsync(Ask.Publish("orders", BitConverter.GetBytes(i)), Never).AsTask())];
        await cluster.StopAsync(leader, handOver: true);
        OperationResult[] results = await Task.WhenAll(publishing);

        results.ShouldAllBe(result => result.Outcome == RequestOutcome.Replied);
        await NodeCluster.EventuallyAsync(() => cluster.Leader is not null);
        cluster[follower].Status.MessageCount.ShouldBe(100);
    }

    [Fact]
    public async Task Confirmed_messages_survive_a_restart_of_all_nodes()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(CreateOrders, Never);
        await cluster[1].SubmitAsync(Ask.Publish("orders", "kept"u8.ToArray()), Never);
        foreach (uint id in cluster.Ids)
        {
            await cluster.StopAsync(id, handOver: false);
        }

        await cluster.StartAllAsync();

        (await cluster[2].ConsumeAsync("orders")).ShouldBe("kept"u8.ToArray());
    }

    [Fact]
    public async Task A_data_folder_in_use_is_refused()
    {
        await using var cluster = new NodeCluster(1);
        await cluster.StartAllAsync();
        using IDisposable? second = cluster.Disk(1).TryLock();

        second.ShouldBeNull();
    }

    [Fact]
    public async Task A_data_folder_of_another_node_is_refused_with_the_reason()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        await cluster.StopAsync(2, handOver: false);

        RaftNode wrong = cluster.Start(2, nodeId: 3);
        NodeEnd end = await wrong.Completion.WaitAsync(NodeCluster.Patience, Never);

        end.Reason.ShouldBe(NodeEndReason.DataRefused);
        end.Message.ShouldContain("belongs to");
        end.Message.ShouldContain("node 2, and this is node 3");
    }

    [Fact]
    public async Task A_failed_sync_ends_the_node_which_confirms_nothing_afterwards()
    {
        await using var cluster = new NodeCluster(1);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(CreateOrders, Never);

        // The thread that does not write the log may hit the failure, just after a message is durable.
        cluster.Disk(1).FailNextSync();
        OperationResult result;
        do
        {
            result = await cluster[1].SubmitAsync(Ask.Publish("orders", "lost?"u8.ToArray()), Never);
        }
        while (result.Outcome == RequestOutcome.Replied);

        NodeEnd end = await cluster[1].Completion.WaitAsync(NodeCluster.Patience, Never);

        result.Outcome.ShouldBeOneOf(RequestOutcome.OutcomeUnknown, RequestOutcome.Stopping);
        end.Reason.ShouldBe(NodeEndReason.DiskFailed);
        (await cluster[1].SubmitAsync(CreateOrders, Never)).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public async Task A_read_on_any_node_shows_what_another_node_has_confirmed()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        await cluster[2].SubmitAsync(CreateOrders, Never);
        for (int i = 0; i < 3; i++)
        {
            await cluster[2].SubmitAsync(Ask.Publish("orders", "1234"u8.ToArray()), Never);
        }

        foreach (uint node in cluster.Ids)
        {
            (await ReadAsync(cluster[node], "orders")).Value!.Ready.ShouldBe(3);
        }

        ReadResult<QueueInfo?> nowhere = await ReadAsync(cluster[3], "nowhere");
        nowhere.Outcome.ShouldBe(RequestOutcome.Replied);
        nowhere.Value.ShouldBeNull();
    }

    [Fact]
    public async Task A_queue_can_be_read_right_after_a_restart_of_all_nodes()
    {
        await using var cluster = new NodeCluster(3);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(Ask.Declare("orders"), Never);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(id => cluster[(uint)id].StopAsync(handOver: false)));

        RaftNode[] started = [cluster.Start(1), cluster.Start(2), cluster.Start(3)];

        foreach (RaftNode node in started)
        {
            (await ReadAsync(node, "orders")).Value.ShouldNotBeNull("a read waits until its node is ready");
        }
    }

    [Fact]
    public async Task A_read_ends_without_a_cluster_and_on_a_stopped_node()
    {
        await using var cluster = new NodeCluster(3, options => options with
        {
            Replica = options.Replica with { LeaderWaitMilliseconds = 200 },
        });
        RaftNode alone = cluster.Start(2);
        await Eventually.TrueAsync(() => alone.Status.Phase != NodePhase.Recovering, () => "the node does not start");

        (await ReadAsync(alone, "orders")).Outcome.ShouldBe(RequestOutcome.NoLeader);
        await alone.StopAsync(handOver: false);
        (await ReadAsync(alone, "orders")).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    [Fact]
    public async Task A_cancelled_request_ends_at_once_if_there_is_no_leader()
    {
        await using var cluster = new NodeCluster(3);
        RaftNode alone = cluster.Start(2);
        using var client = new CancellationTokenSource();

        ValueTask<OperationResult> waiting = alone.SubmitAsync(CreateOrders, client.Token);
        client.Cancel();

        (await waiting).Outcome.ShouldBe(RequestOutcome.Cancelled);
        alone.Status.Phase.ShouldNotBe(NodePhase.Member);
    }

    [Fact]
    public async Task A_stopped_node_refuses_a_backup_a_change_and_a_read_of_messages()
    {
        await using var cluster = new NodeCluster(1);
        RaftNode node = cluster[await cluster.StartAllAsync()];

        await node.StopAsync(handOver: false);

        (await Should.ThrowAsync<BackupEndedException>(node.BackupAsync(Never).ToListAsync(Never).AsTask()))
            .Outcome.ShouldBe(RequestOutcome.Stopping);
        (await node.ChangeAsync(new LeadershipTransfer(null), Never)).Outcome.ShouldBe(ChangeOutcome.NotLeader);
        using Reservation memory = new ByteBudget(1_000, TimeProvider.System).Reserve(null, MemoryUse.Outgoing);
        (await node.ReadMessagesAsync(_ => [], memory, ReadConsistency.Local, Never)).Outcome.ShouldBe(RequestOutcome.Stopping);
    }

    private static Task<ReadResult<QueueInfo?>> ReadAsync(RaftNode node, string queue) =>
        node.ReadAsync(queues => queues.FindQueue(QueueName.Of(queue)), Never).AsTask();
}
