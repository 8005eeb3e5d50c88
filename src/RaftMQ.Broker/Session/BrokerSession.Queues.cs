using RaftMQ.Queues.Settings;

namespace RaftMQ.Broker;

public sealed partial class BrokerSession
{
    /// <summary>
    /// How long an open session retries the declaration of a queue that is exclusive to another connection. A client that has
    /// reconnected declares its exclusive queues again, and the cluster may not know yet that the old connection is lost.
    /// </summary>
    private const int LockedMs = 2_000;
    private const int LockedRetryMs = 50;

    /// <summary>Creates a queue with the presets, or confirms that it exists with this type and these values.</summary>
    /// <param name="type">Null accepts an existing classic or quorum queue, and gives a new queue the default type.</param>
    /// <returns>Whether the queue is new.</returns>
    public async Task<bool> CreateQueueAsync(QueueName queue, QueueType? type, SettingChanges overrides, string? key = null)
    {
        (QueueDeclaration declaration, SettingLayers layers) = await ReadAsync(state =>
        {
            QueueType? current = state.FindQueue(queue) is { Settings.IsStream: false } found ? found.Settings.Type : null;
            var wanted = QueueDeclaration.WithPresets(
                type ?? current ?? DefaultQueueTypeOf(state.VirtualHosts().Find(queue.VirtualHost) ?? default));
            return (wanted, state.LayersOf(queue, wanted));
        });
        if (declaration.Type == layers.Declaration.Type)
        {
            RequireEffect(layers, overrides);
        }

        var declare = new DeclareQueue(queue, declaration) { Overrides = overrides };
        return (await ExecuteAsync(declare, Explained, key)).Reply.Declared.IsNew;

        Problem? Explained(in OperationResult result) =>
            result.Reply.Refusal == Refusal.SettingsDiffer && declaration.Type != layers.Declaration.Type
                ? Outcomes.OtherType($"{queue}", layers.Declaration.Type)
                : Usual($"{queue}")(result);
    }

    /// <summary>Creates a queue with the presets, which must be new and cannot be a stream.</summary>
    public async Task CreateTopicAsync(QueueName queue, string? key)
    {
        QueueType type = DefaultQueueTypeOf(await RefreshedVirtualHostAsync());
        var declaration = QueueDeclaration.WithPresets(type == QueueType.Stream ? QueueType.Classic : type);
        await ExecuteAsync(new DeclareQueue(queue, declaration) { MustBeNew = true }, $"{queue}", key);
    }

    /// <summary>Creates a queue of a definitions file with its overrides. An existing queue gets only the overrides.</summary>
    public async Task ImportQueueAsync(QueueName queue, SettingLayers layers, bool isNew) =>
        await (isNew ? ExecuteAsync(new DeclareQueue(queue, layers.Declaration) { Overrides = layers.Overrides }, $"{queue}")
            : ExecuteAsync(new ChangeQueue(queue, layers.Overrides), $"{queue}"));

    /// <summary>Declares a queue by RabbitMQ's rules, with RabbitMQ's error texts.</summary>
    /// <param name="host">The virtual host. Its default queue type applies if the arguments name no type.</param>
    /// <param name="exclusive">Whether the queue belongs to this open session, and ends with it.</param>
    /// <param name="isServerNamed">Whether the protocol has chosen the name. A server-named queue must be classic.</param>
    /// <returns>Whether the queue is new.</returns>
    public async Task<bool> DeclareQueueAsync(
        VirtualHostInfo host, Utf8Text name, FieldTable arguments, bool durable, bool autoDelete, bool exclusive = false,
        bool isServerNamed = false)
    {
        var queue = new QueueName(name.Bytes, host.Id);
        uint owner = exclusive ? Id : 0;
        QueueDeclaration declaration =
            QueueArguments.Read(queue, arguments, (durable, autoDelete, owner), DefaultQueueTypeOf(host), out string? fault);
        var declare = new DeclareQueue(queue, declaration, owner)
        {
            OwningUser = owner == 0 ? 0 : UserTag,
            MustExist = fault is not null,
        };
        if (isServerNamed && declaration.Type != QueueType.Classic)
        {
            throw QueueArguments.Refused(
                $"cannot declare a server-named {QueueDeclaration.NameOf(declaration.Type)} queue", "give it a name");
        }

        try
        {
            return (await DeclareWithRetryAsync(declare, InWordsOfRabbitMq)).Reply.Declared.IsNew;
        }
        catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.SettingsDiffer)
        {
            QueueInfo? found = await ReadAsync(state => state.FindQueue(queue));
            string? difference = found is null ? null : QueueArguments.Inequivalence(found, declare.Declaration, $"{host.Name}");
            throw difference is null ? refused : new ProblemException(Problem.Of(Reason.BadValue, difference));
        }

        Problem? InWordsOfRabbitMq(in OperationResult result) =>
            result.Reply.Refusal == Refusal.NoSuchQueue ? Problem.Of(Reason.BadValue, fault!)
            : Outcomes.QueueLimitText(result.Reply, $"{name}", $"{host.Name}") is { } text ? Problem.Of(Reason.LimitReached, text)
            : Usual($"{name}")(result);
    }

    /// <summary>Checks that no other connection owns a queue, and counts as a use of the queue.</summary>
    public async Task TouchQueueAsync(QueueName queue) =>
        await ExecuteAsync(new ChangeQueue(queue, new SettingChanges(), Id), $"{queue}");

    /// <summary>Sets overrides of a queue, unless one of them cannot act.</summary>
    /// <returns>The effective settings. They differ from the overrides only where an operator policy caps a limit.</returns>
    public async Task<QueueSettings> OverrideAsync(QueueName queue, SettingChanges overrides, string? key = null)
    {
        SettingLayers? layers = await ReadAsync(state => state.FindQueue(queue)?.Layers);
        QueueSettings settings = layers is null ? overrides.ApplyTo(QueueSettings.Default) : RequireEffect(layers, overrides);
        await ExecuteAsync(new ChangeQueue(queue, overrides, Id), $"{queue}", key);
        return settings;
    }

    /// <summary>Removes overrides of a queue. A setting without an override stays as it is.</summary>
    public async Task RemoveOverridesAsync(QueueName queue, QueueSetting[] settings, string? key = null) =>
        await ExecuteAsync(new ChangeQueue(queue, new SettingChanges(), Id) { Removed = settings }, $"{queue}", key);

    /// <summary>Deletes a queue with its messages, and cancels its consumers.</summary>
    /// <returns>The number of deleted messages.</returns>
    public async Task<long> DeleteQueueAsync(QueueName queue, DeleteQueueOptions options, string? key = null)
    {
        var delete = new DeleteQueue(queue, Id)
        {
            IfEmpty = options.IfEmpty,
            IfUnused = options.IfUnused,
            IgnoresDelivered = options.IgnoresDelivered,
        };
        await (_deadLetters?.WaitAsync(queue) ?? Task.CompletedTask);
        return (await ExecuteAsync(delete, $"{queue}", key)).Reply.QueueDeleted.Messages;
    }

    /// <summary>Deletes the messages that are in a queue now and that no consumer holds.</summary>
    /// <returns>The number of deleted messages.</returns>
    public Task<long> PurgeAsync(QueueName queue, bool includeParked, string? key = null) => ExecuteInStepsAsync(
        queue, key, last => new PurgeQueue(queue, Id)
        {
            QueueId = last.QueueId,
            Below = last.ContinueBelow,
            IncludesParked = includeParked,
        });

    /// <summary>Stops or resumes the deliveries of a queue. Needs the configure permission.</summary>
    public async Task PauseAsync(QueueName queue, bool isPaused, string? key = null) =>
        await ExecuteAsync(new PauseQueue(queue, isPaused), $"{queue}", key);

    /// <summary>Makes the parked messages of a queue ready again.</summary>
    /// <param name="toSource">Whether to send the queue's dead letters back to their source queues instead.</param>
    /// <returns>The number of moved messages.</returns>
    public Task<long> RedriveAsync(QueueName queue, bool toSource, string? key = null) => ExecuteInStepsAsync(
        queue, key, last => new RedriveQueue(queue, Id)
        {
            ToSource = toSource,
            QueueId = last.QueueId,
            Below = last.ContinueBelow,
            From = last.ContinueFrom,
        });

    /// <summary>The settings and counts of a queue; null if the queue does not exist.</summary>
    public async Task<QueueInfo?> FindQueueAsync(QueueName queue) => (await FindQueueWithStatisticsAsync(queue))?.Queue;

    /// <summary>A queue and its statistics; null if the queue does not exist.</summary>
    public async Task<QueueWithStatistics?> FindQueueWithStatisticsAsync(QueueName queue)
    {
        await RequireVisibleAsync(queue.VirtualHost);
        return await ReadAsync(state => state.FindQueue(queue) is { } found ? WithStatistics(state, found) : null);
    }

    /// <summary>All queues of a virtual host; null means all virtual hosts that the client may see.</summary>
    public Task<QueueWithStatistics[]> ListQueuesAsync(uint? virtualHost) => ListAsync(
        virtualHost, state => state.Queues().Select(queue => WithStatistics(state, queue)), each => each.Queue.Name.VirtualHost);

    /// <summary>The names of the queues of a virtual host, the oldest queue first.</summary>
    public Task<QueueName[]> ListQueueNamesAsync(uint virtualHost) =>
        ListAsync(virtualHost, state => state.QueueNames(), name => name.VirtualHost);

    /// <summary>One page of the queues of a virtual host.</summary>
    /// <param name="sortKey">The count to sort by; null to sort by name. Queues with equal counts are sorted by name.</param>
    public async Task<ListPage<QueueInfo>> ListQueuesAsync(
        uint virtualHost, PageQuery query, Func<MessageCounts, long>? sortKey = null)
    {
        await RequireVisibleAsync(virtualHost);
        return await ScanAsync(state => query.Select(
            state.QueueNames().Where(name => name.VirtualHost == virtualHost),
            name => name.Utf8,
            name => state.FindQueue(name)!,
            sortKey is null ? null : name => sortKey(state.CountsOf(name)!.Value)));
    }

    /// <summary>Lists the consumers of a queue on all nodes, up to <paramref name="limit"/>.</summary>
    public async Task<ListPage<ListedConsumer>> ListConsumersAsync(QueueName queue, int limit)
    {
        await RequireVisibleAsync(queue.VirtualHost);
        ListPage<ListedConsumer>? page = await ScanAsync(state => state.FindQueue(queue) is not { } found ? null
            : new ListPage<ListedConsumer>(
                [
                    .. state.ConsumersOf(queue).Take(limit)
                        .Select(consumer => new ListedConsumer(consumer, state.FindRun(Holder.RunOf(consumer.Id))?.Node ?? 0)),
                ],
                found.Consumers));
        return page ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
    }

    /// <summary>Refuses new overrides that cannot act, and returns the effective settings with them.</summary>
    private static QueueSettings RequireEffect(SettingLayers layers, SettingChanges overrides) =>
        new EffectiveSettings(layers).FirstIdleAfter(overrides) is { } row
            ? throw new ProblemException(Outcomes.IdleSetting(row, layers.Declaration.Type))
            : layers.With(overrides).ToSettings();

    private static QueueWithStatistics WithStatistics(QueueEngine state, QueueInfo queue) =>
        new(queue, state.StatisticsOf(queue.Id)!.Value);

    private async ValueTask<OperationResult> DeclareWithRetryAsync(DeclareQueue declare, Explain explain)
    {
        SessionWatch? watch = declare.Owner == 0 ? null : new SessionWatch(this);
        long until = Clock.NowMs() + LockedMs;
        Problem? denied = null;
        while (true)
        {
            try
            {
                return await ExecuteAsync(declare, Explained, consumer: watch);
            }
            catch (ProblemException refused) when (
                IsOpen && refused.Problem.Refusal == Refusal.Locked && Clock.NowMs() < until)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(LockedRetryMs), Clock, Aborted);
            }
            catch (ProblemException refused) when (
                IsOpen && refused.Problem.IsAccessDenied && declare is { MustExist: false, Settings.DeadLetters: not null })
            {
                // RabbitMQ needs the permissions for the dead-letter exchange only when it creates the queue. So try again with a
                // declaration that only confirms an existing queue.
                (declare, denied) = (declare with { MustExist = true }, refused.Problem);
            }
        }

        Problem? Explained(in OperationResult result) =>
            denied is not null && result.Reply.Refusal == Refusal.NoSuchQueue ? denied : explain(result);
    }

    /// <summary>
    /// Executes an operation on many messages in several steps. Each step is one log entry and handles a bounded number of
    /// messages, so that other clients do not wait long.
    /// </summary>
    /// <param name="next">Makes the next step from the result of the previous step.</param>
    private async Task<long> ExecuteInStepsAsync<T>(QueueName queue, string? key, Func<Purged, T> next)
        where T : IOperation
    {
        // The first step decides which messages are affected. So only the first step needs the idempotency key.
        Purged last = (await ExecuteAsync(next(default), $"{queue}", key)).Reply.Purged;
        long messages = last.Messages;
        while (!last.IsComplete)
        {
            OperationResult result = await SubmitAsync(Encode(next(last)), Aborted);
            if (ProblemOf(result, Usual($"{queue}")) is { } problem)
            {
                string done = Plural.Of(messages, "message is", "messages are");
                throw new ProblemException(IsOpen ? problem
                    : new Problem(Reason.PartlyDone, $"{done} done; {problem.Text}") { Refusal = problem.Refusal });
            }

            last = result.Reply.Purged;
            messages += last.Messages;
        }

        return messages;
    }
}

/// <summary>The conditions for deleting a queue.</summary>
/// <param name="IfEmpty">Refuses to delete a queue that has messages.</param>
/// <param name="IfUnused">Refuses to delete a queue that has subscribed consumers.</param>
/// <param name="IgnoresDelivered">Whether unacknowledged messages are ignored by <paramref name="IfEmpty"/> and in the number of
/// deleted messages, as in RabbitMQ.</param>
public readonly record struct DeleteQueueOptions(bool IfEmpty = false, bool IfUnused = false, bool IgnoresDelivered = false);

/// <summary>A queue with the figures that only this node counts.</summary>
public sealed record QueueWithStatistics(QueueInfo Queue, QueueStatistics Statistics);

/// <summary>A consumer, and the id of the node that its client is connected to.</summary>
public readonly record struct ListedConsumer(ConsumerInfo Consumer, uint Node)
{
    /// <summary>The session of the consumer's connection, as in a list of connections.</summary>
    public string Session => $"{Node}-{(uint)Consumer.Session}";

    /// <summary>The name and the address of the client; null if its node was not asked, or has not responded.</summary>
    public string? Client { get; init; }
}
