namespace RaftMQ.Queues.Snapshots;

/// <summary>
/// Reads what <see cref="SnapshotEncoder"/> wrote, chunk by chunk, and rebuilds the derived state. A restore and a
/// <see cref="SnapshotCheck"/> both use this class. The decoder validates references with small indexes of its own, and not with
/// the state. So a check applies the same rules as a restore, although the check keeps almost nothing.
/// </summary>
/// <param name="isDryRun">Whether each record only adds to the hash and the size of the state, and is then forgotten.</param>
internal sealed partial class SnapshotDecoder(ClusterFeatures features, bool isDryRun, StateLimit? limit = null)
{
    private readonly EngineState _state = new(storesItems: !isDryRun) { Features = features };
    private readonly HashSet<(NameKind Kind, uint Host, KeyHash Name)> _names = [];
    private readonly Dictionary<uint, (uint Host, ExchangeType Type)> _exchanges = new(KeyedHash.ComparerOf<uint>());
    private readonly HashSet<uint> _queues = new(KeyedHash.ComparerOf<uint>());
    private IEnumerator<Step>? _records;
    private ReadOnlyMemory<byte> _chunk;
    private int _offset;

    /// <summary>The memory of the whole state with its trash, as the snapshot states it.</summary>
    private long _statedBytes;

    /// <summary>The part of the state hash that belongs to the queues, offsets and bindings of a dry run.</summary>
    private ulong _hashOfForgotten;
    private Pair _lastWaiter;
    private Utf8Text _lastReader;

    /// <summary>The state from which the chunks come, if the new state borrows its pages.</summary>
    private CapturedState? _lender;

    private delegate T Read<T>(ref PayloadReader reader);

    /// <summary>Names are unique for each kind and virtual host.</summary>
    private enum NameKind
    {
        Policy,
        OperatorPolicy,
        Exchange,
        Queue,
        DelayQueue,
        Binding,
    }

    /// <summary>Only the blocks of later entries are decoded in full. The hash of the state covers the bytes of all.</summary>
    public ulong VerifiedUpTo { get; init; } = ulong.MaxValue;

    private bool IsAtEndOfChunk => _offset == _chunk.Length;

    /// <summary>A decoder for the chunks of this snapshot. Its state shares the messages and keys with the snapshot.</summary>
    public static SnapshotDecoder BorrowingFrom(EngineSnapshot snapshot)
    {
        var decoder = new SnapshotDecoder(snapshot.Features, isDryRun: false) { _lender = snapshot.Captured };
        decoder._state.Memory.Versions.BeginBorrowing();
        return decoder;
    }

    /// <summary>Decodes the next chunk. The decoder does not read the chunk after this call.</summary>
    /// <exception cref="FormatException">The chunk is invalid.</exception>
    public void Add(ReadOnlyMemory<byte> chunk)
    {
        _chunk = chunk;
        _offset = 0;
        while (!IsAtEndOfChunk)
        {
            Require(TryReadRecord(), "something follows its end");
        }

        RequireMemory(_isSkipping ? 0 : _state.MemoryBytesWithTrash - _unloadedBytes);
    }

    /// <summary>Call after the last chunk. The result of a dry run is no usable state.</summary>
    /// <exception cref="FormatException">The state is incomplete, or has another hash.</exception>
    public EngineState Complete(ulong stateHash)
    {
        Require(!TryReadRecord(), "it ends too early");
        ulong actual = new StateHash(_state).Update() + _hashOfForgotten;
        Require(actual == stateHash, $"it has the hash {actual:x16}, not {stateHash:x16}");
        return _state;
    }

    private bool TryReadRecord()
    {
        try
        {
            return (_records ??= Records().GetEnumerator()).MoveNext();
        }
        catch (SystemException failure) when (failure is not (FormatException or OutOfMemoryException))
        {
            // A collection of the state has refused the record, for example because of an invariant.
            throw Invalid(failure.Message, failure);
        }
    }

    /// <summary>Reads all records lazily. The enumeration pauses wherever the encoder may end a chunk.</summary>
    private IEnumerable<Step> Records()
    {
        byte format = Next((ref PayloadReader reader) => reader.Byte());
        bool hasTrash = format == SnapshotEncoder.FormatWithTrash;
        bool isExtended = format == SnapshotEncoder.ExtendedFormat || hasTrash;
        Require(format == SnapshotEncoder.Format || isExtended, "its format is not known to this program");
        SnapshotScalars engine = Next(SnapshotScalars.Read);
        engine.Restore(_state);
        _statedBytes = engine.MemoryBytes;
        RequireMemory(hasTrash ? 0 : _statedBytes);
        long runs = NextCount();
        long hosts = NextCount();
        long exchanges = NextCount();
        long policies = NextCount();
        long consumerCount = NextCount();
        long queues = NextCount();
        long bindings = NextCount();
        long pools = isExtended ? NextCount() : 0;
        long waiters = isExtended ? NextCount() : 0;
        _state.Trash.NextId = hasTrash ? Next((ref PayloadReader reader) => reader.SmallNumber()) : 1;
        long trash = hasTrash ? NextCount() : 0;
        yield return default;

        IEnumerable<Step>[] sections =
        [
            Repeat(runs, () => _state.Runs.Set(Next(RunFormat.Read))),
            Repeat(hosts, ReadHost),
            Repeat(policies, ReadPolicy),
            Repeat(exchanges, ReadExchange),
            Repeat(pools, ReadPool),
            Repeat(consumerCount, ReadConsumer),
            Queues(queues),
            Repeat(waiters, ReadWaiter),
            Bindings(bindings),
            TrashEntries(trash),
            Keys(_state.RequestKeys, _lender?.RequestKeys),
            AccountRecords(),
            ImportRecords(),
        ];
        foreach (Step step in sections.SelectMany(section => section))
        {
            yield return step;
        }

        Require(_state.VirtualHosts.Used(Resource.Consumers) == consumerCount, "a consumer has no queue");
        Require(_state.MemoryBytesWithTrash == engine.MemoryBytes, "its size is not the one that it states");
        RestorePools();
    }

    private void RequireMemory(long bytes)
    {
        if (limit?.Allows(bytes, _state.Limits, features) == false)
        {
            throw limit.Refusal(_statedBytes, _state.Limits);
        }
    }

    private void ReadHost()
    {
        (VirtualHostInfo host, uint servedLast) = Next(TopologyRecord.ReadHost);
        _state.VirtualHosts.SetServedLast(_state.VirtualHosts.Set(host), servedLast);
    }

    private void ReadPolicy()
    {
        Policy policy = Next(Policy.Read);
        NameKind kind = policy.IsOperator ? NameKind.OperatorPolicy : NameKind.Policy;
        Require(TryAddName(kind, policy.VirtualHost, policy.Name), "a policy is there twice");
        if (isDryRun)
        {
            _state.Policies.Count(policy, 1);
        }
        else
        {
            _state.Policies.Add(policy);
        }
    }

    /// <summary>The policy that a queue or an exchange names; null for an empty name.</summary>
    private Policy? PolicyOf(NameKind kind, uint host, Utf8Text name, bool mayBeMissing = false)
    {
        if (name.IsEmpty)
        {
            return null;
        }

        Require(mayBeMissing || _names.Contains((kind, host, KeyHash.Of(name.Bytes.Span))), "a policy is missing");
        return _state.Policies.Find(host, name, kind == NameKind.OperatorPolicy) ?? Policy.Placeholder(host, name.Copy());
    }

    private void ReadExchange()
    {
        (Exchange exchange, Utf8Text policy) = Next((ref PayloadReader reader) => Exchange.Read(ref reader, _state));

        // Release 0.1.0 wrote snapshots in which a deleted exchange names a deleted policy. The name is part of the hash.
        exchange.Policy = PolicyOf(NameKind.Policy, exchange.VirtualHost, policy, mayBeMissing: exchange.IsDeleted);
        Require(
            _exchanges.TryAdd(exchange.Id, (exchange.VirtualHost, exchange.Settings.Type))
                && (exchange.IsDeleted || TryAddName(NameKind.Exchange, exchange.VirtualHost, exchange.Name)),
            "an exchange is there twice");
        if (isDryRun)
        {
            _state.Topology.Count(exchange, 1);
        }
        else
        {
            _state.Topology.Add(exchange);
        }
    }

    private void ReadPool()
    {
        (ulong id, PrefetchPoolRecord record) = Next((ref PayloadReader reader) =>
            (reader.UInt64(), new PrefetchPoolRecord(reader.Number(Subscribe.MaxPrefetch), reader.UInt64())));
        Require(_state.Pools.Find(id) is null, "a prefetch pool is there twice");
        _state.Pools.Add(id, record);
    }

    /// <summary>Derives the state of the prefetch pools, which depends on the messages of several queues.</summary>
    private void RestorePools()
    {
        foreach (Consumer consumer in _state.Consumers.Unordered.Where(each => each.Pool is not null))
        {
            consumer.Pool!.Consumers++;
            consumer.Pool.Held += consumer.HeldInPool;
            if (consumer.IsWaiting)
            {
                _state.Pools.IndexWaiting(consumer);
            }
        }

        foreach (PrefetchPool pool in _state.Pools.Unordered)
        {
            Require(pool.Consumers > 0, "a prefetch pool has no consumer");
            pool.Called = pool.IsFull || isDryRun ? null : _state.Pools.NextWaiting(pool);
            if (pool.Called is { } called)
            {
                Queue queue = _state.Queues.Find(called.Queue)!;
                queue.Consumers.Update(called);
                _state.Queues.Reindex(queue);
            }
        }
    }

    private void ReadConsumer()
    {
        PayloadReader reader = Begin();
        ulong id = reader.UInt64();
        var record = new ConsumerRecord(
            reader.UInt64(), reader.UInt64(), reader.UInt64(), (long)reader.UInt64(), reader.UInt64(), reader.UInt64(),
            reader.UInt32(), reader.UInt32());
        End(reader);
        Consumer consumer = record.Restore(id);
        consumer.Pool = record.Pool == 0 ? null : _state.Pools.Find(Holder.Of(Holder.RunOf(id), record.Pool));
        Require(consumer is not { IsWaiting: true, Pool: null }, "a consumer waits in no prefetch pool");
        Require(ConsumerRecord.Of(consumer) == record, "a consumer has unknown bits");
        Require(_state.Consumers.Find(consumer.Id) is null, "a consumer is there twice");
        _state.Consumers.Add(consumer);
    }

    private IEnumerable<Step> Bindings(long count)
    {
        long lastId = -1;
        for (long i = 0; i < count; i++)
        {
            BindingRecord record = Next(BindingRecord.Read);
            bool hasTarget = record.ToExchange ? _exchanges.ContainsKey(record.Target) : _queues.Contains(record.Target);
            Require(_exchanges.TryGetValue(record.Source, out var source) && hasTarget, "a binding leads nowhere");
            Require(HashWeight.IsAllowed(source.Type, record.RoutingKey, _state.Features), "a binding has an invalid weight");
            Utf8Text identity = record.Identity();
            Require(record.Id > lastId && TryAddName(NameKind.Binding, source.Host, identity), "a binding is there twice");
            lastId = record.Id;
            if (isDryRun)
            {
                int bytes = Binding.MemoryBytesOf(record.RoutingKey, record.Arguments, identity.Bytes.Length);
                _state.VirtualHosts.CountForCluster(Resource.MemoryBytes, bytes);
                _hashOfForgotten += Topology.HashOfBinding(record.Id, identity, record.Maker);
            }
            else
            {
                _state.Topology.Add(record.Restore(_state));
            }

            yield return default;
        }
    }

    private IEnumerable<Step> Keys(KeyTable table, CapturedKeys[]? lender)
    {
        long generations = NextCount();
        yield return default;
        for (; generations > 0; generations--)
        {
            KeyTable.Generation generation = table.Begin(NextCount());
            generation.Records.Borrow(lender?[table.Generations.Count - 1].Records ?? default);
            long count = 0;
            for (long owners = NextCount(); owners > 0; owners--)
            {
                uint host = Next((ref PayloadReader reader) => reader.SmallNumber());
                long keys = NextCount();
                table.Count(_state.VirtualHosts.FindOrDeleted(host), keys);
                count += keys;
            }

            yield return default;
            for (ulong? last = null; count > 0; count--)
            {
                (ulong place, KeyRecord record) = Next((ref PayloadReader reader) =>
                    (reader.UInt64(), new KeyRecord(reader.UInt64(), reader.UInt32(), reader.UInt32(), reader.UInt64())));
                Require(last is null || place > last, "a key is there twice, or out of order");
                last = place;
                generation.Records.Add(place, record);
                yield return default;
            }
        }
    }

    private IEnumerable<Step> AccountRecords()
    {
        // The accounts are optional. Add reads only while its chunk has bytes, so here the whole snapshot has ended.
        if (IsAtEndOfChunk)
        {
            yield break;
        }

        Accounts accounts = Accounts.Empty with
        {
            Version = NextCount(),
            HasHadFirstAdmin = Next((ref PayloadReader reader) => reader.Flag()),
        };
        (bool hasHadGuest, bool hasLostAdminPassword) = Next((ref PayloadReader reader) => reader.Flags());
        accounts = accounts with { HasHadGuest = hasHadGuest, HasLostAdminPassword = hasLostAdminPassword };
        IEnumerable<Step> users = Repeat(NextCount(), () => accounts = accounts.With(Next(User.Read)));
        IEnumerable<Step> permissions = Repeat(NextCount(), () => accounts = accounts.With(Next(Permission.ReadFrom)));
        IEnumerable<Step> topics = Repeat(NextCount(), () => accounts = accounts.With(Next(TopicPermission.ReadFrom)));
        IEnumerable<Step> tokens = Repeat(NextCount(), () => accounts = accounts.With(Next(Token.Read)));
        yield return default;
        foreach (Step step in users.Concat(permissions).Concat(topics).Concat(tokens))
        {
            yield return step;
        }

        _state.Accounts = accounts;
    }

    private IEnumerable<Step> ImportRecords()
    {
        // This section is optional, like the accounts.
        for (long left = IsAtEndOfChunk ? 0 : NextCount(); left > 0; left--)
        {
            uint node = Next((ref PayloadReader reader) => reader.SmallNumber());
            byte[] fingerprints = new byte[Next((ref PayloadReader reader) => reader.Number(RecordImport.MaxBytes))];
            yield return default;
            for (int start = 0; start < fingerprints.Length; start += SnapshotEncoder.FingerprintPartBytes)
            {
                int length = Math.Min(fingerprints.Length - start, SnapshotEncoder.FingerprintPartBytes);
                Next((ref PayloadReader reader) => reader.Bytes(length)).CopyTo(fingerprints.AsMemory(start));
                yield return default;
            }

            _state.ImportHistory = _state.ImportHistory.With(new RecordImport(node, fingerprints));
        }
    }

    private static IEnumerable<Step> Repeat(long count, Action readRecord)
    {
        for (long i = 0; i < count; i++)
        {
            readRecord();
            yield return default;
        }
    }

    /// <summary>Reads small records. For speed, one step reads all records that the current chunk has.</summary>
    private IEnumerable<Step> Repeat(long count, MessageDecoder.ReadRecord readRecord)
    {
        while (count > 0)
        {
            PayloadReader reader = Begin();
            for (; count > 0 && !IsAtEndOfChunk; count--)
            {
                readRecord(ref reader);
                End(reader);
            }

            yield return default;
        }
    }

    private bool TryAddName(NameKind kind, uint host, Utf8Text name) => _names.Add((kind, host, KeyHash.Of(name.Bytes.Span)));

    private long NextCount() => Next((ref PayloadReader reader) => reader.Number(long.MaxValue));

    private T Next<T>(Read<T> read)
    {
        PayloadReader reader = Begin();
        T value = read(ref reader);
        End(reader);
        return value;
    }

    private PayloadReader Begin()
    {
        Require(!IsAtEndOfChunk, "it ends too early");
        return new PayloadReader(_chunk, _offset);
    }

    private void End(in PayloadReader reader)
    {
        Require(reader.IsValid, "a record is not whole");
        _offset = reader.Offset;
    }

    internal static void Require([DoesNotReturnIf(false)] bool condition, string problem)
    {
        if (!condition)
        {
            throw Invalid(problem);
        }
    }

    private static FormatException Invalid(string problem, Exception? cause = null) =>
        new("the state of the queues is invalid: " + problem, cause);

    /// <summary>Marks a place at which a chunk may end.</summary>
    private readonly record struct Step;
}
