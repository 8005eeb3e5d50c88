using System.Buffers;
using System.IO.Pipelines;
using RaftMQ.Node.Limits;

namespace RaftMQ.Node.Tests.Limits;

public sealed class FairReaderTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_flood_gives_its_thread_away(bool hasTenant)
    {
        FairReader reader = Endless();
        if (hasTenant)
        {
            new TimeSlices(() => false).Enter();
        }

        bool hasWaited = false;
        for (int i = 0; i < 10_000_000 && !hasWaited; i++)
        {
            hasWaited = await ReadAsync(reader);
        }

        hasWaited.ShouldBeTrue();
    }

    [Fact]
    public async Task An_honest_handshake_and_each_later_request_never_wait()
    {
        FairReader reader = Endless();

        for (int request = 0; request < 100; request++)
        {
            for (int i = 0; i < FairReader.FreeBytes; i++)
            {
                (await ReadAsync(reader)).ShouldBeFalse();
            }

            reader.OnRequest();
        }
    }

    private static FairReader Endless() => new(PipeReader.Create(new ReadOnlySequence<byte>(new byte[10_000_000])));

    /// <summary>Consumes one byte. Returns whether the read had to wait.</summary>
    private static async Task<bool> ReadAsync(FairReader reader)
    {
        ValueTask<ReadResult> reading = reader.ReadAsync();
        bool waits = !reading.IsCompleted;
        reader.AdvanceTo((await reading).Buffer.GetPosition(1));
        return waits;
    }
}
