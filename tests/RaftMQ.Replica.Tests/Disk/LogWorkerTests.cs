using RaftMQ.Consensus;
using RaftMQ.Replica.Disk;
using RaftMQ.Simulation.Disk;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Replica.Tests.Disk;

/// <summary>What the log worker reports to the other disk worker and to the replica.</summary>
public sealed class LogWorkerTests
{
    private readonly SimulatedDisk _files = new(1);
    private readonly ReplicaFolder _folder;
    private readonly LogWorker _worker;
    private readonly List<DiskResult> _results = [];

    public LogWorkerTests()
    {
        ulong id = 0;
        _folder = ReplicaFolder.Open(_files, new NodeId(1), TestNode.WalOptions, () => ++id, null);
        _worker = new LogWorker(_files, _folder);
    }

    [Fact]
    public void A_write_waits_until_a_spare_segment_is_left_for_the_next_start()
    {
        _worker.Do([WriteOf(1, bytes: 100)], _results);
        _results.Select(result => result.Message).ShouldBe([new SparesRequired(1)]);
        _worker.Do([], _results);
        _results.Count.ShouldBe(1, "it asks once");

        _worker.Do(Spares(1), _results);

        _results[^1].Input.ShouldBeOfType<PersistedInput>().WriteId.ShouldBe(1UL);
    }

    [Fact]
    public void A_waiting_write_asks_again_if_the_end_of_a_segment_takes_one_of_its_spares()
    {
        const int Needed = 4;
        LogEntry[] entries =
        [
            .. Enumerable.Range(1, 10)
                .Select(index => new LogEntry(new((ulong)index), new Term(1), EntryKind.Command, default, new byte[15_000])),
        ];
        _worker.Do([.. Spares(Needed - 1), new LogWrite(1, new WalWrite(new(new Term(1), null), null, entries), null)], _results);
        _results.Select(result => result.Message).ShouldBe([new SparesRequired(Needed)]);
        _results.Clear();

        _worker.Do([new SegmentEndRequired(1), .. Spares(Needed)], _results);

        _results.Count.ShouldBe(2);
        _folder.Log.Apply(_results[0].Message.ShouldBeOfType<LogWritten>().Update);
        _results[1].Message.ShouldBe(new SparesRequired(Needed));
        _worker.Do(Spares(Needed), _results);
        _results[^1].Input.ShouldBeOfType<PersistedInput>().WriteId.ShouldBe(1UL);
    }

    [Fact]
    public void Entries_can_be_read_before_the_replica_hears_that_they_are_durable()
    {
        _worker.Do([.. Spares(1), WriteOf(1, bytes: 100)], _results);

        DiskResult[] results = [.. _results];
        results.Length.ShouldBe(2);
        _folder.Log.Apply(results[0].Message.ShouldBeOfType<LogWritten>().Update);
        results[1].Input.ShouldBeOfType<PersistedInput>();
        _folder.Log.LastIndex.ShouldBe(new LogIndex(1));
    }

    [Fact]
    public void The_end_of_the_log_is_marked_once_after_a_tick_without_writes()
    {
        _worker.Do([.. Spares(1), WriteOf(1, bytes: 100)], _results);
        int syncs = _files.Operations;
        _worker.WorkInBackground(isTick: true, _results);
        _files.Operations.ShouldBe(syncs, "there was a write in this tick");

        _worker.WorkInBackground(isTick: true, _results);
        int marked = _files.Operations;
        _worker.WorkInBackground(isTick: true, _results);

        marked.ShouldBeGreaterThan(syncs);
        _files.Operations.ShouldBe(marked);
    }

    private static LogWrite WriteOf(ulong index, int bytes)
    {
        var entry = new LogEntry(new LogIndex(index), new Term(1), EntryKind.Command, default, new byte[bytes]);
        return new LogWrite(index, new WalWrite(new HardState(new Term(1), null), null, [entry]), null);
    }

    private List<DiskWork> Spares(int count)
    {
        _folder.Log.RequireSpares(count);
        return [.. _folder.Log.TakeSpares().Select(spare => new SpareAdded(spare))];
    }
}
