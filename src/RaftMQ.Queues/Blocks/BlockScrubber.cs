namespace RaftMQ.Queues.Blocks;

/// <summary>
/// Keeps the routing keys, deaths and notes of removed messages out of snapshots, and so out of backups. A message leaves its
/// block only by a bit. So a snapshot gets a <em>scrubbed</em> copy of the block, with zeros for each byte of an origin that no
/// present message needs.
/// </summary>
/// <remarks>
/// Encoding the present messages again would be simpler, but can make the block a hundred times larger: the removed origin may
/// be the base of all others. A scrubbed block keeps its size, and stands for the same <see cref="Block.EncodedHash"/>. So the
/// state does not change, and each node scrubs by itself.
/// </remarks>
internal static class BlockScrubber
{
    /// <summary>Returns the block itself if it has nothing to hide.</summary>
    /// <exception cref="FormatException">The block does not give back what was packed.</exception>
    public static Block Scrub(ulong start, in Block block, BlockWriter writer)
    {
        BlockHeader header = block.Header;
        if (header.Count == block.Count || header.OriginsAt == header.MessagesAt)
        {
            return block;
        }

        byte[] bytes = WithoutRemovedOrigins(start, block);
        if (bytes.AsSpan().SequenceEqual(block.Encoded))
        {
            return block;
        }

        // The check of the snapshot cannot verify the copy, so both steps are verified here.
        if (!block.IsScrubbed)
        {
            BlockRecords.Verify(start, block, writer);
        }

        // The header's hash covers removed messages, and is useless now. Its place leads to the hash of the original.
        Span<byte> correction = bytes.AsSpan(header.HashAt, sizeof(ulong));
        correction.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(correction, block.EncodedHash - Block.HashOf(bytes));
        Block scrubbed = block with { Encoded = bytes };
        SnapshotDecoder.Require(scrubbed.Items(start).SequenceEqual(block.Items(start)), "scrubbing has changed a message");
        return scrubbed;
    }

    /// <summary>The block for the bytes that <see cref="Scrub"/> has made. Any damage to them changes its hash.</summary>
    /// <exception cref="FormatException">The header is damaged.</exception>
    public static Block Read(byte[] scrubbed, UInt128 present)
    {
        var header = BlockHeader.Read(scrubbed);
        byte[] hashed = [.. scrubbed];
        hashed.AsSpan(header.HashAt, sizeof(ulong)).Clear();
        return new Block(scrubbed, Block.HashOf(hashed) + header.Hash, present);
    }

    private static byte[] WithoutRemovedOrigins(ulong start, in Block block)
    {
        BlockHeader header = block.Header;
        byte[] bytes = [.. block.Encoded];
        bytes.AsSpan(header.OriginsAt..header.MessagesAt).Clear();
        HashSet<int> offsets = [];
        for (var reader = new BlockReader(block.Encoded); reader.MoveNext();)
        {
            if (reader.Message.HasOrigin && block.Has(start, reader.Position) && offsets.Add(reader.OriginOffset))
            {
                foreach (int place in PlacesOfOrigin(block.Encoded, bytes, header.OriginsAt, reader.OriginOffset))
                {
                    bytes[place] = block.Encoded[place];
                }
            }
        }

        return bytes;
    }

    /// <summary>For each byte of an origin, where the block has it. Copies the numbers that lead a reader there.</summary>
    private static int[] PlacesOfOrigin(byte[] encoded, byte[] copy, int originsAt, int offset)
    {
        var reader = new PayloadReader(encoded, originsAt + offset);
        int[] head = [];
        int[] tail = [];
        if (offset > 0)
        {
            int[] known = PlacesOfOrigin(encoded, copy, originsAt, (int)reader.Number(offset - 1));
            head = known[..(int)reader.Number(known.Length)];
            tail = known[^(int)reader.Number(known.Length)..];
        }

        int length = (int)reader.Number(encoded.Length);
        Range numbers = (originsAt + offset)..reader.Offset;
        encoded.AsSpan(numbers).CopyTo(copy.AsSpan(numbers));
        return [.. head, .. Enumerable.Range(reader.Offset, length), .. tail];
    }
}
