using RaftMQ.Connections.Reading;

namespace RaftMQ.Integration.Tests.Connections.Reading;

public sealed class MessageBufferTests
{
    [Theory]
    [InlineData(7)]
    [InlineData(256)]
    [InlineData(5_000)]
    [InlineData(100_000)]
    public void Each_message_of_a_reused_buffer_keeps_its_bytes_and_counts_until_it_is_cleared(int pieceBytes)
    {
        using ByteBudget.Holder memory = new ByteBudget(int.MaxValue, TimeProvider.System).Open(0, new MeteredClient());
        using var buffer = new MessageBuffer(memory);
        foreach (int length in (int[])[1, 300, 0, 200_000, 10, 256, 257, 65_537])
        {
            byte[] message = [.. Enumerable.Range(length, length).Select(at => (byte)(at % 251))];
            foreach (byte[] piece in message.Chunk(pieceBytes))
            {
                buffer.Append(piece);
            }

            memory.BytesOf(MemoryUse.Incoming).ShouldBeInRange(length, Math.Min((3 * length) + 256, length + 65_536));
            buffer.Join().Span.SequenceEqual(message).ShouldBeTrue();
            memory.BytesOf(MemoryUse.Incoming).ShouldBeInRange(length, (2 * length) + 256);
            buffer.Append([42]);
            buffer.Join().Span.SequenceEqual([.. message, (byte)42]).ShouldBeTrue();
            buffer.Clear();
            memory.BytesOf(MemoryUse.Incoming).ShouldBe(0);
        }
    }
}
