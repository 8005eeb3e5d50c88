using static RaftMQ.Queues.Snapshots.SnapshotDecoder;

namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// The blocks of a queue in a snapshot. The size of a range, the time of a retry and the number of blocks come first. Each block
/// has its start, its bits and its length, and then its bytes as they are.
/// </summary>
internal static class BlockRecords
{
    /// <summary>A block with large origins is split into records of this size, so that chunks stay small.</summary>
    public const int PieceBytes = 16 * 1024;

    /// <summary>Far more than 128 origins with all their notes and deaths.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    public static void WriteHead(PayloadWriter writer, CapturedBlocks blocks)
    {
        writer.Number(blocks.Positions);
        writer.Number(blocks.RetryAtMs);
        writer.Number(blocks.Blocks.Count);
    }

    public static (int Positions, long RetryAtMs, long Count) ReadHead(ref PayloadReader reader)
    {
        var head = ((int)reader.Number(Block.MaxPositions), reader.Number(long.MaxValue), reader.Number(long.MaxValue));
        reader.Require(head is ( > 0, _, > 0));
        return head;
    }

    public static void Write(PayloadWriter writer, ulong start, in Block block)
    {
        writer.UInt64(start);
        writer.UInt64((ulong)block.Present);
        writer.UInt64((ulong)(block.Present >> 64));
        writer.Number(block.Encoded.Length);
    }

    public static (ulong Start, UInt128 Present, int Bytes) Read(ref PayloadReader reader) =>
        (reader.UInt64(), reader.UInt64() | ((UInt128)reader.UInt64() << 64), (int)reader.Number(MaxBytes));

    /// <summary>
    /// Decodes the first message that has not left. A restore reads the head of each queue before it knows the hash of the state,
    /// so a check must read it, too.
    /// </summary>
    /// <exception cref="FormatException">The block is invalid.</exception>
    public static void VerifyHead(ulong start, in Block block)
    {
        var reader = new BlockReader(block.Encoded);
        Require(reader.TryMoveTo(start + (ulong)UInt128.TrailingZeroCount(block.Present)), "a block lacks its first message");
        reader.ReadOrigin();
    }

    /// <summary>
    /// Decodes all messages and origins, and encodes them again. The header has the hash of the messages from before the first
    /// encoding. So equal bytes prove that the block gives back what was packed.
    /// </summary>
    /// <exception cref="FormatException">The block is invalid.</exception>
    public static void Verify(ulong start, in Block block, EngineState state)
    {
        List<BlockItem> items = [];
        (block with { Present = UInt128.MaxValue }).Unpack(start, items);
        Require(
            items.Count > 0 && items.TrueForAll(item => item.Message.Entry > 0 && item.Message.Entry <= state.LastIndex),
            "a packed message is in no applied entry");
        Block again = state.Memory.BlockWriter.Write(start, CollectionsMarshal.AsSpan(items), block.Header.Entry);
        Require(
            again.Encoded.AsSpan().SequenceEqual(block.Encoded) && (block.Present & ~again.Present) == 0,
            "a block does not have the messages that were packed");
    }
}
