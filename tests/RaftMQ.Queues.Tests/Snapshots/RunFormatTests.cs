using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Snapshots;

namespace RaftMQ.Queues.Tests.Snapshots;

public sealed class RunFormatTests
{
    private static readonly NodeRunInfo Run = new(Node: 2, Id: 3, Nonce: 4, LastBatch: 5, HasEnded: true) { LostAfterMs = 6 };

    [Fact]
    public void A_run_without_a_watermark_has_the_bytes_of_the_first_release() =>
        ShouldBeWrittenAs(Run, "0203" + "0400000000000000" + "0500000000000000" + "01" + "06");

    [Fact]
    public void A_watermark_follows_its_run() => ShouldBeWrittenAs(
        Run with { Watermark = new RedeliveryWatermark(Entry: 7, TimeMs: 8) },
        "0203" + "0400000000000000" + "0500000000000000" + "03" + "06" + "0700000000000000" + "08");

    private static void ShouldBeWrittenAs(NodeRunInfo run, string hex)
    {
        var writer = new PayloadWriter();
        RunFormat.Write(writer, run);
        Convert.ToHexString(writer.Written.Span).ShouldBe(hex);

        var reader = new PayloadReader(Convert.FromHexString(hex));
        RunFormat.Read(ref reader).ShouldBe(run);
    }
}
