using System.Buffers;
using System.IO.Pipelines;

namespace RaftMQ.Integration.Tests.Connections.Reading;

public sealed class MeteredReaderTests : ConnectionTest
{
    private const int FrameBytes = 10;

    [Fact]
    public async Task An_incomplete_frame_counts_as_memory_and_as_progress_until_it_is_handled()
    {
        int sentBytes = 0;
        foreach (int bytes in (int[])[3, 4, 3, 25, 5])
        {
            sentBytes += bytes;
            await Incoming.Writer.WriteAsync(new byte[bytes]);
            ReadResult read = await Connection.Input.ReadAsync();
            Connection.HasPendingInput().ShouldBeTrue();

            (await Connection.Input.HandleAsync<int>(read, TryTake, _ => new(true))).ShouldBeTrue();

            Connection.HasPendingInput().ShouldBeFalse();
            Connection.TransferredBytes.ShouldBe(sentBytes);
            BytesOf(MemoryUse.Incoming).ShouldBe(2 * (sentBytes % FrameBytes));
        }
    }

    [Fact]
    public async Task The_frames_behind_a_stop_are_read_again_without_new_bytes()
    {
        await Incoming.Writer.WriteAsync(new byte[3 * FrameBytes]);
        ReadResult read = await Connection.Input.ReadAsync();

        (await Connection.Input.HandleAsync<int>(read, TryTake, _ => new(false))).ShouldBeFalse();

        Incoming.Reader.TryRead(out read).ShouldBeTrue();
        read.Buffer.Length.ShouldBe(2 * FrameBytes);
    }

    [Theory]
    [InlineData("ST", true)]
    [InlineData("SX", false)]
    public async Task A_closing_connection_finds_a_last_frame_that_arrives_in_two_reads(string rest, bool isFound)
    {
        await Incoming.Writer.WriteAsync("some bytes LA"u8.ToArray());
        Task<bool> found = Connection.Input.DiscardAsync("LAST"u8.ToArray(), Timeout.InfiniteTimeSpan);

        await Incoming.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(rest));
        await Incoming.Writer.CompleteAsync();

        (await found.WaitAsync(TestCluster.Patience)).ShouldBe(isFound);
    }

    private bool TryTake(ref ReadOnlySequence<byte> rest, out int bytes)
    {
        bytes = rest.Length < FrameBytes ? 0 : FrameBytes;
        rest = rest.Slice(bytes);
        Connection.Input.OnFrame(bytes);
        return bytes > 0;
    }
}
