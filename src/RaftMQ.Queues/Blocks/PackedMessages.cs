namespace RaftMQ.Queues.Blocks;

/// <summary>
/// The blocks of a queue's ready messages, or of its parked messages. A block is found by the first position of its range. Reads
/// change no replicated state.
/// </summary>
/// <param name="holder">0 or <see cref="Holder.Parked"/>.</param>
/// <param name="positions">The size of a range.</param>
internal sealed class PackedMessages(EngineMemory memory, uint queue, ulong holder, int positions)
{
    // The pages contain references, which cannot be hashed as bytes. So this class keeps the hash itself.
    private readonly SortedPages<ulong, Block> _blocks = new(memory.Blocks, seed: 0);
    private ulong _hashOfBlocks;

    /// <summary>Stays at the message that was read last. That is mostly the head, so a delivery decodes one message.</summary>
    private BlockReader _reader;

    public int Positions => positions;

    public long Count { get; private set; }

    public long Bytes { get; private set; }

    public long BodyBytes { get; private set; }

    public long MemoryBytes { get; private set; } = Footprint.Blocks;

    public long SnapshotBytes { get; private set; } = SnapshotSize.Blocks;

    /// <summary>The log time at which a head that has found no memory is tried again; 0 if no head waits.</summary>
    public long RetryAtMs { get; set; }

    public ulong Hash => _hashOfBlocks + RecordHash.Of(Seed, holder, (ulong)positions, (ulong)RetryAtMs);

    /// <summary>All blocks in order. The caller may remove the current one.</summary>
    public IEnumerable<(ulong Start, Block Block)> Blocks
    {
        get
        {
            for (ulong start = 0; _blocks.TryGetFrom(start, out start, out Block block); start++)
            {
                yield return (start, block);
            }
        }
    }

    private long Seed => HashSeeds.Of(HashSeeds.Block, queue);

    public ulong StartOf(ulong position) => position - (position % (ulong)positions);

    public bool TryGetBlock(ulong start, out Block block) => _blocks.TryGet(start, out block);

    public bool Contains(ulong position) =>
        _blocks.TryGet(StartOf(position), out Block block) && block.Has(StartOf(position), position);

    /// <summary>The first position at or after this one. Nothing is decoded.</summary>
    public ulong? FirstFrom(ulong position)
    {
        for (ulong start = StartOf(position); _blocks.TryGetFrom(start, out start, out Block block); start++)
        {
            UInt128 later = start >= position ? block.Present : block.Present & ~(Block.BitOf(start, position) - 1);
            if (later != 0)
            {
                return start + (ulong)UInt128.TrailingZeroCount(later);
            }
        }

        return null;
    }

    /// <summary>The last position before this one. Nothing is decoded.</summary>
    public ulong? LastBefore(ulong position)
    {
        for (ulong start = position; _blocks.TryGetBefore(start, out start, out Block block);)
        {
            bool isAllEarlier = position - start >= Block.MaxPositions;
            UInt128 earlier = isAllEarlier ? block.Present : block.Present & (Block.BitOf(start, position) - 1);
            if (earlier != 0)
            {
                return start + (ulong)UInt128.Log2(earlier);
            }
        }

        return null;
    }

    /// <param name="position">A position that the blocks have.</param>
    public StoredMessage Get(ulong position)
    {
        MoveTo(position);
        return new StoredMessage(position, _reader.Message, holder, holder == 0 ? 0 : long.MaxValue);
    }

    /// <inheritdoc cref="Get"/>
    public Origin? OriginOf(ulong position)
    {
        MoveTo(position);
        return _reader.ReadOrigin();
    }

    public void Add(ulong start, in Block block)
    {
        _blocks.Add(start, block);
        CountBlock(start, block, 1);
        CountMessages(start, block, 1);
    }

    public void Remove(ulong start, in Block block)
    {
        _blocks.Remove(start);
        CountBlock(start, block, -1);
        CountMessages(start, block, -1);
    }

    public void Remove(ulong position, in Message message)
    {
        ulong start = StartOf(position);
        _blocks.TryGet(start, out Block block);
        Invariant.Require(block.Has(start, position), "a packed message leaves once");
        Block rest = block with { Present = block.Present & ~Block.BitOf(start, position) };
        if (rest.Present == 0)
        {
            _blocks.Remove(start);
            CountBlock(start, block, -1);
        }
        else
        {
            _blocks.Replace(start, rest);
            _hashOfBlocks += HashOf(start, rest) - HashOf(start, block);
        }

        CountMessage(message, -1);
    }

    public CapturedBlocks Capture() => new(_blocks.Capture(), positions, RetryAtMs);

    /// <inheritdoc cref="SortedPages{TKey, TValue}.Borrow"/>
    public void Borrow(CapturedBlocks lender) => _blocks.Borrow(lender.Blocks);

    public ulong ComputeHash() =>
        _blocks.Capture().Items().Aggregate(Hash - _hashOfBlocks, (sum, each) => sum + HashOf(each.Key, each.Value));

    private void MoveTo(ulong position)
    {
        bool isInBlock = _reader.Encoded is not null && StartOf(_reader.Position) == StartOf(position);
        if (!isInBlock || _reader.Position > position)
        {
            _blocks.TryGet(StartOf(position), out Block block);
            _reader = new BlockReader(block.Encoded);
        }

        Invariant.Require(_reader.TryMoveTo(position), "a block has each message that its bits name");
    }

    private void CountBlock(ulong start, in Block block, int sign)
    {
        MemoryBytes += sign * block.MemoryBytes;
        SnapshotBytes += sign * (SnapshotSize.Block + block.Encoded.Length);
        _hashOfBlocks += (ulong)sign * HashOf(start, block);
        if (_reader.Encoded == block.Encoded)
        {
            _reader = default;
        }
    }

    private void CountMessages(ulong start, in Block block, int sign)
    {
        BlockHeader header = block.Header;
        if (header.Count == block.Count)
        {
            Count += sign * header.Count;
            Bytes += sign * header.Bytes;
            BodyBytes += sign * header.BodyBytes;
            return;
        }

        foreach (Message message in block.Messages(start))
        {
            CountMessage(message, sign);
        }
    }

    private void CountMessage(in Message message, int sign)
    {
        Count += sign;
        Bytes += sign * (long)message.Length;
        BodyBytes += sign * (long)message.BodyLength;
    }

    private ulong HashOf(ulong start, in Block block) =>
        RecordHash.Of(Seed, holder, start, block.EncodedHash, (ulong)block.Present, (ulong)(block.Present >> 64));
}

/// <summary>A <see cref="PackedMessages"/> at one moment.</summary>
internal sealed record CapturedBlocks(CapturedPages<ulong, Block> Blocks, int Positions, long RetryAtMs);
