namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// Writes a captured state in chunks. The layout: the format (1 byte); the engine's record; the counts of the next seven lists;
/// runs, virtual hosts, policies, exchanges, consumers, queues and bindings; the generations of request keys. The record of a
/// queue is followed by its groups, stored offsets, packet ids, ready messages, held messages, origins, blocks and deduplication
/// ids. Deleted queues that still wait for cleanup follow the other queues. Users, permissions and tokens are last, if there have
/// ever been any. No record crosses the end of a chunk.
/// </summary>
internal sealed class SnapshotEncoder(CapturedState state, ClusterFeatures features, int chunkBytes)
{
    public const byte Format = 1;

    /// <summary>
    /// The format of a state that has prefetch pools or waiting lists, which need cluster version 2. Their two counts follow the
    /// other counts. The pools come before the consumers, and the messages on waiting lists after the queues.
    /// </summary>
    public const byte ExtendedFormat = 2;

    /// <summary>
    /// The format of a state whose trash has ever had an entry, which needs cluster version 3. The next id and the number of the
    /// entries follow the counts of the extended format. The entries come after the bindings, each with its bindings and queue.
    /// From cluster version 4 on, an entry also states its memory, and has its definitions before its bindings.
    /// </summary>
    public const byte FormatWithTrash = 3;

    /// <summary>The fingerprints of an import are split into records of this size, so that chunks stay small.</summary>
    public const int FingerprintPartBytes = 1024;

    private readonly PayloadWriter _writer = new(chunkBytes);
    private readonly BlockWriter _blockWriter = new();

    public IEnumerable<ReadOnlyMemory<byte>> Encode()
    {
        foreach (Step _ in Records())
        {
            if (_writer.Count >= chunkBytes)
            {
                yield return _writer.Written;
                _writer.Clear();
            }
        }

        if (_writer.Count > 0)
        {
            yield return _writer.Written;
        }
    }

    /// <summary>Writes all records lazily: each step of the enumeration writes one record.</summary>
    private IEnumerable<Step> Records()
    {
        bool isExtended = state.Pools.Count + state.Waiters.Count > 0 || state.NextTrashId is not null;
        _writer.Byte(state.NextTrashId is not null ? FormatWithTrash : isExtended ? ExtendedFormat : Format);
        state.Engine.Write(_writer);
        TopologyRecord topology = state.Topology;
        _writer.Number(state.Runs.Length);
        _writer.Number(topology.Hosts.Length);
        _writer.Number(topology.Exchanges.Length);
        _writer.Number(topology.Policies.Length);
        _writer.Number(state.Consumers.Count);
        _writer.Number(state.Queues.Length);
        _writer.Number(topology.Bindings.Length);
        if (isExtended)
        {
            _writer.Number(state.Pools.Count);
            _writer.Number(state.Waiters.Count);
        }

        if (state.NextTrashId is { } nextTrashId)
        {
            _writer.Number(nextTrashId);
            _writer.Number(state.Trash.Length);
        }

        yield return default;
        foreach (NodeRunInfo run in state.Runs)
        {
            RunFormat.Write(_writer, run);
            yield return default;
        }

        foreach ((VirtualHostInfo host, uint servedLast) in topology.Hosts)
        {
            TopologyRecord.Write(_writer, host, servedLast);
            yield return default;
        }

        foreach (Policy policy in topology.Policies)
        {
            policy.Write(_writer);
            yield return default;
        }

        foreach ((Exchange exchange, bool isDeleted, Policy? policy, uint muted) in topology.Exchanges)
        {
            exchange.Write(_writer, isDeleted, policy, muted);
            yield return default;
        }

        foreach (Step step in ConsumerRecords())
        {
            yield return step;
        }

        foreach (CapturedQueue queue in state.Queues)
        {
            foreach (Step step in HeadRecords(queue).Concat(Records(queue)))
            {
                yield return step;
            }
        }

        foreach ((Pair message, AwaitedQueue target) in state.Waiters.Items())
        {
            _writer.Number((long)message.First);
            _writer.UInt64(message.Second);
            _writer.Number(target.Id);
            yield return default;
        }

        foreach (Binding binding in topology.Bindings)
        {
            binding.Write(_writer);
            yield return default;
        }

        // The last two sections are left out while they and all later sections are empty.
        bool hasAccounts = state.Accounts.Version > 0 || !state.ImportHistory.Records.IsEmpty;
        IEnumerable<Step> optional = hasAccounts ? Records(state.Accounts).Concat(Records(state.ImportHistory)) : [];
        foreach (Step step in state.Trash.SelectMany(Records).Concat(Records(state.RequestKeys)).Concat(optional))
        {
            yield return step;
        }
    }

    private IEnumerable<Step> Records(CapturedTrashEntry entry)
    {
        Invariant.Require(!entry.IsUnloaded, "a state is encoded only with all its messages");
        entry.Record.Write(_writer);
        _writer.Number(entry.Bindings.Count);
        if (features.TrashesDefinitions)
        {
            _writer.Number(entry.Definitions.Count);
            _writer.Number(entry.MemoryBytes);
        }

        yield return default;
        foreach (byte[] request in entry.Definitions.Requests)
        {
            _writer.Number(request.Length);
            _writer.Bytes(request);
            yield return default;
        }

        foreach (BindingInfo binding in entry.Bindings)
        {
            TrashedBindings.Write(_writer, binding);
            yield return default;
        }

        foreach (Step step in entry.Queue is { } queue ? HeadRecords(queue).Concat(Records(queue)) : [])
        {
            yield return step;
        }
    }

    private IEnumerable<Step> ConsumerRecords()
    {
        foreach ((ulong id, PrefetchPoolRecord pool) in state.Pools.Items())
        {
            _writer.UInt64(id);
            _writer.Number(pool.Limit);
            _writer.UInt64(pool.LastServed);
            yield return default;
        }

        foreach ((ulong id, ConsumerRecord consumer) in state.Consumers.Items())
        {
            _writer.UInt64(id);
            _writer.UInt64(consumer.Session);
            _writer.UInt64(consumer.Since);
            _writer.UInt64(consumer.User);
            _writer.UInt64((ulong)consumer.Priority);
            _writer.UInt64(consumer.Turn);
            _writer.UInt64(consumer.Bits);
            _writer.UInt32(consumer.Queue);
            _writer.UInt32(consumer.Pool);
            yield return default;
        }
    }

    private IEnumerable<Step> Records(ImportHistory history)
    {
        if (history.Records.IsEmpty)
        {
            yield break;
        }

        _writer.Number(history.Records.Length);
        foreach (RecordImport record in history.Records)
        {
            _writer.Number(record.Node);
            _writer.Number(record.Fingerprints.Length);
            yield return default;
            for (int start = 0; start < record.Fingerprints.Length; start += FingerprintPartBytes)
            {
                ReadOnlyMemory<byte> rest = record.Fingerprints[start..];
                _writer.Bytes(rest.Span[..Math.Min(rest.Length, FingerprintPartBytes)]);
                yield return default;
            }
        }
    }

    private IEnumerable<Step> Records(Accounts accounts)
    {
        _writer.Number(accounts.Version);
        _writer.Flag(accounts.HasHadFirstAdmin);
        _writer.Flags(accounts.HasHadGuest, accounts.HasLostAdminPassword);
        _writer.Number(accounts.UserSet.Count);
        _writer.Number(accounts.PermissionSet.Count);
        _writer.Number(accounts.TopicSet.Count);
        _writer.Number(accounts.TokenSet.Count);
        yield return default;
        foreach (IAccountRecord record in accounts.Users.Concat<IAccountRecord>(accounts.Permissions)
            .Concat(accounts.TopicPermissions).Concat(accounts.Tokens))
        {
            record.Write(_writer);
            yield return default;
        }
    }

    private IEnumerable<Step> HeadRecords(CapturedQueue queue)
    {
        queue.Record.Write(_writer);
        _writer.Number(queue.Groups?.Count ?? 0);
        _writer.Number(queue.Offsets.ByName.Count);
        if (queue.Record.Role == QueueRole.Session)
        {
            _writer.Number(queue.PacketIds.Values.Count);
            if (features.ScansRetained)
            {
                _writer.Number(queue.Scans.InOrder.Count);
            }
        }

        yield return default;
        ulong last = 0;
        foreach ((ulong position, GroupMember member) in queue.Groups?.Items() ?? [])
        {
            _writer.SignedNumber((long)(position - last));
            _writer.UInt64(member.Bits);
            last = position;
            yield return default;
        }

        foreach ((Utf8Text name, long offset) in queue.Offsets.ByName)
        {
            _writer.Text(name);
            _writer.Number(offset);
            yield return default;
        }

        foreach (int id in queue.PacketIds.Values)
        {
            _writer.Number(id);
            yield return default;
        }

        foreach (RetainedScan scan in queue.Scans.InOrder)
        {
            scan.Write(_writer);
            yield return default;
        }
    }

    private IEnumerable<Step> Records(CapturedQueue queue)
    {
        _writer.Number(queue.Ready.Count);
        _writer.Number(queue.Held.Count);
        _writer.Number(queue.Origins.Count);
        yield return default;
        var difference = default(MessageDelta);
        foreach ((ulong position, Message message) in queue.Ready.Items())
        {
            difference.Write(_writer, position, message);
            yield return default;
        }

        difference = default;
        (ulong holder, long until) = (0, 0);
        foreach ((ulong position, Hold hold) in queue.Held.Items())
        {
            difference.Write(_writer, position, hold.Message);
            _writer.SignedNumber((long)(hold.Holder - holder));
            _writer.SignedNumber(hold.UntilMs - until);
            (holder, until) = (hold.Holder, hold.UntilMs);
            yield return default;
        }

        (ulong last, OriginPages.Reference? previous) = (0, null);
        foreach ((ulong position, OriginPages.Reference reference) in queue.Origins.Items())
        {
            // A length of 0 means that the message shares the origin of the previous message.
            bool isShared = previous is { } before && reference.Continues(before);
            ReadOnlyMemory<byte> encoded = isShared ? default : reference.Origin.Encoded;
            _writer.SignedNumber((long)(position - last));
            _writer.Number(encoded.Length);
            _writer.Bytes(encoded.Span);
            (last, previous) = (position, reference);
            yield return default;
        }

        if (features.PacksMessages)
        {
            _writer.Flags(queue.PackedReady is not null, queue.PackedParked is not null, queue.Packing != default);
        }

        if (queue.Packing != default)
        {
            queue.Packing.Write(_writer);
        }

        foreach (Step step in Records(queue.PackedReady).Concat(Records(queue.PackedParked)).Concat(Records(queue.Ids)))
        {
            yield return step;
        }
    }

    private IEnumerable<Step> Records(CapturedBlocks? packed)
    {
        if (packed is null)
        {
            yield break;
        }

        BlockRecords.WriteHead(_writer, packed);
        foreach ((ulong start, Block stored) in packed.Blocks.Items())
        {
            Block block = features.ScrubsBlocks ? BlockScrubber.Scrub(start, stored, _blockWriter) : stored;
            BlockRecords.Write(_writer, start, block);
            for (int at = 0; at < block.Encoded.Length; at += BlockRecords.PieceBytes)
            {
                _writer.Bytes(block.Encoded.AsSpan(at, Math.Min(block.Encoded.Length - at, BlockRecords.PieceBytes)));
                yield return default;
            }
        }
    }

    private IEnumerable<Step> Records(CapturedKeys[] generations)
    {
        _writer.Number(generations.Length);
        yield return default;
        foreach (CapturedKeys generation in generations)
        {
            _writer.Number(generation.ExpiresMs);
            _writer.Number(generation.Owners.Length);
            foreach ((uint host, long keys) in generation.Owners)
            {
                _writer.Number(host);
                _writer.Number(keys);
            }

            yield return default;
            foreach ((ulong place, KeyRecord record) in generation.Records.Items())
            {
                _writer.UInt64(place);
                _writer.UInt64(record.Value);
                _writer.UInt32(record.SmallValue);
                _writer.UInt32(record.Check);
                _writer.UInt64(record.ExpiryAndRequest);
                yield return default;
            }
        }
    }

    /// <summary>Marks the end of a record.</summary>
    private readonly record struct Step;
}
