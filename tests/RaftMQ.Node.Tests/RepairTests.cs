using RaftMQ.Consensus;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Node.Tests;

/// <summary>How a node handles a damaged data folder.</summary>
public sealed class RepairTests
{
    private const string Segment = "0000000001.wal";

    /// <summary>The offset of the first record in a segment.</summary>
    private const int FirstRecord = 4096;

    private static CancellationToken Never => CancellationToken.None;

    [Fact]
    public async Task A_damaged_node_starts_again_in_the_same_process_and_accepts_requests()
    {
        await using var cluster = new NodeCluster(3);
        (uint id, ServerIdentity before) = await DamageAsync(cluster);

        RaftNode node = cluster.Start(id);
        OperationResult received = await node.SubmitAsync(Ask.Receive("orders"), Never);

        received.Messages.Count.ShouldBe(1);
        await NodeCluster.EventuallyAsync(() => node.Status.Phase == NodePhase.Member);
        node.Status.Identity.Cluster.ShouldBe(before.Cluster);
        node.Status.Identity.Server.Incarnation.ShouldNotBe(before.Server.Incarnation);
        node.Completion.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task A_damaged_node_without_automatic_repair_ends_and_says_what_to_do()
    {
        await using var cluster = new NodeCluster(3);
        (uint id, _) = await DamageAsync(cluster);
        IReadOnlyList<string> files = cluster.Disk(id).List();

        NodeEnd end = await cluster.Start(id, automaticRepair: false).Completion.WaitAsync(NodeCluster.Patience, Never);

        end.Reason.ShouldBe(NodeEndReason.DataRefused);
        end.Message.ShouldContain(Segment + " at offset");
        end.Message.ShouldContain("repair.automatic is off");
        end.Message.ShouldContain("empty this folder");
        cluster.Disk(id).List().Where(name => !IsSpare(name)).ShouldBe(files.Where(name => !IsSpare(name)));
    }

    [Fact]
    public async Task A_damaged_standby_of_a_single_voter_repairs_itself()
    {
        await using var cluster = new NodeCluster(2, options => options with { ScrubPauseMs = 0 });
        uint leader = await cluster.StartAllAsync();
        uint id = cluster.Ids.First(each => each != leader);
        Member standby = new(new NodeId(id), 0, $"peer{id}:1", $"client{id}:1", IsStandby: true);
        await cluster[leader].SubmitAsync(Ask.Declare("orders"), Never);
        for (int i = 0; i < 40; i++)
        {
            await cluster[leader].SubmitAsync(Ask.Publish("orders", new byte[60_000]), Never);
        }

        await cluster[leader].ChangeAsync(new MemberRemoval(standby.Node), Never);
        await NodeCluster.EventuallyAsync(() => cluster[leader].Status.Membership!.Members.Count == 1);
        await cluster[leader].ChangeAsync(new MemberAddition(standby), Never);
        await NodeCluster.EventuallyAsync(() => cluster[id].Status.Phase == NodePhase.Standby);
        ServerId before = cluster[id].Status.Identity.Server;

        cluster.Disk(id).FlipBit(Segment, FirstRecord + 8);

        await NodeCluster.EventuallyAsync(() => cluster[id].Status is { Phase: NodePhase.Standby, MessageCount: 40 } repaired
            && repaired.Identity.Server != before);
    }

    [Fact]
    public async Task A_node_stops_while_it_starts_again()
    {
        await using var cluster = new NodeCluster(3);
        (uint id, _) = await DamageAsync(cluster);

        RaftNode node = cluster.Start(id);
        await node.StopAsync(handOver: false).WaitAsync(NodeCluster.Patience, Never);

        (await node.Completion).Reason.ShouldBe(NodeEndReason.Stopped);
    }

    [Fact]
    public async Task A_backup_ends_with_an_error_if_the_node_sets_its_data_folder_aside()
    {
        await using var cluster = new NodeCluster(3, options => options with { ScrubPauseMs = 0 });
        uint leader = await cluster.StartAllAsync();
        uint id = cluster.Ids.First(each => each != leader);
        RaftNode node = cluster[id];
        await node.SubmitAsync(Ask.Declare("orders"), Never);
        for (int i = 0; i < 40; i++)
        {
            (await node.SubmitAsync(Ask.Publish("orders", new byte[60_000]), Never)).Outcome.ShouldBe(
                RequestOutcome.Replied);
        }

        await using IAsyncEnumerator<ReadOnlyMemory<byte>> backup = node.BackupAsync(Never).GetAsyncEnumerator(Never);
        (await backup.MoveNextAsync()).ShouldBeTrue("the head of the file");
        (await backup.MoveNextAsync()).ShouldBeTrue("the first piece");

        // The next piece is requested between two replicas: the old one has ended, and the node begins to set the folder aside.
        var requested = new TaskCompletionSource<Task<bool>>(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Disk(id).BeforeOpen = name =>
        {
            if (name == DataFolder.UnfinishedMark)
            {
                requested.SetResult(backup.MoveNextAsync().AsTask());
            }
        };
        cluster.Disk(id).FlipBit(Segment, FirstRecord + 8);
        Task<bool> next = await requested.Task.WaitAsync(NodeCluster.Patience, Never);

        (await Should.ThrowAsync<BackupEndedException>(next.WaitAsync(NodeCluster.Patience, Never))).Outcome.ShouldBe(
            RequestOutcome.OutcomeUnknown);
    }

    private static bool IsSpare(string name) => name.EndsWith(".spare", StringComparison.Ordinal);

    private static async Task<(uint Id, ServerIdentity Identity)> DamageAsync(NodeCluster cluster)
    {
        uint leader = await cluster.StartAllAsync();
        await cluster[leader].SubmitAsync(Ask.Declare("orders"), Never);
        for (int i = 0; i < 10; i++)
        {
            await cluster[leader].SubmitAsync(Ask.Publish("orders", BitConverter.GetBytes(i)), Never);
        }

        uint id = cluster.Ids.First(each => each != leader);
        await NodeCluster.EventuallyAsync(() => cluster[id].Status.MessageCount == 10);
        ServerIdentity identity = cluster[id].Status.Identity;
        await cluster.StopAsync(id, handOver: false);

        // Damages the first record. Damage in the last record could look like a torn write.
        cluster.Disk(id).FlipBit(Segment, FirstRecord + 8);
        return (id, identity);
    }
}
