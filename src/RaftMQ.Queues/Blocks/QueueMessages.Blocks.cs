namespace RaftMQ.Queues.Messages;

// How ready and parked messages enter and leave blocks (src/RaftMQ.Queues/README.md#packed-blocks). All other messages are
// called ordinary.
internal sealed partial class QueueMessages
{
    /// <summary>Null while no such message is packed.</summary>
    private PackedMessages? _packedReady;
    private PackedMessages? _packedParked;
    private PackingState _packing;

    /// <summary>Whether <see cref="_packing"/> is not the default. Each delivery asks that.</summary>
    private bool _hasPacking;

    /// <summary>
    /// The last message that was detached from a block, and the memory that this has added. If the message leaves in the same
    /// request, it only gives that memory back.
    /// </summary>
    private (ulong Position, long Bytes) _lastUnpacked;

    public long Packed => (_packedReady?.Count ?? 0) + (_packedParked?.Count ?? 0);

    /// <summary>The <see cref="Footprint"/> of all ordinary messages, with their origins.</summary>
    public long OrdinaryBytes => BytesOf(_counted) + _origins.MemoryBytes;

    public long PackedMemoryBytes => (_packedReady?.MemoryBytes ?? 0) + (_packedParked?.MemoryBytes ?? 0) + UnusedPrepayment;

    /// <summary>The bytes of all blocks in a snapshot.</summary>
    public long PackedSnapshotBytes => (_packedReady?.SnapshotBytes ?? 0) + (_packedParked?.SnapshotBytes ?? 0)
        + (_hasPacking ? PackingState.MaxEncodedBytes : 0);

    /// <summary>Whether all messages are ready or packed.</summary>
    public bool HoldsNothing => _held.Count == 0;

    /// <summary>
    /// The memory that a queue with ready blocks counts in advance, so that it can deliver even if the memory is full.
    /// </summary>
    public long Prepayment => PrepaymentFor(_packedReady?.Positions ?? 0);

    public long UnusedPrepayment => Math.Max(0, Prepayment - _packing.UsedPrepayment);

    /// <summary>Whether a message that leaves may free nothing, because its memory first restores the prepayment.</summary>
    public bool OwesPrepayment => _packing.UsedPrepayment > 0;

    public PackingState Packing
    {
        get => _packing;
        set
        {
            host.CountSize(-UnusedPrepayment, -PackedSnapshotBytes);
            _packing = value;
            _hasPacking = value != default;
            host.CountSize(UnusedPrepayment, PackedSnapshotBytes);
        }
    }

    /// <inheritdoc cref="PackingState.YieldsUntilMs"/>
    public long YieldsUntilMs
    {
        get => _packing.YieldsUntilMs;
        set => Packing = _packing with { YieldsUntilMs = value };
    }

    /// <inheritdoc cref="PackedMessages.RetryAtMs"/>
    public long UnpackRetryAtMs
    {
        get => _packedReady?.RetryAtMs ?? 0;
        set => _packedReady?.RetryAtMs = value;
    }

    private ulong HashOfPacking => _hasPacking ? _packing.HashIn(queue) : 0;

    public bool IsPacked(in StoredMessage stored) => PackedOf(stored.Holder)?.Contains(stored.Position) == true;

    /// <summary>An upper bound for the memory that a packed message adds as an ordinary one.</summary>
    public long BytesOfUnpacking(in StoredMessage stored) => BytesOfNext
        + (stored.Message.HasOrigin ? _origins.BytesOfReplacing(stored.Position, OriginOf(stored.Position, stored.Message)!) : 0);

    /// <summary>Turns a packed ready message into an ordinary one, and pays for it with the prepayment.</summary>
    public void UnpackPrepaid(in StoredMessage stored)
    {
        long bytes = Unpack(_packedReady!, stored);
        AddReady(stored.Position, stored.Message);
        Packing = _packing with { UsedPrepayment = Math.Clamp(_packing.UsedPrepayment + bytes, 0, Prepayment) };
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

    /// <summary>The trash delivers nothing.</summary>
    private long PrepaymentFor(int positions) => host.IsLedger ? 0 : (long)positions * Footprint.Unpacked;

    /// <summary>Memory that the queue has freed first restores its prepayment.</summary>
    private void Repay(long freedBytes)
    {
        if (OwesPrepayment && freedBytes > 0)
        {
            Packing = _packing with { UsedPrepayment = Math.Max(0, _packing.UsedPrepayment - freedBytes) };
        }
    }

    /// <summary>A message has left its state. It may free memory, or return as the head, so all waits end.</summary>
    private void OnDetached(ulong holder, bool wasPacked)
    {
        UnpackRetryAtMs = 0;
        if (!_hasPacking)
        {
            return;
        }

        PackingState packing = _packing with { YieldsUntilMs = 0 };
        bool mayBeSkipped = !wasPacked && holder is 0 or Holder.Parked;
        Packing = mayBeSkipped ? packing.With(holder, packing.PassOf(holder).WithoutOneMessage) : packing;
    }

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
            host.CountSize(-UnusedPrepayment, 0);
            _packedReady = packed;
            host.CountSize(UnusedPrepayment, 0);
            Packing = _packing with { UsedPrepayment = 0 };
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

    private void RemoveBlock(PackedMessages packed, ulong start, in Block block)
    {
        CountShared(start, block, -1);
        CountPacked(packed, -1);
        packed.Remove(start, block);
        CountPacked(packed, 1);
    }

    /// <summary>Turns a packed message into an ordinary one that is detached.</summary>
    /// <returns>The memory that this adds, without the prepayment. It is negative if a block has ended.</returns>
    private long Unpack(PackedMessages packed, in StoredMessage stored)
    {
        long bytesBefore = OrdinaryBytes + packed.MemoryBytes;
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

        return OrdinaryBytes + packed.MemoryBytes - bytesBefore;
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
