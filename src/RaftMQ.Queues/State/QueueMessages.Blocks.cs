namespace RaftMQ.Queues.State;

// How ready and parked messages enter and leave blocks (src/RaftMQ.Queues/README.md#packed-blocks). All other messages are
// called ordinary.
internal sealed partial class QueueMessages
{
    /// <summary>Null while no such message is packed.</summary>
    private PackedMessages? _packedReady;
    private PackedMessages? _packedParked;

    public long Packed => (_packedReady?.Count ?? 0) + (_packedParked?.Count ?? 0);

    public long PackedMemoryBytes => (_packedReady?.MemoryBytes ?? 0) + (_packedParked?.MemoryBytes ?? 0) + PrepaidBytes;

    /// <summary>The bytes of all blocks in a snapshot.</summary>
    public long PackedSnapshotBytes => (_packedReady?.SnapshotBytes ?? 0) + (_packedParked?.SnapshotBytes ?? 0);

    /// <summary>
    /// Whether <see cref="Pack"/> has work. Groups, keys and expiries have indexes of single messages, and so prevent packing.
    /// </summary>
    public bool NeedsPacking => (IsLong(_ready.Count, Ready) || IsLong(_heldByQueue[Holder.Parked], Parked))
        && Groups is not { Count: > 0 } && !_origins.HasKeys && _expiries is null && !isDelayQueue;

    /// <summary>
    /// Whether the head may be unpacked without a check of the memory. The queue has paid for a few ordinary messages in advance.
    /// It can always hold one, so that its consumers can free memory.
    /// </summary>
    public bool HasPaidForHead => _held.Count == 0 || BytesOf(_counted) + _origins.MemoryBytes < PrepaidBytes;

    /// <inheritdoc cref="PackedMessages.RetryAtMs"/>
    public long UnpackRetryAtMs
    {
        get => _packedReady?.RetryAtMs ?? 0;
        set => _packedReady?.RetryAtMs = value;
    }

    /// <summary>The trash delivers nothing.</summary>
    private long PrepaidBytes => _packedReady is null || host.IsLedger ? 0 : (long)_packedReady.Positions * Footprint.Unpacked;

    public bool IsPacked(in StoredMessage stored) => PackedOf(stored.Holder)?.Contains(stored.Position) == true;

    /// <summary>
    /// Packs the first ordinary messages: at least half as many as a block holds, and then up to a range's end.
    /// </summary>
    /// <param name="entry">The index of the current log entry.</param>
    /// <param name="onUnshared">Gets the position of each message that was the last with its shared body.</param>
    /// <returns>The steps of <see cref="Work"/>.</returns>
    public long Pack(ulong entry, Action<ulong> onUnshared)
    {
        Invariant.Require(NeedsPacking, "only a long queue is packed");
        ulong holder = IsLong(_ready.Count, Ready) ? 0 : Holder.Parked;
        long packedBefore = Packed;
        long steps = 0;
        while (2 * (Packed - packedBefore) < memory.BlockPositions && TryGetOrdinary(holder, 0, out StoredMessage first))
        {
            steps += PackRange(first, entry, onUnshared);
        }

        return steps;
    }

    /// <summary>Begins the blocks of a holder. The caller must add at least one.</summary>
    /// <param name="holder">0 or <see cref="Holder.Parked"/>.</param>
    public PackedMessages BeginBlocks(ulong holder, int positions)
    {
        var packed = new PackedMessages(memory, queue, holder, positions);
        SetPacked(holder, packed);
        CountPacked(packed, 1);
        return packed;
    }

    public void AddBlock(PackedMessages packed, ulong start, in Block block)
    {
        CountPacked(packed, -1);
        packed.Add(start, block);
        CountPacked(packed, 1);
        CountShared(start, block, 1);
    }

    public CapturedBlocks? CaptureBlocks(ulong holder) => PackedOf(holder)?.Capture();

    /// <summary>
    /// With blocks of 128, a queue is packed from 2,048 messages on, whenever 192 are ordinary. So the newest range is complete.
    /// </summary>
    private bool IsLong(long ordinary, long all) =>
        2 * ordinary >= 3L * memory.BlockPositions && 8 * all >= (long)memory.BlockPositions * memory.BlockPositions
        && memory.Features.PacksMessages;

    private PackedMessages? PackedOf(ulong holder) => holder switch
    {
        0 => _packedReady,
        Holder.Parked => _packedParked,
        _ => null,
    };

    private void SetPacked(ulong holder, PackedMessages? packed)
    {
        if (holder == 0)
        {
            host.CountSize(-PrepaidBytes, 0);
            _packedReady = packed;
            host.CountSize(PrepaidBytes, 0);
        }
        else
        {
            _packedParked = packed;
        }
    }

    private PackedMessages? PackedWith(ulong position)
    {
        if (_packedReady?.Contains(position) == true)
        {
            return _packedReady;
        }

        return _packedParked?.Contains(position) == true ? _packedParked : null;
    }

    /// <summary>Replaces a result with the next packed message, if that comes first.</summary>
    private static bool OrPacked(PackedMessages? packed, ulong from, bool isFound, ref StoredMessage stored)
    {
        if (packed?.FirstFrom(from) is { } position && (!isFound || position < stored.Position))
        {
            stored = packed.Get(position);
            return true;
        }

        return isFound;
    }

    /// <summary>Writes one block with the ordinary messages of a range, and those that the range has packed already.</summary>
    private long PackRange(StoredMessage next, ulong entry, Action<ulong> onUnshared)
    {
        PackedMessages packed = PackedOf(next.Holder) ?? BeginBlocks(next.Holder, memory.BlockPositions);
        ulong holder = next.Holder;
        ulong start = packed.StartOf(next.Position);
        List<BlockItem> items = new(packed.Positions);
        for (bool isFound = true; isFound && packed.StartOf(next.Position) == start;
            isFound = TryGetOrdinary(holder, next.Position + 1, out next))
        {
            items.Add(new BlockItem(next.Position, next.Message, next.Message.HasOrigin ? _origins.Find(next.Position) : null));
        }

        // Find the last copies before any copy is released, because the queue may have two of one body.
        BlockItem[] ordinary = [.. items];
        bool hasBlock = packed.TryGetBlock(start, out Block old);
        if (hasBlock)
        {
            old.Unpack(start, items);
            items.Sort(static (one, other) => one.Position.CompareTo(other.Position));
        }

        Unshare(CollectionsMarshal.AsSpan(items), onUnshared);
        foreach ((ulong position, Message message, _) in ordinary)
        {
            RemoveOrdinary(new StoredMessage(position, message, holder, holder == 0 ? 0 : long.MaxValue));
            Forget(position, message);
        }

        if (hasBlock)
        {
            CountShared(start, old, -1);
            CountPacked(packed, -1);
            packed.Remove(start, old);
            CountPacked(packed, 1);
        }

        Block block = memory.BlockWriter.Write(start, CollectionsMarshal.AsSpan(items), entry);
        AddBlock(packed, start, block);
        return Work.Queue + (items.Count * Work.Packing) + (block.Encoded.Length / Work.BytesPerStep);
    }

    /// <summary>
    /// The last copy of a body needs no reference count, which would cost more than the packed message. A copy that returns from
    /// the trash then counts the same bytes again.
    /// </summary>
    private void Unshare(Span<BlockItem> items, Action<ulong> onUnshared)
    {
        for (int i = 0; i < items.Length; i++)
        {
            BlockItem item = items[i];
            if (item.Message.IsShared && !host.IsLedger && memory.SharedBodies.IsLast(item.Message))
            {
                items[i] = item with { Message = item.Message.Unshared() };
                onUnshared(item.Position);
            }
        }
    }

    /// <summary>Turns a packed message into an ordinary one that is detached.</summary>
    private void Unpack(PackedMessages packed, in StoredMessage stored)
    {
        (ulong position, Message message) = (stored.Position, stored.Message);
        if (message.HasOrigin)
        {
            _origins.Add(position, packed.OriginOf(position)!);
        }

        // The body stays counted as it is.
        CountPacked(packed, -1);
        packed.Remove(position, message);
        CountOrdinary(message, 1);
        if (packed.Count > 0)
        {
            CountPacked(packed, 1);
        }
        else
        {
            SetPacked(stored.Holder, null);
        }
    }

    private void CountPacked(PackedMessages packed, int sign)
    {
        host.Count(Resource.Messages, sign * packed.Count);
        host.Count(Resource.Bytes, sign * packed.Bytes);
        host.CountSize(sign * packed.MemoryBytes, sign * packed.SnapshotBytes);
    }

    private void CountShared(ulong start, in Block block, int sign)
    {
        foreach (Message message in host.IsLedger || block.Header.Shared == 0 ? [] : block.Messages(start))
        {
            CountShared(message, sign);
        }
    }
}
