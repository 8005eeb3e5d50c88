namespace RaftMQ.Queues.Messages;

// Which ordinary messages become blocks (src/RaftMQ.Queues/README.md#packed-blocks). A step first encodes ranges without
// changing anything. It replaces their messages only if that frees memory.
internal sealed partial class QueueMessages
{
    /// <summary>The steps of <see cref="Work"/> after which a request stops packing: about 2.5 ms.</summary>
    public const int MaxPackingSteps = 50_000;

    /// <summary>Groups, keys and expiries have indexes of single messages, and so prevent packing.</summary>
    public bool CanPack => Groups is not { Count: > 0 } && !_origins.HasKeys && _expiries is null && !isDelayQueue;

    /// <summary>Whether <see cref="Pack"/> has work.</summary>
    public bool NeedsPacking => (HasReadyToPack || HasParkedToPack) && CanPack;

    private bool HasReadyToPack => IsLong(_ready.Count - _packing.OfReady.Skipped, Ready);

    private bool HasParkedToPack => IsLong(_heldByQueue[Holder.Parked] - _packing.OfParked.Skipped, Parked);

    /// <summary>
    /// Packs the next ordinary messages: at least half as many as a block holds, and then up to a range's end. The first blocks
    /// of a holder must also free the memory for their table and for the prepayment.
    /// </summary>
    /// <param name="entry">The index of the current log entry.</param>
    /// <param name="needsGain">False to pack whatever it costs.</param>
    /// <param name="onUnshared">Gets the position of each message that was the last with its shared body.</param>
    /// <returns>The steps of <see cref="Work"/>.</returns>
    public long Pack(ulong entry, bool needsGain, Action<ulong> onUnshared)
    {
        Invariant.Require(NeedsPacking, "only a long queue is packed");
        ulong holder = HasReadyToPack ? 0 : Holder.Parked;
        PackingPass pass = _packing.PassOf(holder) is { From: > 0 } begun ? begun : default;
        List<EncodedRange> chosen = [];
        long gain = PackedOf(holder) is null ? -BytesOfFirstBlocks(holder) : 0;
        long messages = 0;
        long steps = 0;
        ulong from = pass.From;
        bool isAtEnd = false;
        while (!needsGain ? HasTooFew() : (HasTooFew() || gain < 0) && steps < MaxPackingSteps)
        {
            isAtEnd = !TryGetOrdinary(holder, from, out StoredMessage first);
            if (isAtEnd)
            {
                break;
            }

            EncodedRange range = Encode(first, entry, ordinaryLeft: _counted - messages);
            from = range.End;
            steps += Work.Queue + (range.Block.Count * Work.Packing) + (range.Block.Encoded.Length / Work.BytesPerStep);
            if (needsGain && range.Gain < 0)
            {
                pass = new PackingPass(from, pass.Skipped + range.Ordinary.Length);
                continue;
            }

            chosen.Add(range);
            gain += range.Gain;
            messages += range.Ordinary.Length;
        }

        if (needsGain && gain < 0)
        {
            pass = new PackingPass(from, pass.Skipped + messages);
            chosen.Clear();
        }

        Replace(holder, chosen, needsGain, onUnshared);
        Packing = _packing.With(holder, isAtEnd ? pass.Ended : pass);
        return steps;

        bool HasTooFew() => 2 * messages < memory.BlockPositions;
    }

    /// <summary>
    /// Undoes the packing that cluster version 4 has done at a loss. It tries all blocks of a holder, which also ends the
    /// prepayment, and otherwise those that cost more than ordinary messages without origins.
    /// </summary>
    public void UnpackCostlyBlocks()
    {
        foreach (ulong holder in (ReadOnlySpan<ulong>)[0, Holder.Parked])
        {
            if (PackedOf(holder) is not { } packed)
            {
                continue;
            }

            long allBytes = packed.MemoryBytes + (holder == 0 ? Prepayment : 0);
            if (allBytes > packed.Count * Footprint.Message && BytesOfUnpacking(packed.Blocks) < allBytes)
            {
                UnpackBlocks(holder, packed.Blocks);
                continue;
            }

            IEnumerable<(ulong Start, Block Block)> costly =
                packed.Blocks.Where(each => each.Block.MemoryBytes > each.Block.Count * Footprint.Message);
            if (BytesOfUnpacking(costly) < costly.Sum(each => (long)each.Block.MemoryBytes))
            {
                UnpackBlocks(holder, costly);
            }
        }
    }

    /// <summary>
    /// With blocks of 128, a queue is packed from 2,048 messages on, whenever 192 are ordinary. So the newest range is complete.
    /// </summary>
    private bool IsLong(long ordinary, long all) =>
        2 * ordinary >= 3L * memory.BlockPositions && 8 * all >= (long)memory.BlockPositions * memory.BlockPositions
        && memory.Features.PacksMessages;

    private long BytesOfFirstBlocks(ulong holder) => Footprint.Blocks + (holder == 0 ? PrepaymentFor(memory.BlockPositions) : 0);

    /// <summary>Encodes the ordinary messages of a range, with those that the range has packed already.</summary>
    /// <param name="ordinaryLeft">How many ordinary messages the queue has when this range is replaced.</param>
    private EncodedRange Encode(StoredMessage next, ulong entry, long ordinaryLeft)
    {
        ulong holder = next.Holder;
        PackedMessages? packed = PackedOf(holder);
        ulong positions = (ulong)(packed?.Positions ?? memory.BlockPositions);
        ulong start = next.Position - (next.Position % positions);
        List<BlockItem> items = [];
        for (bool isFound = true; isFound && next.Position - start < positions;
            isFound = TryGetOrdinary(holder, next.Position + 1, out next))
        {
            items.Add(new BlockItem(next.Position, next.Message, next.Message.HasOrigin ? _origins.Find(next.Position) : null));
        }

        BlockItem[] ordinary = [.. items];
        long freed = BytesOf(ordinaryLeft) - BytesOf(ordinaryLeft - ordinary.Length) + _origins.BytesFreedBy(ordinary);
        if (packed is not null && packed.TryGetBlock(start, out Block old))
        {
            freed += old.MemoryBytes;
            items.AddRange(old.Items(start));
            items.Sort(static (one, other) => one.Position.CompareTo(other.Position));
        }

        List<ulong> unshared = Unshare(items);
        Block block = memory.BlockWriter.Write(start, CollectionsMarshal.AsSpan(items), entry);
        return new EncodedRange(start, start + positions, ordinary, unshared, block, freed - block.MemoryBytes);
    }

    /// <summary>
    /// The last copy of a body needs no reference count, which would cost more than the packed message. A copy that returns from
    /// the trash then counts the same bytes again. Call this before any copy is released: the queue may have two of one body.
    /// </summary>
    /// <returns>The positions of the last copies.</returns>
    private List<ulong> Unshare(List<BlockItem> items)
    {
        List<ulong> positions = [];
        for (int i = 0; i < items.Count; i++)
        {
            BlockItem item = items[i];
            if (item.Message.IsShared && !host.IsLedger && memory.SharedBodies.IsLast(item.Message))
            {
                items[i] = item with { Message = item.Message.Unshared() };
                positions.Add(item.Position);
            }
        }

        return positions;
    }

    private void Replace(ulong holder, List<EncodedRange> ranges, bool needsGain, Action<ulong> onUnshared)
    {
        long bytesBefore = OrdinaryBytes + PackedMemoryBytes;
        foreach (EncodedRange range in ranges)
        {
            PackedMessages packed = PackedOf(holder) ?? BeginBlocks(holder, memory.BlockPositions);
            range.Unshared.ForEach(onUnshared);
            foreach ((ulong position, Message message, _) in range.Ordinary)
            {
                RemoveOrdinary(new StoredMessage(position, message, holder, holder == 0 ? 0 : long.MaxValue));
                Release(position, message);
            }

            if (packed.TryGetBlock(range.Start, out Block old))
            {
                RemoveBlock(packed, range.Start, old);
            }

            AddBlock(packed, range.Start, range.Block);
        }

        long freed = bytesBefore - OrdinaryBytes - PackedMemoryBytes;
        Invariant.Require(freed >= 0 || !needsGain, "packing never costs more than it frees");
        Repay(freed);
    }

    /// <summary>The memory of the messages of some blocks as ordinary ones, if neighbours share equal origins.</summary>
    private static long BytesOfUnpacking(IEnumerable<(ulong Start, Block Block)> blocks)
    {
        long messages = 0;
        long originBytes = 0;
        Origin? previous = null;
        foreach (BlockItem item in blocks.SelectMany(each => each.Block.Items(each.Start)))
        {
            messages++;
            if (item.Origin is { } origin)
            {
                originBytes += origin.ReferenceBytes + (origin.Equals(previous) ? 0 : origin.MemoryBytes);
                previous = origin;
            }
        }

        return BytesOf(messages) + originBytes;
    }

    private void UnpackBlocks(ulong holder, IEnumerable<(ulong Start, Block Block)> blocks)
    {
        PackedMessages packed = PackedOf(holder)!;
        foreach ((ulong start, Block block) in blocks)
        {
            RemoveBlock(packed, start, block);
            foreach ((ulong position, Message message, Origin? origin) in block.Items(start))
            {
                CountNew(message);
                if (origin is not null)
                {
                    _origins.Add(position, origin, joinsAcrossGaps: true);
                }

                if (holder == 0)
                {
                    AddReady(position, message);
                }
                else
                {
                    AddHeld(position, message, holder, long.MaxValue);
                }
            }
        }

        if (packed.Count == 0)
        {
            CountPacked(packed, -1);
            SetPacked(holder, null);
        }
    }

    /// <summary>A block that may replace the ordinary messages and the former block of its range.</summary>
    /// <param name="Gain">The bytes of memory that this frees at least. Negative for a loss.</param>
    private readonly record struct EncodedRange(
        ulong Start, ulong End, BlockItem[] Ordinary, List<ulong> Unshared, Block Block, long Gain);
}
