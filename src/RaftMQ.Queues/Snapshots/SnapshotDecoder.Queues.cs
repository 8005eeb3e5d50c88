namespace RaftMQ.Queues.Snapshots;

// The queues of a snapshot, with their messages.
internal sealed partial class SnapshotDecoder
{
    private IEnumerable<Step> Queues(long count)
    {
        ILookup<uint, Consumer> consumers =
            _state.Consumers.Unordered.ToLookup(consumer => consumer.Queue, KeyedHash.ComparerOf<uint>());
        var hash = new StateHash(_state);
        for (long i = 0; i < count; i++)
        {
            Queue queue = ReadQueue();
            foreach (Step step in Contents(queue, _lender?.Queues[i]))
            {
                yield return step;
            }

            foreach (Consumer consumer in queue.IsDeleted ? [] : consumers[queue.Id])
            {
                queue.Consumers.Add(consumer);
            }

            if (isDryRun)
            {
                QueueTable.CountSize(queue, 1);
                _hashOfForgotten += hash.Of(queue);
                continue;
            }

            _state.Queues.Add(queue);
            if (!queue.IsDeleted)
            {
                _state.Queues.Reindex(queue);
            }
        }
    }

    private Queue ReadQueue()
    {
        QueueRecord record = Next(QueueRecord.Read);
        uint host = record.Name.VirtualHost;
        NameKind kind = record.Name.IsOfExchange ? NameKind.DelayQueue : NameKind.Queue;
        Require(
            _queues.Add(record.Id) && (record.IsDeleted || TryAddName(kind, host, new Utf8Text(record.Name.Utf8))),
            "a queue is there twice");
        Require(record.Role != QueueRole.Trash, "a queue of the trash has no entry");
        Policy? policy = PolicyOf(NameKind.Policy, host, record.Policy);
        return record.Restore(_state, policy, PolicyOf(NameKind.OperatorPolicy, host, record.OperatorPolicy), _state.Memory);
    }

    private IEnumerable<Step> Contents(Queue queue, CapturedQueue? lender)
    {
        if (lender is not null)
        {
            queue.Messages.Borrow(lender);
        }

        _lastReader = default;
        var messages = new MessageDecoder(_state, queue);
        long groups = NextCount();
        long offsets = NextCount();
        long packetIds = queue.Role == QueueRole.Session ? NextCount() : 0;
        long scans = queue.Role == QueueRole.Session && _state.Features.ScansRetained ? NextCount() : 0;
        yield return default;
        foreach (Step step in Repeat(groups, messages.ReadGroup).Concat(Repeat(offsets, () => ReadOffset(queue)))
            .Concat(Repeat(packetIds, () => ReadPacketId(queue))).Concat(Repeat(scans, () => ReadScan(queue))))
        {
            yield return step;
        }

        IEnumerable<Step> ready = Repeat(NextCount(), messages.ReadReady);
        IEnumerable<Step> held = Repeat(NextCount(), messages.ReadHeld);
        IEnumerable<Step> origins = Repeat(NextCount(), messages.ReadOrigin);
        yield return default;
        foreach (Step step in ready.Concat(held).Concat(origins))
        {
            yield return step;
        }

        (bool hasReady, bool hasParked, bool hasPacking) =
            features.PacksMessages ? Next((ref PayloadReader reader) => reader.ThreeFlags()) : default;
        PackingState packing = hasPacking ? Next(PackingState.Read) : default;
        IEnumerable<Step> packedReady = hasReady ? Blocks(queue, messages, holder: 0, lender?.PackedReady) : [];
        IEnumerable<Step> packedParked = hasParked ? Blocks(queue, messages, Holder.Parked, lender?.PackedParked) : [];
        foreach (Step step in packedReady.Concat(packedParked).Concat(Keys(queue.Ids, lender?.Ids)))
        {
            yield return step;
        }

        queue.Messages.Packing = packing;
    }

    private IEnumerable<Step> Blocks(Queue queue, MessageDecoder messages, ulong holder, CapturedBlocks? lender)
    {
        (int positions, long retryAtMs, long count) = Next(BlockRecords.ReadHead);
        PackedMessages packed = queue.Messages.BeginBlocks(holder, positions);
        packed.RetryAtMs = retryAtMs;
        if (lender is not null)
        {
            packed.Borrow(lender);
        }

        using IEnumerator<(ulong Start, Block Block)>? lent = lender?.Blocks.Items().GetEnumerator();
        for (ulong? last = null; count > 0; count--)
        {
            (ulong start, UInt128 present, int bytes, bool isScrubbed) = Next(BlockRecords.Read);
            Require(start == packed.StartOf(start) && (last is null || start > last) && present != 0, "a block is out of place");
            byte[] encoded = lent?.MoveNext() == true ? lent.Current.Block.Encoded : new byte[bytes];
            for (int at = 0; at < bytes; at += BlockRecords.PieceBytes)
            {
                PayloadReader reader = Begin();
                ReadOnlyMemory<byte> piece = reader.Bytes(Math.Min(bytes - at, BlockRecords.PieceBytes));
                End(reader);
                if (lent is null)
                {
                    piece.CopyTo(encoded.AsMemory(at));
                }

                yield return default;
            }

            Block block = lent?.Current.Block ?? (isScrubbed ? BlockScrubber.Read(encoded, present) : Block.Of(encoded, present));
            if (block.Header.Entry > VerifiedUpTo)
            {
                BlockRecords.Verify(start, block, isScrubbed, _state);
            }

            if (last is null)
            {
                BlockRecords.VerifyHead(start, block);
            }

            messages.AddBlock(packed, start, block);
            last = start;
        }
    }

    private void ReadOffset(Queue queue)
    {
        (Utf8Text name, long offset) = Next((ref PayloadReader reader) => (reader.Text(), reader.Number(long.MaxValue)));
        Require(name.Bytes.Span.SequenceCompareTo(_lastReader.Bytes.Span) > 0, "a reader is there twice, or out of order");
        _lastReader = name.Copy();
        StoredOffsets offsets = queue.Offsets.With(queue.Id, name, offset);
        if (isDryRun && queue.Role != QueueRole.Trash)
        {
            queue.Host.CountSize(offsets.MemoryBytes, offsets.SnapshotBytes);
            _hashOfForgotten += offsets.Hash;
        }
        else
        {
            queue.Offsets = offsets;
        }
    }

    private void ReadPacketId(Queue queue)
    {
        int id = (int)Next((ref PayloadReader reader) => reader.Number(OpenPacketIds.MaxValue));
        queue.PacketIds = queue.PacketIds.With(queue.Id, id, isOpen: true);
    }

    private void ReadScan(Queue queue) => queue.Scans = queue.Scans.With(queue.Id, Next(RetainedScan.Read));

    private void ReadWaiter()
    {
        (uint id, ulong position, uint target) =
            Next((ref PayloadReader reader) => (reader.SmallNumber(), reader.UInt64(), reader.SmallNumber()));
        Require(_queues.Contains(id) && target != 0, "a waiting list names no queue");
        var key = new Pair(id, position);
        Require(key.CompareTo(_lastWaiter) > 0, "a message is on a waiting list twice, or out of order");
        _lastWaiter = key;
        if (isDryRun)
        {
            _state.Memory.WaitingLists.AddRecord(id, position, target);
            _state.VirtualHosts.CountForCluster(Resource.MemoryBytes, Footprint.Waiter);
            return;
        }

        Queue source = _state.Queues.Find(id) ?? _state.Queues.FindPendingCleanup(id)!;
        source.Messages.TryGet(position, out StoredMessage stored);
        _state.Memory.WaitingLists.Add(source, position, stored.Message, target);
        if (_state.Queues.Find(target) is { } awaited)
        {
            _state.Queues.Reindex(awaited);
        }
    }
}
