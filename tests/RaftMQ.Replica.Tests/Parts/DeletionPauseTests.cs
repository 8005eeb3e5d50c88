using RaftMQ.Replica.Disk;

namespace RaftMQ.Replica.Tests.Parts;

public sealed class DeletionPauseTests
{
    private const long MiB = 1024 * 1024;

    private readonly DeletionPause _pause = new();

    [Fact]
    public void Small_files_are_deleted_without_a_pause() => _pause.Update(3 * MiB, isMoment: false).ShouldBeFalse();

    [Fact]
    public void After_a_large_file_compaction_waits_for_the_second_moment()
    {
        bool[] isMoment = [true, false, true, false, true, false];

        isMoment.Select(moment => _pause.Update(16 * MiB, moment)).ShouldBe([true, true, true, true, false, false]);
    }
}
