using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.VirtualHosts;

public sealed class ImportHistoryTests
{
    private readonly TestEngine _engine = new();

    [Fact]
    public void Each_node_keeps_its_last_record_and_the_oldest_nodes_are_dropped()
    {
        foreach (uint node in Enumerable.Range(1, 17).Append(5).Select(id => (uint)id))
        {
            _engine.Do(new RecordImport(node, new byte[8]));
        }

        _engine.Engine.ImportHistory.Records.Select(record => (int)record.Node)
            .ShouldBe([2, 3, 4, .. Enumerable.Range(6, 12), 5]);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1_024, false)]
    [InlineData(5_000, true)]
    public void A_snapshot_has_the_records(int bytes, bool hasUser)
    {
        byte[] fingerprints = [.. Enumerable.Range(0, bytes).Select(i => (byte)(i % 251))];
        _engine.Do<IOperation>(hasUser ? new SetUser("ada") : new RecordImport(1, default));
        _engine.Do(new RecordImport(2, fingerprints));
        EngineSnapshot snapshot = _engine.Engine.Capture();
        ReadOnlyMemory<byte>[] chunks = [.. snapshot.Encode(16).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray())];

        QueueEngine restored = QueueEngine.Restore(chunks, snapshot.StateHash, snapshot.Features);

        restored.ImportHistory.Records[^1].Fingerprints.ToArray().ShouldBe(fingerprints);
        restored.Accounts.Version.ShouldBe(hasUser ? 1 : 0);
        chunks.Sum(chunk => (long)chunk.Length).ShouldBeLessThanOrEqualTo(_engine.Engine.MaxSnapshotBytes);
    }
}
