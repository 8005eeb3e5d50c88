using RaftMQ.Node.Limits;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Node.Tests;

/// <summary>The limits of a node.</summary>
public sealed class BudgetTests
{
    private const long DiskBudget = 8 * 1024 * 1024;

    private static CancellationToken Never => CancellationToken.None;

    [Fact]
    public async Task A_data_folder_never_exceeds_its_limit_and_consuming_allows_publishes_again()
    {
        await using var cluster = new NodeCluster(
            1, options => options with
            {
                DiskBudgetBytes = DiskBudget,
                Replica = options.Replica with { SnapshotLogBytes = 1024 * 1024 },
            });
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(Ask.Declare("orders"), Never);
        QueueRequest publish = Ask.Publish("orders", new byte[50_000]);
        int received = 0;
        OperationResult result;
        while ((result = await cluster[1].SubmitAsync(publish, Never)).Outcome == RequestOutcome.Replied)
        {
            (++received).ShouldBeLessThan(400);
            cluster[1].Status.Gauges.FolderBytes.ShouldBeLessThanOrEqualTo(DiskBudget);
        }

        (result.Outcome, result.Limit).ShouldBe((RequestOutcome.DiskFull, new LimitReached(NodeLimit.DiskBudget, DiskBudget)));
        received.ShouldBeInRange(20, 160);
        int small = 0;
        QueueRequest smallPublish = Ask.Publish("orders", new byte[500]);
        while ((await cluster[1].SubmitAsync(smallPublish, Never)).Outcome == RequestOutcome.Replied)
        {
            (++small).ShouldBeLessThan(400);
        }

        await NodeCluster.EventuallyAsync(() => !cluster[1].Status.AcceptsPublishes);
        cluster[1].Status.Gauges.FolderBytes.ShouldBeInRange(DiskBudget / 2, DiskBudget);

        for (int i = 0; i < received; i++)
        {
            (await cluster[1].ConsumeAsync("orders")).Length.ShouldBe(50_000);
        }

        for (int i = 0; i < small; i++)
        {
            (await cluster[1].ConsumeAsync("orders")).Length.ShouldBe(500);
        }

        await NodeCluster.EventuallyAsync(() => cluster[1].Status.AcceptsPublishes);
        (await cluster[1].SubmitAsync(smallPublish, Never)).Outcome.ShouldBe(RequestOutcome.Replied);

        // Only the node may use the disk while it runs.
        await cluster.StopAsync(1, handOver: false);
        cluster.Disk(1).UsedBytes.ShouldBeLessThanOrEqualTo(DiskBudget);
    }

    [Fact]
    public async Task The_status_shows_how_much_of_each_limit_is_in_use()
    {
        await using var cluster = new NodeCluster(1);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(Ask.Declare("orders", "key one"), Never);
        await cluster[1].SubmitAsync(Ask.Publish("orders", new byte[1_000]), Never);
        await cluster[1].SubmitAsync(Ask.Publish("orders", new byte[500]), Never);
        OperationResult received = await cluster[1].SubmitAsync(Ask.Receive("orders", "key two"), Never);
        await NodeCluster.EventuallyAsync(() => cluster[1].Status.CommitIndex.Value >= received.Index);
        await NodeCluster.EventuallyAsync(() => cluster[1].Status.Gauges.FolderBytes == cluster.Disk(1).UsedBytes);

        NodeGauges gauges = cluster[1].Status.Gauges;

        (gauges.Queues, gauges.RequestKeys).ShouldBe((1, 2));
        gauges.Bytes.ShouldBeInRange(1_500, 1_600);
        (gauges.UncommittedEntries, gauges.UncommittedBytes).ShouldBe((0, 0));
        gauges.MemoryBytes.ShouldBeInRange(5_000, 20_000);
        gauges.FreeBytes.ShouldBeGreaterThan(1_000_000);
        cluster[1].RequestsInFlight.ShouldBe((0, 0));
    }

    [Fact]
    public async Task A_refused_request_names_the_limit_that_was_reached()
    {
        await using var cluster = new NodeCluster(1, options => options with
        {
            MaxRequests = 2,
            MaxRequestBytes = 1_000,
            Replica = options.Replica with { LeaderWaitMilliseconds = 600_000, RequestTimeoutMilliseconds = 600_000 },
        });
        await cluster.StartAllAsync();

        // A large request is accepted if no other request is pending.
        QueueRequest large = Ask.Publish("orders", new byte[1_000]);
        (await cluster[1].SubmitAsync(large, Never)).Outcome.ShouldBe(RequestOutcome.Replied);

        // One node of three finds no leader, so requests keep waiting.
        await using var lonely = new NodeCluster(3, options => options with
        {
            MaxRequests = 2,
            MaxRequestBytes = 1_000,
            Replica = options.Replica with { LeaderWaitMilliseconds = 600_000, RequestTimeoutMilliseconds = 600_000 },
        });
        RaftNode node = lonely.Start(1);
        using var gone = new CancellationTokenSource();
        Task<OperationResult> first = node.SubmitAsync(Ask.Receive("orders"), gone.Token).AsTask();
        (await node.SubmitAsync(large, Never)).Limit.ShouldBe(new LimitReached(NodeLimit.RequestBytes, 1_000));
        Task<ReadResult<int>> second = node.ReadAsync(queues => queues.QueueCount, gone.Token).AsTask();
        node.RequestsInFlight.ShouldBe((2, Ask.Receive("orders").Encoded.Length));

        (await node.SubmitAsync(Ask.Receive("orders"), Never)).Limit.ShouldBe(new LimitReached(NodeLimit.Requests, 2));
        (await node.ReadAsync(queues => queues.QueueCount, Never)).Limit.ShouldBe(new LimitReached(NodeLimit.Requests, 2));
        await gone.CancelAsync();
        (await first).Outcome.ShouldBe(RequestOutcome.Cancelled);
        (await second).Outcome.ShouldBe(RequestOutcome.Cancelled);
    }

    [Fact]
    public async Task A_request_above_the_limit_leaves_space_for_another_virtual_host()
    {
        // One node of three finds no leader, so requests keep waiting.
        await using var lonely = new NodeCluster(3, options => options with
        {
            MaxRequestBytes = 1_000,
            Replica = options.Replica with { LeaderWaitMilliseconds = 600_000, RequestTimeoutMilliseconds = 600_000 },
        });
        RaftNode node = lonely.Start(1);
        using var gone = new CancellationTokenSource();
        Task<OperationResult> large = node.SubmitAsync(Ask.Publish("orders", new byte[2_000]), gone.Token).AsTask();

        Task<OperationResult> other = node.SubmitAsync(Ask.Receive("orders") with { Client = new(1, null) }, gone.Token).AsTask();

        await gone.CancelAsync();
        ((await large).Outcome, (await other).Outcome).ShouldBe((RequestOutcome.Cancelled, RequestOutcome.Cancelled));
    }

    [Fact]
    public async Task A_large_message_is_taken_only_if_it_fits_into_memory()
    {
        await using var cluster = new NodeCluster(1);
        await cluster.StartAllAsync();
        await cluster[1].SubmitAsync(Ask.Declare("large"), Never);
        await cluster[1].SubmitAsync(Ask.Declare("small"), Never);
        for (int i = 0; i < 3; i++)
        {
            await cluster[1].SubmitAsync(Ask.Publish("large", new byte[50_000]), Never);
            await cluster[1].SubmitAsync(Ask.Publish("small", new byte[500]), Never);
        }

        // The first message fits into the share, and the second one is borrowed.
        var budget = new ByteBudget(150_000, TimeProvider.System);
        Reservation[] memory =
            [.. Enumerable.Range(0, 4).Select(_ => budget.Open(1_000, new MeteredClient()).Reserve(MemoryUse.Outgoing))];
        ValueTask<OperationResult> ReceiveAsync(string queue, int client) =>
            cluster[1].SubmitAsync(Ask.Receive(queue) with { BodyReservation = memory[client].ForPayloads }, Never);
        await ReceiveAsync("large", 0);
        await ReceiveAsync("large", 1);
        OperationResult refused = await ReceiveAsync("large", 2);

        (refused.Outcome, refused.Limit)
            .ShouldBe((RequestOutcome.Overloaded, new LimitReached(NodeLimit.ReceivedBytes, 150_000)));
        (await ReceiveAsync("small", 3)).Messages.ShouldHaveSingleItem();
        memory[1].Dispose();
        (await ReceiveAsync("large", 2)).Messages.ShouldHaveSingleItem();
    }
}
