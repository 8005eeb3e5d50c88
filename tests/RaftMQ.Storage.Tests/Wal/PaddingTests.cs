using RaftMQ.Simulation.Disk;

namespace RaftMQ.Storage.Tests.Wal;

/// <summary>Each write unit begins on a new page. The bytes that are left empty are counted.</summary>
public sealed class PaddingTests
{
    private const int PageBytes = 4096;

    [Fact]
    public void A_small_write_is_written_as_a_whole_page()
    {
        var log = new TestLog(new SimulatedDisk(1));
        int before = log.Disk.PartialPageWrites;

        log.WriteAndSync(entries: TestLog.Entry(1, 1));

        log.Disk.PartialPageWrites.ShouldBe(before);
    }

    [Fact]
    public void The_page_of_a_sync_mark_counts_as_empty()
    {
        var log = new TestLog(new SimulatedDisk(1));
        log.WriteAndSync(entries: TestLog.Entry(1, 1));
        long before = log.Log.Writer.PaddingBytes;

        log.Log.WorkInBackground(idle: true);

        (log.Log.Writer.PaddingBytes - before).ShouldBeInRange(PageBytes - 100, PageBytes);
    }
}
