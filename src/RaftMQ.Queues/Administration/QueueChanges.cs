namespace RaftMQ.Queues.Administration;

internal sealed class QueueChanges(EngineState state, RequestScope scope, QueueRemoval removal, Trashing trashing)
{
    public RequestResult Execute(in DeclareQueue declare)
    {
        if (Check(declare, out SettingLayers layers) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue? queue = state.Queues.Find(declare.Queue);
        bool isNew = queue is null;
        if (queue is null)
        {
            // Copy the name, so that it does not keep the whole entry in memory.
            var name = new QueueName(declare.Queue.Utf8.ToArray(), declare.Queue.VirtualHost);
            VirtualHostState host = state.VirtualHosts.Find(name.VirtualHost)!;
            queue = new Queue(state.Memory, host, state.Queues.FreeId, name, OwnerOf(declare), layers)
            {
                OwningUser = declare.OwningUser,
            };
            state.AddNew(queue);
        }
        else if (!ReferenceEquals(layers, queue.Layers))
        {
            queue.Layers.After(declare.Declaration, out SettingChanges changes);
            state.Events.OnChanged(queue, new ChangeQueue(queue.Name, changes));
            trashing.ChangeSettings(queue, layers);
        }

        if (queue is { HadConsumer: true, Settings.AutoDelete: true })
        {
            queue.KeptUntilMs = state.NowMs + EngineLimits.SubscribeGraceMs;
        }

        queue.UsedAtMs = state.NowMs;
        scope.Change(queue);
        return new RequestResult { Declared = new(queue.Id, isNew) };
    }

    /// <summary>
    /// The result of a declaration that would change nothing; otherwise null. A declaration is also a use of its queue, and
    /// that matters for a queue that expires or is deleted automatically.
    /// </summary>
    public RequestResult? ResultOfRepetition(in DeclareQueue declare) =>
        state.Queues.Find(declare.Queue) is { Owner: 0, Settings: { AutoDelete: false, ExpiresUnusedMs: 0 } } queue
        && declare.Owner == 0 && queue.Layers.Declaration.Arguments.Encoded.Length <= QueueEngine.MaxRepetitionBytes
        && !Check(declare, out SettingLayers layers).IsRefused && ReferenceEquals(layers, queue.Layers)
            ? new RequestResult { Declared = new(queue.Id, IsNew: false) }
            : null;

    public RequestResult Check(QueueName name, uint session) => new()
    {
        Refusal = state.Queues.Find(name) is not { } queue ? Refusal.NoSuchQueue
            : queue.IsLockedFor(scope.Run, session) ? Refusal.Locked
            : Refusal.None,
    };

    /// <summary>
    /// Like <see cref="Check(QueueName, uint)"/>, for a request that removes messages. An operator, who has no session, may also
    /// remove those of MQTT.
    /// </summary>
    public RequestResult CheckToRemove(QueueName name, uint session) =>
        session == 0 && state.Queues.Find(name) is { Traits.OperatorsBypassLock: true } ? default : Check(name, session);

    public RequestResult Execute(in PauseQueue pause)
    {
        if (CheckNoStream(pause.Queue) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(pause.Queue)!;
        if (queue.IsPaused != pause.IsPaused)
        {
            state.Events.OnChanged(pause.IsPaused ? EventKind.Paused : EventKind.Resumed, queue);
        }

        queue.IsPaused = pause.IsPaused;
        scope.Change(queue);
        return new RequestResult { Declared = new(queue.Id, false) };
    }

    public RequestResult Execute(in MuteWarnings mute)
    {
        if (state.Queues.Find(mute.Subject) is not { } queue)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        queue.Muted = mute.After(queue.Muted);
        scope.Change(queue);
        return new RequestResult { Declared = new(queue.Id, false) };
    }

    /// <summary>Refuses a queue that does not exist, is exclusive to another session, or is a stream.</summary>
    public RequestResult CheckNoStream(QueueName name, uint session = 0) =>
        Check(name, session) is { IsRefused: true } refused ? refused
            : new RequestResult { Refusal = state.Queues.Find(name)!.IsStream ? Refusal.IsStream : Refusal.None };

    public RequestResult Execute(in ChangeQueue change)
    {
        if (Check(change.Queue, change.Session) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(change.Queue)!;
        SettingLayers layers = queue.Layers.With(change.Changes, change.Removed);
        scope.Work += Work.Definition + ((layers.Overrides.Count + change.Removed.Count) * Work.Message);
        int bytes = QueueTable.MemoryBytesOf(queue.Name, layers) - QueueTable.MemoryBytesOf(queue.Name, queue.Layers);
        if (state.CheckMemory(queue.Host, bytes, Growth.Definition) is { IsRefused: true } tooLarge)
        {
            return tooLarge;
        }

        if (!change.IsEmpty)
        {
            state.Events.OnChanged(queue, change);
        }

        queue.UsedAtMs = change.IsEmpty ? state.NowMs : queue.UsedAtMs;
        trashing.ChangeSettings(queue, layers);
        return new RequestResult { Declared = new(queue.Id, IsNew: false) };
    }

    public RequestResult Execute(in DeleteQueue delete)
    {
        if (Check(delete) is { IsRefused: true } refused)
        {
            return refused;
        }

        Queue queue = state.Queues.Find(delete.Queue)!;
        long messages = delete.IgnoresDelivered ? queue.Messages.Waiting : queue.Messages.Count;
        var result = new RequestResult { QueueDeleted = new(queue.Id, int.CreateSaturating(messages)) };
        removal.Remove(queue, delete.IfDormant ? EventCause.Unused : EventCause.None, delete.IsPermanent);
        return result;
    }

    public RequestResult Execute(in StoreOffset store)
    {
        scope.Work += Work.Definition;
        if (state.Queues.Find(store.Queue) is not { } queue || (store.QueueId != 0 && store.QueueId != queue.Id))
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        long next = (long)queue.NextSequence - 1;
        bool isNew = queue.Offsets.Find(store.Reader) is null;
        RequestResult refused = store.Offset switch
        {
            _ when !queue.IsStream => new RequestResult { Refusal = Refusal.NotStream },
            { } offset when offset > next => new RequestResult { Refusal = Refusal.OffsetAfterEnd, Limit = next },
            null when isNew => new RequestResult { Refusal = Refusal.NoSuchOffset },
            _ => isNew ? state.CheckDefinition(queue.Host, Resource.Offsets, 1, StoredOffsets.BytesOf(store.Reader)) : default,
        };
        if (refused.IsRefused)
        {
            return refused;
        }

        queue.Offsets = queue.Offsets.With(queue.Id, store.Reader, store.Offset);
        scope.Change(queue);
        return new RequestResult { Declared = new(queue.Id, isNew) };
    }

    /// <summary>
    /// All new values are derived from the index of the entry, which a restore derives from the date. So a second restore of the
    /// same backup does not repeat the values of the first restore.
    /// </summary>
    public RequestResult SkipIds()
    {
        foreach (Queue queue in state.Queues.InOrder)
        {
            // 16 messages for each possible entry: 1.6 million a second. The result is below 2⁵³, so JSON represents it exactly.
            ulong next = Math.Max(16 * state.LastIndex, queue.NextSequence + 1);
            queue.Gaps = queue.IsStream ? queue.Gaps.With((long)queue.NextSequence - 1, (long)next - 1) : queue.Gaps;
            queue.NextSequence = next;
            state.Queues.Reindex(queue);
        }

        // These ids have only 32 bits, and wrap. So they cannot follow the date, and skip 2²⁷ to 2²⁸ values instead.
        uint skipped = (1U << 27) + (uint)(RecordHash.Of(HashSeeds.Engine, state.LastIndex) >> 37);
        state.Queues.NextId += skipped;
        state.Topology.NextBinding += skipped;
        return default;
    }

    /// <param name="layers">The layers that the queue has afterwards.</param>
    private RequestResult Check(in DeclareQueue declare, out SettingLayers layers)
    {
        scope.Work += declare.Declaration.WorkToRead + (declare.Overrides.Count * Work.Message);
        layers = new SettingLayers(declare.Declaration).With(declare.Overrides);
        if (!declare.Queue.IsValid || !state.VirtualHosts.Exists(declare.Queue.VirtualHost))
        {
            return new RequestResult { Refusal = declare.Queue.IsValid ? Refusal.NoSuchVirtualHost : Refusal.InvalidName };
        }

        if (state.Queues.Find(declare.Queue) is { } queue)
        {
            layers = queue.Layers;
            return Compare(declare, queue) is { IsRefused: true } refused ? refused : Redeclare(declare, queue, ref layers);
        }

        if (state.Features.HasMqtt && declare.Queue == MqttQueues.RetainedOf(declare.Queue.VirtualHost))
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        long steps = 0;
        layers = state.Policies.Apply(declare.Queue, layers, ref steps);
        scope.Work += steps;
        VirtualHostState host = state.VirtualHosts.Find(declare.Queue.VirtualHost)!;
        return declare.MustExist ? new RequestResult { Refusal = Refusal.NoSuchQueue }
            : state.CheckDefinition(host, Resource.Queues, 1, QueueTable.MemoryBytesOf(declare.Queue, layers));
    }

    /// <summary>Plans the new values of RaftMQ's own arguments. A client that may not create the queue changes nothing.</summary>
    private RequestResult Redeclare(in DeclareQueue declare, Queue queue, ref SettingLayers layers)
    {
        if (!state.Features.RedeclaresOwnArguments || declare.MustExist)
        {
            return default;
        }

        layers = layers.After(declare.Declaration, out _);
        if (layers.Declaration.TextBytes > QueueDeclaration.MaxArgumentBytes)
        {
            return new RequestResult { Refusal = Refusal.SettingsDiffer };
        }

        int bytes = QueueTable.MemoryBytesOf(queue.Name, layers) - QueueTable.MemoryBytesOf(queue.Name, queue.Layers);
        return bytes > 0 ? state.CheckMemory(queue.Host, bytes, Growth.Definition) : default;
    }

    /// <summary>Checks that an existing queue is what a declaration asks for.</summary>
    private RequestResult Compare(in DeclareQueue declare, Queue queue)
    {
        if (declare.MustBeNew || queue.Owner != OwnerOf(declare) || !queue.Traits.IsAddressable)
        {
            return new RequestResult { Refusal = declare.MustBeNew ? Refusal.QueueExists : Refusal.Locked };
        }

        (QueueDeclaration current, QueueDeclaration received) = (queue.Layers.Declaration, declare.Declaration);
        scope.Work += current.WorkToRead;
        if (received.HasPresets ? current.Type != received.Type
            : current.Difference(received, state.Features.ComparesOwnArguments) is not null)
        {
            return new RequestResult { Refusal = Refusal.SettingsDiffer };
        }

        // An override still counts if an operator policy caps it.
        QueueSettings uncapped = queue.Layers.Overrides.ApplyTo(queue.Settings);
        if (state.Features.KeepsRetryDelays && declare.Overrides.Names(QueueSetting.MaxRetryDelayMs)
            && !queue.Layers.Overrides.Names(QueueSetting.MaxRetryDelayMs))
        {
            uncapped = uncapped with { MaxRetryDelayMs = queue.Layers.LongestRetryDelayMs(state.Features) };
        }

        foreach ((SettingRow row, _) in declare.Overrides.Values)
        {
            if (!declare.Overrides.AgreesWith(uncapped, row.Setting))
            {
                return new() { Refusal = Refusal.SettingsDiffer, Setting = row.Setting, Limit = row.Get(uncapped) ?? -1 };
            }
        }

        return default;
    }

    private RequestResult Check(in DeleteQueue delete)
    {
        RequestResult checkedQueue = CheckToRemove(delete.Queue, delete.Session);
        if (checkedQueue.IsRefused)
        {
            return checkedQueue;
        }

        Queue queue = state.Queues.Find(delete.Queue)!;
        if (delete.IfDormant && !DormantSessions.IsDormant(queue, state.NowMs))
        {
            return new RequestResult { Refusal = Refusal.InUse };
        }

        // A shared subscription has members as long as it has its queue.
        return new RequestResult
        {
            Refusal = (delete.IfUnused && queue.Consumers.Subscribed > 0) || queue.Traits.EndsWithLastMember
                ? Refusal.InUse
                : delete.IfEmpty && queue.Messages.Count > (delete.IgnoresDelivered ? queue.Messages.Held : 0) ? Refusal.NotEmpty
                : Refusal.None,
        };
    }

    private ulong OwnerOf(in DeclareQueue declare) => declare.Owner == 0 ? 0 : Holder.Of(scope.Run, declare.Owner);
}
