using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Consensus;
using RaftMQ.Simulation.Disk;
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
        var disk = new CrowdedDisk { IsCrowded = atTheStart };
        await using RaftNode node = Start(disk);
        if (!atTheStart)
        {
            await node.SubmitAsync(Ask.Declare("orders"), TestContext.Current.CancellationToken);
            disk.IsCrowded = true;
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

    /// <summary>A disk on which no more files can be opened from some moment on.</summary>
    private sealed class CrowdedDisk : IFileSystem
    {
        private readonly SimulatedDisk _disk = new(1);
        private volatile bool _isCrowded;

        public bool IsCrowded
        {
            get => _isCrowded;
            set => _isCrowded = value;
        }

        public string Description => "a crowded disk";

        public long FreeBytes => _disk.FreeBytes;

        public IReadOnlyList<string> List() => _disk.List();

        public IFile Open(string name) => IsCrowded ? throw new TooManyOpenFilesException(Description) : _disk.Open(name);

        public IFile Create(string name) => IsCrowded ? throw new TooManyOpenFilesException(Description) : _disk.Create(name);

        public void Rename(string from, string to) => _disk.Rename(from, to);

        public void Delete(string name) => _disk.Delete(name);

        public void SyncFolder() => _disk.SyncFolder();

        public IDisposable? TryLock() => ((IFileSystem)_disk).TryLock();
    }
}
