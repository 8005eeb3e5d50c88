using RaftMQ.Consensus;
using RaftMQ.Replica.Members;

namespace RaftMQ.Replica.Tests.Members;

public sealed class EntryTimesTests
{
    [Theory]
    [InlineData(7)]
    [InlineData(100)]
    [InlineData(86_400_000)]
    public void An_age_is_never_too_low_and_hardly_too_high(long stepMs)
    {
        const ulong Entries = 200_000;
        var times = new EntryTimes();
        for (ulong index = 1; index <= Entries; index++)
        {
            times.Add(new LogIndex(index), new LogTime((long)index * stepMs));
        }

        for (ulong stored = 0; stored < Entries; stored += 97)
        {
            long ageMs = (long)(Entries - stored - 1) * stepMs;
            long reportedMs = ((long)Entries * stepMs) - times.FirstAfter(new LogIndex(stored))!.Value;
            reportedMs.ShouldBeInRange(ageMs, ageMs + (ageMs / 25) + EntryTimes.SpanMs);
        }

        times.FirstAfter(new LogIndex(Entries)).ShouldBeNull();
    }
}
