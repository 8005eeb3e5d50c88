using static RaftMQ.Queues.Snapshots.SnapshotDecoder;

namespace RaftMQ.Queues.Blocks;

/// <summary>
/// The blocks of a queue in a snapshot. The size of a range, the time of a retry and the number of blocks come first. Each block
/// has its start, its bits and its length, and then its bytes.
/// </summary>
internal static class BlockRecords
{
    /// <summary>A block with large origins is split into records of this size, so that chunks stay small.</summary>
    public const int PieceBytes = 16 * 1024;

    /// <summary>Far more than 128 origins with all their notes and deaths.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    /// <summary>A bit in the length of a block, from cluster version 5 on.</summary>
    private const int IsScrubbed = 2 * MaxBytes;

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
        writer.Number(block.Encoded.Length + (block.IsScrubbed ? IsScrubbed : 0));
    }

    public static (ulong Start, UInt128 Present, int Bytes, bool IsScrubbed) Read(ref PayloadReader reader)
    {
        ulong start = reader.UInt64();
        UInt128 present = reader.UInt64() | ((UInt128)reader.UInt64() << 64);
        (long flag, long bytes) = Math.DivRem(reader.Number(IsScrubbed + MaxBytes), IsScrubbed);
        reader.Require(bytes <= MaxBytes);
        return (start, present, (int)bytes, flag != 0);
    }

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
    public static void Verify(ulong start, in Block block, BlockWriter writer)
    {
        BlockItem[] items = [.. (block with { Present = UInt128.MaxValue }).Items(start)];
        Require(items.Length > 0, "a block has no message");
        Block again = writer.Write(start, items, block.Header.Entry);
        Require(
            again.Encoded.AsSpan().SequenceEqual(block.Encoded) && (block.Present & ~again.Present) == 0,
            "a block does not have the messages that were packed");
    }

    /// <summary>Verifies a block of a snapshot. Of a scrubbed one, only the present messages can be decoded.</summary>
    /// <exception cref="FormatException">The block is invalid.</exception>
    public static void Verify(ulong start, in Block block, bool isScrubbed, EngineState state)
    {
        if (isScrubbed)
        {
            Require(block.Items(start).Count() == block.Count, "a scrubbed block lacks a message");
        }
        else
        {
            Verify(start, block, state.Memory.BlockWriter);
        }

        Require(
            block.Messages(start).All(message => message.Entry > 0 && message.Entry <= state.LastIndex),
            "a packed message is in no applied entry");
    }
}
