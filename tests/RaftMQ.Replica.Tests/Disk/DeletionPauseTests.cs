using RaftMQ.Replica.Disk;

namespace RaftMQ.Replica.Tests.Disk;

public sealed class DeletionPauseTests
{
    private const long MiB = 1024 * 1024;

    private readonly DeletionPause _pause = new();

    [Fact]
    public void Small_files_are_deleted_without_a_pause() => _pause.Update(3 * MiB, isTick: false).ShouldBeFalse();

    [Fact]
    public void After_a_large_file_compaction_waits_for_the_second_tick()
    {
        bool[] isTick = [true, false, true, false, true, false];

        isTick.Select(tick => _pause.Update(16 * MiB, tick)).ShouldBe([true, true, true, true, false, false]);
    }
}
