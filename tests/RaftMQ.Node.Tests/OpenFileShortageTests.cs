using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Consensus;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;

namespace RaftMQ.Node.Tests;

/// <summary>A process has reached its limit on open files. That is neither a disk failure nor damage.</summary>
public sealed class OpenFileShortageTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_may_open_no_more_files_names_the_limit_and_changes_no_data(bool atTheStart)
    {
        Action<string> refuse = _ => throw new TooManyOpenFilesException("a crowded disk");
        var disk = new LockedDisk(seed: 1) { BeforeOpen = atTheStart ? refuse : null };
        await using RaftNode node = Start(disk);
        if (!atTheStart)
        {
            await node.SubmitAsync(Ask.Declare("orders"), TestContext.Current.CancellationToken);
            disk.BeforeOpen = refuse;
        }

        while (!node.Completion.IsCompleted)
        {
            await node.SubmitAsync(Ask.Publish("orders", new byte[50_000]), TestContext.Current.CancellationToken);
        }

        NodeEnd end = await node.Completion;
        end.Reason.ShouldBe(NodeEndReason.DiskFailed);
        end.Message.ShouldContain("has too many open files; raise the limit");
        disk.List().ShouldNotContain(name => name.StartsWith("aside."));
    }

    private static RaftNode Start(IFileSystem disk)
    {
        var options = new NodeOptions
        {
            Node = new NodeId(1),
            Members = [new Member(new NodeId(1), 0, "peer1:1", "client1:1")],
            Wal = new Storage.Wal.WalOptions { SegmentBytes = 1024 * 1024, MaxPayloadBytes = 64 * 1024 },
        };
        var network = new LoopNetwork(new ConcurrentDictionary<NodeId, LoopNetwork>());
        var node = new RaftNode(options, network, NullLogger.Instance, _ => { });
        node.Start(disk);
        return node;
    }
}
