namespace RaftMQ.Queues.Snapshots;

/// <summary>Reads what <see cref="SnapshotEncoder"/> wrote, and rebuilds the derived state.</summary>
internal sealed class SnapshotDecoder(
    IEnumerator<ReadOnlyMemory<byte>> chunks, ClusterFeatures features, Action<long, EngineLimits>? checkSize)
{
    private readonly EngineState _state = new() { Features = features };
    private readonly HashSet<uint> _deletedQueues = [];
    private ReadOnlyMemory<byte> _chunk;
    private int _offset;

    private delegate T Read<T>(ref PayloadReader reader);

    /// <exception cref="FormatException">The bytes are damaged.</exception>
    public EngineState Decode()
    {
        Require(
            Next((ref PayloadReader reader) => reader.Byte()) == SnapshotEncoder.Format,
            "its format is not known to this program");
        EngineRecord engine = Next(EngineRecord.Read);
        checkSize?.Invoke(engine.MemoryBytes, engine.Limits);
        engine.Restore(_state);
        (long runs, long hosts, long exchanges, long policies) = (NextCount(), NextCount(), NextCount(), NextCount());
        (long consumers, long queues, long bindings) = (NextCount(), NextCount(), NextCount());
        for (long i = 0; i < runs; i++)
        {
            _state.Runs.Set(Next(RunFormat.Read));
        }

        for (long i = 0; i < hosts; i++)
        {
            (VirtualHostInfo host, uint servedLast) = Next(TopologyRecord.ReadHost);
            _state.VirtualHosts.SetServedLast(_state.VirtualHosts.Set(host), servedLast);
        }

        for (long i = 0; i < policies; i++)
        {
            _state.Policies.Add(Next(Policy.Read));
        }

        for (long i = 0; i < exchanges; i++)
        {
            Exchange exchange = Next((ref PayloadReader reader) => Exchange.Read(ref reader, _state));
            Require(
                _state.Topology.Find(exchange.Id) is null
                    && (exchange.IsDeleted || _state.Topology.Find(exchange.VirtualHost, exchange.Name) is null),
                "an exchange is there twice");
            _state.Topology.Add(exchange);
        }

        for (long i = 0; i < consumers; i++)
        {
            PayloadReader reader = Begin();
            ulong id = reader.UInt64();
            var record = new ConsumerRecord(
                reader.UInt64(), reader.UInt64(), reader.UInt64(), (long)reader.UInt64(), reader.UInt64(), reader.UInt64(),
                reader.UInt64());
            End(reader);
            Consumer consumer = record.Restore(id);
            Require(ConsumerRecord.Of(consumer) == record, "a consumer has unknown bits");
            Require(_state.Consumers.Find(consumer.Id) is null, "a consumer is there twice");
            _state.Consumers.Add(consumer);
        }

        for (long i = 0; i < queues; i++)
        {
            ReadQueue();
        }

        for (long i = 0; i < bindings; i++)
        {
            Binding? binding = Next((ref PayloadReader reader) => TopologyRecord.ReadBinding(ref reader, _state));
            bool isNew = binding is not null && _state.Topology.Find(binding.Identity) is null;
            Require(isNew, "a binding leads nowhere or is there twice");
            _state.Topology.Add(binding!);
        }

        ReadKeys(_state.RequestKeys);
        _state.Accounts = IsAtEnd() ? Accounts.Empty : ReadAccounts();
        Require(IsAtEnd(), "something follows its end");
        RebuildIndexes();
        Require(_state.MemoryBytes == engine.MemoryBytes, "its size is not the one that it states");
        return _state;
    }

    private void ReadQueue()
    {
        Queue queue = Next(QueueRecord.Read).Restore(_state);
        Require(
            _state.Queues.Find(queue.Id) is null
                && (queue.IsDeleted ? _deletedQueues.Add(queue.Id) : _state.Queues.Find(queue.Name) is null),
            "a queue is there twice");
        _state.Queues.Add(queue);
        ReadGroupsAndOffsets(queue);
        (long ready, long held, long origins) = (NextCount(), NextCount(), NextCount());
        var difference = default(MessageDelta);
        ulong before = 0;
        for (long i = 0; i < ready; i++)
        {
            PayloadReader reader = Begin();
            Message message = difference.Read(ref reader, out ulong position);
            End(reader);
            Require(i == 0 || position > before, "a message is there twice, or out of order");
            before = position;
            queue.Messages.AddReady(position, message);
            queue.Messages.CountNew(message);
        }

        difference = default;
        (ulong holder, long until) = (0, 0);
        for (long i = 0; i < held; i++)
        {
            PayloadReader reader = Begin();
            Message message = difference.Read(ref reader, out ulong position);
            holder += (ulong)reader.SignedNumber();
            until += reader.SignedNumber();
            End(reader);
            Require(!queue.Messages.TryGet(position, out _), "a message is there twice");
            Require(holder != Holder.Blocked || queue.Messages.Groups?.Find(position) is not null, "a group is missing");
            queue.Messages.AddHeld(position, message, holder, until);
            queue.Messages.CountNew(message);
            if (!queue.IsDeleted && _state.Consumers.Find(holder) is { } consumer)
            {
                consumer.Held++;
                consumer.ProgressAtMs = _state.NowMs;
                consumer.HoldsAlone = message.IsAlone;
            }
        }

        ReadOrigins(queue, origins);
        ReadKeys(queue.Ids);
    }

    private void ReadGroupsAndOffsets(Queue queue)
    {
        (long members, long offsets) = (NextCount(), NextCount());
        for (ulong position = 0; members > 0; members--)
        {
            PayloadReader reader = Begin();
            position += (ulong)reader.SignedNumber();
            var member = new GroupMember(reader.UInt64());
            End(reader);
            Require(queue.Messages.Groups?.Find(position) is null, "a message has two groups");
            queue.Messages.AddGroup(position, member);
        }

        for (; offsets > 0; offsets--)
        {
            (Utf8Text name, long offset) = Next((ref PayloadReader reader) => (reader.Text(), reader.Number(long.MaxValue)));
            queue.Offsets = queue.Offsets.With(queue.Id, name, offset);
        }
    }

    private void ReadOrigins(Queue queue, long count)
    {
        (ulong position, ulong run, Origin? origin) = (0, 0, null);
        for (long i = 0; i < count; i++)
        {
            PayloadReader reader = Begin();
            position += (ulong)reader.SignedNumber();
            int length = (int)reader.Number(int.MaxValue);
            (run, origin) = length == 0 ? (run, origin) : (position, Origin.Read(reader.Bytes(length)));
            End(reader);
            Require(
                origin is not null && queue.Messages.TryGet(position, out StoredMessage stored) && stored.Message.HasOrigin,
                "an origin belongs to no message");
            queue.Messages.AddOrigin(position, new OriginPages.Reference(origin!, run));
        }
    }

    private void ReadKeys(KeyTable table)
    {
        for (long generations = NextCount(); generations > 0; generations--)
        {
            KeyTable.Generation generation = table.Begin(NextCount());
            long count = 0;
            for (long owners = NextCount(); owners > 0; owners--)
            {
                (uint host, long keys) = (Next((ref PayloadReader reader) => reader.SmallNumber()), NextCount());
                table.Count(_state.VirtualHosts.FindOrDeleted(host), keys);
                count += keys;
            }

            for (long i = 0; i < count; i++)
            {
                PayloadReader reader = Begin();
                ulong place = reader.UInt64();
                var record = new KeyRecord(reader.UInt64(), reader.UInt32(), reader.UInt32(), reader.UInt64());
                End(reader);
                Require(!generation.Records.TryGet(place, out _), "a key is there twice");
                generation.Records.Add(place, record);
            }
        }
    }

    private Accounts ReadAccounts()
    {
        Accounts accounts = Accounts.Empty with
        {
            Version = NextCount(),
            HasHadFirstAdmin = Next((ref PayloadReader reader) => reader.Flag()),
            HasHadGuest = Next((ref PayloadReader reader) => reader.Flag()),
        };
        (long users, long permissions, long topics, long tokens) = (NextCount(), NextCount(), NextCount(), NextCount());
        for (long i = 0; i < users; i++)
        {
            accounts = accounts.With(Next(User.Read));
        }

        for (long i = 0; i < permissions; i++)
        {
            accounts = accounts.With(Next(Permission.ReadFrom));
        }

        for (long i = 0; i < topics; i++)
        {
            accounts = accounts.With(Next(TopicPermission.ReadFrom));
        }

        for (long i = 0; i < tokens; i++)
        {
            accounts = accounts.With(Next(Token.Read));
        }

        return accounts;
    }

    private void RebuildIndexes()
    {
        foreach (Consumer consumer in _state.Consumers.InOrder())
        {
            Queue? queue = _state.Queues.Find(consumer.Queue);
            Require(queue is not null, "a consumer has no queue");
            queue!.Consumers.Add(consumer);
        }

        foreach (Queue queue in _state.Queues.InOrder)
        {
            _state.Queues.Reindex(queue);
        }
    }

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
        Require(!IsAtEnd(), "it ends too early");
        return new PayloadReader(_chunk, _offset);
    }

    private void End(in PayloadReader reader)
    {
        Require(reader.IsValid, "a record is not whole");
        _offset = reader.Offset;
    }

    private bool IsAtEnd()
    {
        while (_offset == _chunk.Length)
        {
            if (!chunks.MoveNext())
            {
                return true;
            }

            (_chunk, _offset) = (chunks.Current, 0);
        }

        return false;
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
        {
            throw new FormatException("the snapshot of the queues is damaged: " + problem);
        }
    }
}
