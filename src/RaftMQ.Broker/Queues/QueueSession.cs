namespace RaftMQ.Broker.Queues;

public sealed class QueueSession(BrokerSession session)
{
    /// <summary>Creates a queue with the presets, or confirms that it exists with this type and these values.</summary>
    /// <param name="type">Null accepts an existing classic or quorum queue, and gives a new queue the default type.</param>
    /// <returns>Whether the queue is new.</returns>
    public async Task<bool> CreateAsync(QueueName queue, QueueType? type, SettingChanges overrides, string? key = null)
    {
        (QueueDeclaration declaration, SettingLayers layers) = await session.ReadAsync(state =>
        {
            QueueType? current = state.FindQueue(queue) is { Settings.IsStream: false } found ? found.Settings.Type : null;
            VirtualHostInfo host = state.VirtualHosts().Find(queue.VirtualHost) ?? default;
            var wanted = QueueDeclaration.WithPresets(type ?? current ?? session.VirtualHosts.DefaultQueueTypeOf(host));
            return (wanted, state.LayersOf(queue, wanted));
        });
        if (declaration.Type == layers.Declaration.Type)
        {
            RequireEffect(layers, overrides);
        }

        var declare = new DeclareQueue(queue, declaration) { Overrides = overrides };
        return (await ProblemException.WantingAsync(queue, session.ExecuteAsync(declare, Explained, key).AsTask()))
            .Reply.Declared.IsNew;

        Problem? Explained(in OperationResult result) =>
            result.Reply.Refusal == Refusal.SettingsDiffer && declaration.Type != layers.Declaration.Type
                ? Outcomes.OtherType($"{queue}", layers.Declaration.Type)
                : session.Usual($"{queue}")(result);
    }

    /// <summary>Creates a queue with the presets, which must be new and cannot be a stream.</summary>
    public async Task CreateTopicAsync(QueueName queue, string? key)
    {
        QueueType type = session.VirtualHosts.DefaultQueueTypeOf(await session.VirtualHosts.RefreshedAsync());
        var declaration = QueueDeclaration.WithPresets(type == QueueType.Stream ? QueueType.Classic : type);
        await session.ExecuteAsync(new DeclareQueue(queue, declaration) { MustBeNew = true }, $"{queue}", key);
    }

    /// <summary>Creates a queue of a definitions file with its overrides. An existing queue gets only the overrides.</summary>
    /// <param name="removed">The overrides that an existing queue loses.</param>
    public async Task ImportAsync(QueueName queue, SettingLayers layers, bool isNew, QueueSetting[] removed) => await (isNew
        ? session.ExecuteAsync(new DeclareQueue(queue, layers.Declaration) { Overrides = layers.Overrides }, $"{queue}")
        : session.ExecuteAsync(new ChangeQueue(queue, layers.Overrides) { Removed = removed }, $"{queue}"));

    /// <summary>Declares a queue by RabbitMQ's rules, with RabbitMQ's error texts.</summary>
    /// <param name="host">The virtual host. Its default queue type applies if the arguments name no type.</param>
    /// <returns>Whether the queue is new.</returns>
    public Task<bool> DeclareAsync(VirtualHostInfo host, Utf8Text name, FieldTable arguments, bool durable, bool autoDelete) =>
        DeclareAsync(
            host, name, arguments, (durable, autoDelete, Owner: 0), isServerNamed: false,
            (declare, explain) => session.ExecuteAsync(declare, explain));

    /// <summary>Checks that no other connection owns a queue, and counts as a use of the queue.</summary>
    public Task TouchAsync(QueueName queue) => ProblemException.WantingAsync(
        queue, session.ExecuteAsync(new ChangeQueue(queue, new SettingChanges(), session.OwnerId), $"{queue}").AsTask());

    /// <summary>Sets overrides of a queue, unless one of them cannot act.</summary>
    /// <returns>The effective settings. They differ from the overrides only where an operator policy caps a limit.</returns>
    public async Task<QueueSettings> OverrideAsync(QueueName queue, SettingChanges overrides, string? key = null)
    {
        SettingLayers? layers = await session.ReadAsync(state => state.FindQueue(queue)?.Layers);
        QueueSettings settings = layers is null ? overrides.ApplyTo(QueueSettings.Default) : RequireEffect(layers, overrides);
        await session.ExecuteAsync(new ChangeQueue(queue, overrides, session.OwnerId), $"{queue}", key);
        return settings;
    }

    /// <summary>Removes overrides of a queue. A setting without an override stays as it is.</summary>
    public async Task RemoveOverridesAsync(QueueName queue, QueueSetting[] settings, string? key = null) =>
        await session.ExecuteAsync(
            new ChangeQueue(queue, new SettingChanges(), session.OwnerId) { Removed = settings }, $"{queue}", key);

    /// <summary>Deletes a queue with its messages, and cancels its consumers. First lets its dead letters leave.</summary>
    public async Task<Removed> DeleteAsync(QueueName queue, DeleteQueueOptions options, string? key = null)
    {
        await RequireOwnAsync(queue);
        var delete = new DeleteQueue(queue, session.OwnerId)
        {
            IfEmpty = options.IfEmpty,
            IfUnused = options.IfUnused,
            IgnoresDelivered = options.IgnoresDelivered,
            IsPermanent = options.IsPermanent,
        };
        await session.Caller.RequireAsync(delete, session.Aborted);
        await session.DeadLetters.WaitAsync(queue);
        (uint id, int messages) = (await session.ExecuteAsync(delete, $"{queue}", key)).Reply.QueueDeleted;
        return new Removed(messages, id, options.IsPermanent ? null : TrashCause.QueueDeleted);
    }

    /// <summary>Deletes the messages that are in a queue now and that no consumer holds.</summary>
    /// <param name="isPermanent">Whether the messages bypass the trash.</param>
    public async Task<Removed> PurgeAsync(QueueName queue, bool includeParked, string? key = null, bool isPermanent = false)
    {
        await RequireOwnAsync(queue);
        (long messages, uint id) = await ExecuteInStepsAsync(queue, key, last => new PurgeQueue(queue, session.OwnerId)
        {
            QueueId = last.QueueId,
            Below = last.ContinueBelow,
            IncludesParked = includeParked,
            IsPermanent = isPermanent,
        });
        return new Removed(messages, id, isPermanent || messages == 0 ? null : TrashCause.Purged);
    }

    /// <summary>
    /// Refuses to remove messages from the MQTT session or shared subscription of another user. The permissions alone do not
    /// protect it, because each device that chooses its own client id may configure the queues of all sessions.
    /// </summary>
    internal async ValueTask RequireOwnAsync(QueueName queue)
    {
        RequireNoWills(queue);
        if (session is not ConnectedSession && session.Caller.Role != UserRole.Admin && queue.Utf8.Span.StartsWith("mqtt-"u8)
            && await session.ReadAsync(state => state.FindQueue(queue)) is { Role: not QueueRole.Ordinary } found
            && found.OwningUser != session.UserTag)
        {
            throw new ProblemException(Problem.Of(
                Reason.NotPermitted, $"\"{queue}\" belongs to the MQTT clients of other users",
                "only administrators, and the user who owns a session, may remove the queue or its messages"));
        }
    }

    /// <summary>The wills of all users wait together, so only administrators may see, send or remove them.</summary>
    internal void RequireNoWills(QueueName queue)
    {
        if (MqttQueues.HasWills(queue) && session.Caller.Role != UserRole.Admin)
        {
            throw new ProblemException(Problem.Of(
                Reason.NotPermitted, $"the messages that wait in \"{queue}\" are the wills of MQTT clients",
                "only administrators may see or change them"));
        }
    }

    /// <summary>Stops or resumes the deliveries of a queue. Needs the configure permission.</summary>
    public async Task PauseAsync(QueueName queue, bool isPaused, string? key = null) =>
        await session.ExecuteAsync(new PauseQueue(queue, isPaused), $"{queue}", key);

    /// <summary>Mutes or unmutes warnings about a queue or an exchange. Needs the configure permission.</summary>
    /// <inheritdoc cref="AccessOptions.ConsumerTimeoutMsOf"/>
    public long? ConsumerTimeoutMsOf(QueueInfo? queue) => session.Broker.Options.ConsumerTimeoutMsOf(queue);

    /// <inheritdoc cref="MuteWarnings"/>
    public async Task MuteAsync(QueueName subject, uint warnings, bool isMuted, string? key = null) => await session.ExecuteAsync(
        new MuteWarnings(subject, warnings, isMuted),
        subject.IsOfExchange ? session.OfExchange(new(subject.Utf8)) : session.Usual($"{subject}"), key);

    /// <summary>Makes the parked messages of a queue ready again.</summary>
    /// <param name="toSource">Whether to send the queue's dead letters back to their source queues instead.</param>
    /// <returns>The number of moved messages.</returns>
    public async Task<long> RedriveAsync(QueueName queue, bool toSource, string? key = null) => (await ExecuteInStepsAsync(
        queue, key, last => new RedriveQueue(queue, session.OwnerId)
        {
            ToSource = toSource,
            QueueId = last.QueueId,
            Below = last.ContinueBelow,
            From = last.ContinueFrom,
        })).Messages;

    /// <summary>The settings and counts of a queue; null if the queue does not exist.</summary>
    public async Task<QueueInfo?> FindAsync(QueueName queue) => (await FindWithStatisticsAsync(queue))?.Queue;

    /// <summary>
    /// Like <see cref="FindAsync"/>, for a queue that this session has just declared. The node's state is then new enough, so
    /// the read needs no round trip to the leader.
    /// </summary>
    public async Task<QueueInfo?> FindDeclaredAsync(QueueName queue) =>
        await session.Node.ReadLocalAsync(state => state.FindQueue(queue), session.Aborted) is
        { Outcome: RequestOutcome.Replied } read
            ? read.Value
            : await FindAsync(queue);

    /// <summary>A queue and its statistics; null if the queue does not exist.</summary>
    public async Task<QueueWithStatistics?> FindWithStatisticsAsync(QueueName queue)
    {
        await session.RequireVisibleAsync(queue.VirtualHost);
        return await session.ReadAsync(state => state.FindQueue(queue) is { } found ? WithStatistics(state, found) : null);
    }

    /// <summary>All queues of a virtual host; null means all virtual hosts that the client may see.</summary>
    public Task<QueueWithStatistics[]> ListAsync(uint? virtualHost) => session.ListAsync(
        virtualHost, state => state.Queues().Select(queue => WithStatistics(state, queue)), each => each.Queue.Name.VirtualHost);

    /// <summary>The names of the queues of a virtual host, the oldest queue first.</summary>
    public Task<QueueName[]> ListNamesAsync(uint virtualHost) =>
        session.ListAsync(
            virtualHost, state => state.QueueNames(), name => name.VirtualHost, filter: name => session.Caller.MaySee(name));

    /// <summary>One page of the queues of a virtual host.</summary>
    /// <param name="sortKey">Runs on the replica's thread. Null sorts by name, and so do equal keys.</param>
    /// <param name="hasRole">Selects queues by their role; null selects all.</param>
    public async Task<ListPage<QueueInfo>> ListAsync(
        uint virtualHost, PageQuery query, Func<QueueEngine, Func<QueueView, long>>? sortKey = null,
        Func<QueueRole, bool>? hasRole = null)
    {
        (QueueName Name, long? Key, ulong OwningUser)[] all = await session.ListAsync(
            virtualHost, KeysOf, each => each.Name.VirtualHost,
            filter: each => each.Key is not null && session.Caller.MaySee(each.Name, each.OwningUser));
        ListPage<QueueName> page =
            query.Select(all, each => each.Name.Utf8, each => each.Name, sortKey is null ? null : each => each.Key!.Value);
        QueueInfo[] queues =
            await session.ScanAsync(state => page.Items.Select(state.FindQueue).OfType<QueueInfo>().ToArray(), isLarge: false);
        return new(queues, page.Total) { Next = page.Next };

        IEnumerable<(QueueName Name, long? Key, ulong OwningUser)> KeysOf(QueueEngine state)
        {
            Func<QueueView, long> keyOf = sortKey?.Invoke(state) ?? (_ => 0);
            return state.QueueViews()
                .Select(queue => (queue.Name, IsListed(queue) ? keyOf(queue) : (long?)null, queue.OwningUser));
        }

        bool IsListed(QueueView queue) => queue.IsVisible && queue.Name.VirtualHost == virtualHost
            && hasRole?.Invoke(queue.Role) != false && query.Finds(queue.Name.Utf8);
    }

    /// <summary>Describes the MQTT sessions among some queues. The client must be permitted to see the queues.</summary>
    public async Task<Dictionary<QueueName, MqttSessionResponse>> DescribeSessionsAsync(
        IEnumerable<QueueInfo> queues, bool withFilters)
    {
        QueueName[] names = [.. queues.Where(queue => queue.Role == QueueRole.Session).Select(queue => queue.Name)];
        if (names is [])
        {
            return [];
        }

        (QueueName Name, MqttSessionResponse Response, SessionInfo? Info)[] found = await session.ScanAsync(
            state => names.Select(state.ViewOf).OfType<QueueView>().Where(queue => queue.Role == QueueRole.Session)
                .Select(each => (each.Name, Describe(state, each), withFilters ? state.FindSession(each.Name) : null))
                .ToArray(),
            isLarge: withFilters);
        return found.ToDictionary(
            each => each.Name, each => each.Response with { Filters = each.Info?.Filters.Select(PayAndConvert).ToArray() });

        static MqttSessionResponse Describe(QueueEngine state, QueueView queue) =>
            new(MqttQueues.ClientIdOf(queue.Name), queue.HasOwner, queue.Settings.ExpiresUnusedMs)
            {
                OfflineSinceMs = queue.HasOwner ? null : state.Calendar.DateOf(queue.UsedAtMs),
            };

        MqttFilterResponse PayAndConvert(SessionFilter filter)
        {
            const int BytesPerFilter = 128;
            session.Connection.PayForResponse(BytesPerFilter + (sizeof(char) * filter.Text.Bytes.Length));
            return new($"{filter.Text}", filter.Qos, filter.NoLocal, filter.RetainAsPublished);
        }
    }

    /// <summary>Lists the consumers of a queue on all nodes, up to <paramref name="limit"/>.</summary>
    public async Task<ListPage<ListedConsumer>> ListConsumersAsync(QueueName queue, int limit)
    {
        await session.RequireVisibleAsync(queue.VirtualHost);
        ListPage<ListedConsumer>? page = await session.ScanAsync(state => state.FindQueue(queue) is not { } found ? null
            : new ListPage<ListedConsumer>(
                [
                    .. state.ConsumersOf(queue).Take(limit)
                        .Select(consumer => new ListedConsumer(consumer, state.FindRun(Holder.RunOf(consumer.Id))?.Node ?? 0)),
                ],
                found.Consumers));
        return page ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
    }

    /// <param name="execute">Executes the declaration, perhaps with retries.</param>
    internal async Task<bool> DeclareAsync(
        VirtualHostInfo host, Utf8Text name, FieldTable arguments, (bool Durable, bool AutoDelete, uint Owner) flags,
        bool isServerNamed, Func<DeclareQueue, Explain, ValueTask<OperationResult>> execute)
    {
        (var queue, uint owner) = (new QueueName(name.Bytes, host.Id), flags.Owner);
        QueueDeclaration declaration = QueueArguments.Read(
            $"queue '{name}' in vhost '{host.Name}'", arguments, flags, session.VirtualHosts.DefaultQueueTypeOf(host),
            out string? fault);
        var declare = new DeclareQueue(queue, declaration, owner)
        {
            OwningUser = owner == 0 ? 0 : session.UserTag,
            MustExist = fault is not null,
        };
        if (isServerNamed && declaration.Type != QueueType.Classic)
        {
            throw QueueArguments.Refused(
                $"Cannot declare a server-named queue for type rabbit_{QueueDeclaration.NameOf(declaration.Type)}_queue",
                "give it a name");
        }

        try
        {
            return (await execute(declare, InWordsOfRabbitMq)).Reply.Declared.IsNew;
        }
        catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.SettingsDiffer)
        {
            QueueInfo? found = await session.ReadAsync(state => state.FindQueue(queue));
            string? difference = found is null ? null
                : QueueArguments.Inequivalence(found, declare.Declaration, $"{host.Name}");
            throw difference is null ? refused : new ProblemException(Problem.Of(Reason.BadValue, difference));
        }

        Problem? InWordsOfRabbitMq(in OperationResult result) => result.Reply switch
        {
            { Refusal: Refusal.NoSuchQueue } => Problem.Of(Reason.BadValue, fault!) with
            {
                // If all arguments are valid, the fault is that the type does not allow the flags.
                Field = declaration.Fault()?.Argument ?? QueueDeclaration.TypeArgument,
            },
            { Refusal: Refusal.LimitReached, Resource: Resource.Queues, Scope: LimitScope.VirtualHost } =>
                Problem.Of(Reason.LimitReached, LimitText($"vhost '{host.Name}'", result.Reply.Limit)),
            { Refusal: Refusal.LimitReached, Resource: Resource.Queues } =>
                session.Usual($"{name}")(result)! with { RabbitMqWords = LimitText("cluster", result.Reply.Limit) },
            _ => session.Usual($"{name}")(result),
        };

        string LimitText(string scope, long limit) =>
            $"cannot declare queue '{name}': queue limit in {scope} ({limit}) is reached";
    }

    /// <summary>Refuses new overrides that cannot act, and returns the effective settings with them.</summary>
    private QueueSettings RequireEffect(SettingLayers layers, SettingChanges overrides) =>
        new EffectiveSettings(layers) { Features = session.Features }.FirstIdleAfter(overrides) is { } row
            ? throw new ProblemException(Outcomes.IdleSetting(row, layers.Declaration.Type))
            : layers.With(overrides).ToSettings();

    private static QueueWithStatistics WithStatistics(QueueEngine state, QueueInfo queue) =>
        new(queue, state.StatisticsOf(queue.Id)!.Value);

    /// <summary>
    /// Executes an operation on many messages in several steps. Each step is one log entry and handles a bounded number of
    /// messages, so that other clients do not wait long.
    /// </summary>
    /// <param name="next">Makes the next step from the result of the previous step.</param>
    private async Task<(long Messages, uint QueueId)> ExecuteInStepsAsync<T>(QueueName queue, string? key, Func<Purged, T> next)
        where T : IOperation
    {
        // The first step decides which messages are affected. So only the first step needs the idempotency key.
        Purged last = (await session.ExecuteAsync(next(default), $"{queue}", key)).Reply.Purged;
        long messages = last.Messages;
        while (!last.IsComplete)
        {
            OperationResult result = await session.SubmitAsync(session.Encode(next(last)), session.Aborted);
            if (session.ProblemOf(result, session.Usual($"{queue}")) is { } problem)
            {
                throw new ProblemException(problem.After($"{Plural.Of(messages, "message is", "messages are")} done"));
            }

            last = result.Reply.Purged;
            messages += last.Messages;
        }

        return (messages, last.QueueId);
    }
}

/// <param name="IgnoresDelivered">Whether unacknowledged messages are ignored by <paramref name="IfEmpty"/> and in the number of
/// deleted messages, as in RabbitMQ.</param>
/// <param name="IsPermanent">Whether the queue bypasses the trash.</param>
public readonly record struct DeleteQueueOptions(
    bool IfEmpty = false, bool IfUnused = false, bool IgnoresDelivered = false, bool IsPermanent = false);

/// <summary>What a purge or a deletion has done.</summary>
/// <param name="Cause">Null if nothing can have gone to the trash.</param>
public readonly record struct Removed(long Messages, uint QueueId, TrashCause? Cause);

/// <summary>A queue with the figures that only this node counts.</summary>
public sealed record QueueWithStatistics(QueueInfo Queue, QueueStatistics Statistics);

/// <summary>A consumer, and the id of the node that its client is connected to.</summary>
public readonly record struct ListedConsumer(ConsumerInfo Consumer, uint Node)
{
    /// <summary>The session of the consumer's connection, as in a list of connections.</summary>
    public string Session => $"{Node}-{(uint)Consumer.Session}";

    /// <summary>The name and the address of the client; null if its node was not asked, or has not responded.</summary>
    public string? Client { get; init; }

    /// <summary>The link credit of AMQP 1.0; null for other protocols, and if <see cref="Client"/> is null.</summary>
    public uint? Credit { get; init; }

    /// <inheritdoc cref="IListedClient.IsBlocked"/>
    public bool IsBlocked { get; init; }
}
