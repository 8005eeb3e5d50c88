using System.Net.ServerSentEvents;

namespace RaftMQ.Monitoring.Tails;

/// <summary>Serves the tails of this node: limits their number, checks their rights, and streams their events.</summary>
internal sealed class TailStreams(MessageBroker broker, NodeMonitor monitor, TailTap tap)
{
    public const int MaxTails = 32;
    public const int MaxTailsOfUser = 8;

    /// <summary>This many tails are reserved for operators and administrators.</summary>
    private const int ReservedTails = 8;

    private const int BufferBytes = 512 * 1024;
    private const int ChecksPerHeartbeat = 5;

    private static readonly TailSkip NoLeader = new(
        "no-leader", "this node has lost its leader or is stalled, so it shows no new messages until it has caught up");

    private readonly RemoteTails _remote = new(broker, tap);
    private readonly Lock _gate = new();

    /// <summary>The user of each open tail.</summary>
    private readonly List<string> _users = [];

    public async Task RunAsync(BrokerSession session, TailFilter filter, Func<IAsyncEnumerable<SseItem<object>>, Task> send)
    {
        await RequireAsync(session, filter);
        using Reservation? memory = session.Connection.Memory?.Reserve(MemoryUse.Buffered);
        if (memory?.TryAdd(BufferBytes) == false)
        {
            throw new ProblemException(new Problem(Reason.Overloaded, session.Connection.Memory!.Shortage));
        }

        var tail = new Tail(filter, BufferBytes, broker.Clock);
        using var ended = new CancellationTokenSource();
        Task polls = Task.CompletedTask;
        Admit(session.Caller);
        try
        {
            tap.Add(tail);
            polls = filter.IsOfMqttExchange ? await _remote.StartAsync(tail, ended.Token) : polls;
            await send(EventsAsync(session, tail, session.Aborted));
        }
        finally
        {
            tap.Remove(tail);
            await ended.CancelAsync();
            await polls.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                _users.Remove(session.Caller.Login.User);
            }
        }
    }

    private static async Task RequireAsync(BrokerSession session, TailFilter filter)
    {
        if (filter.Check() is { } invalid)
        {
            throw new ProblemException(invalid);
        }

        await session.Caller.RequireReadAsync(filter.Source, session.Aborted);

        // The read is linearizable, so the tail shows no message that was confirmed before it began.
        SourceState source = await session.ReadAsync(state => SourceState.Of(state, filter, session.Caller.Login.User));
        if ((MissingRight(session.Caller, filter) ?? ProblemOf(source, session, filter)) is { } problem)
        {
            throw new ProblemException(problem);
        }
    }

    private static Problem? MissingRight(Caller caller, TailFilter filter)
    {
        QueueName source = filter.Source;
        if (caller.Current is not { } rights)
        {
            return new Problem(Reason.NotAuthenticated, "the login has ended");
        }

        if (rights.Missing(Access.Read, source.IsOfExchange ? "exchange" : "queue", source.VirtualHost, source.Utf8) is { } what)
        {
            return new Problem(Reason.NotPermitted, what);
        }

        // Each message is checked, too. So the filter of a device may be wider than its permission, as over MQTT.
        string? topic = filter switch
        {
            _ when !source.IsOfExchange => null,
            { IsOfMqttExchange: true, Topic: { } topics } when rights.IsDeviceIn(source.VirtualHost) =>
                rights.MissingToSubscribe(source.VirtualHost, Utf8Text.Of(topics)),
            _ => rights.MissingTopic(Access.Read, source.VirtualHost, new(source.Utf8), filter.BindingKey),
        };
        return topic is null ? null
            : Problem.Of(Reason.NotPermitted, topic, "give a key or a topic that the topic permission allows");
    }

    private static Problem? ProblemOf(SourceState source, BrokerSession session, TailFilter filter) => source switch
    {
        { HasVirtualHost: false } => Outcomes.NoSuchVirtualHost($"{session.VirtualHost.Name}"),
        { Exists: false } when filter.Source.IsOfExchange => Outcomes.NoSuchExchange(filter.Exchange),
        { Exists: false } => Outcomes.NoSuchQueue($"{filter.Source}"),
        { HasEmptyWritePattern: true } when filter.Source.IsOfExchange
            && session.Caller.Current is not { NeedsNoPermissions: true } => Problem.Of(
                Reason.NotPermitted, $"\"{session.Caller.Login.User}\" may write to no queue, and so may not bind one",
                "a tail of an exchange needs a write permission; tail a queue that you may read, or ask an administrator"),
        { IsInternal: true } => Problem.Of(
            Reason.BadValue, $"no client can publish to the internal exchange \"{filter.Exchange}\"",
            "tail the exchange that clients publish to"),
        { Queue.Role: not QueueRole.Ordinary } =>
            Problem.Of(Reason.QueueLocked, $"\"{filter.Source}\" is a queue of MQTT", "tail its topics instead"),
        { Queue: { } queue } when !session.Caller.MayRead(filter.Source, queue.OwningUser, default) => Problem.Of(
            Reason.NotPermitted, $"\"{filter.Source}\" is an exclusive queue of another user",
            "only that user and administrators may see its messages"),
        _ => null,
    };

    private static string ScopeOf(TailFilter filter) => filter switch
    {
        { Exchange: "" } => $"showing what clients publish directly to the queue \"{filter.Key}\"; "
            + "dead letters and messages from other exchanges are not shown",
        { Topic: { } topic } => $"showing what clients publish to the topics \"{topic}\"; "
            + "wills, earlier retained messages and messages from other exchanges are not shown",
        _ => $"showing what clients publish to the exchange \"{filter.Exchange}\""
            + (filter.Key is null ? "" : $" with the key \"{filter.Key}\"")
            + $"; {(filter.IsOfMqttExchange ? "wills, " : "")}dead letters and messages from other exchanges are not shown",
    };

    private void Admit(Caller caller)
    {
        string user = caller.Login.User;
        int maxTails = caller.Role >= UserRole.Operator ? MaxTails : MaxTails - ReservedTails;
        using Lock.Scope locked = _gate.EnterScope();
        string? full = _users.Count >= maxTails ? $"{_users.Count} tails are open on this node"
            : _users.Count(each => each == user) >= MaxTailsOfUser ? $"{user} has {MaxTailsOfUser} tails on this node"
            : null;
        if (full is not null)
        {
            throw new ProblemException(Problem.Of(Reason.Overloaded, full, "stop a tail, or use another node"));
        }

        _users.Add(user);
    }

    private async IAsyncEnumerable<SseItem<object>> EventsAsync(
        BrokerSession session, Tail tail, [EnumeratorCancellation] CancellationToken cancellation)
    {
        yield return new(new TailStart(monitor.Node, ScopeOf(tail.Filter)), "start");
        Problem? end = null;
        bool wasCurrent = true;
        var reads = new LocalReads(session.Node, TimeSpan.FromSeconds(0.8));
        for (int checks = 1; end is null; checks++)
        {
            using var interval = new CancellationTokenSource(RightsWatch.Interval, broker.Clock);
            using var due = CancellationTokenSource.CreateLinkedTokenSource(interval.Token, cancellation, monitor.Draining);
            while (!due.IsCancellationRequested)
            {
                if (tail.Take() is not { } item)
                {
                    await tail.WaitAsync(due.Token);
                }
                else if (EventOf(item, session.Caller, tail.Filter) is { } next)
                {
                    yield return next;
                }
            }

            cancellation.ThrowIfCancellationRequested();
            end = await WhyEndedAsync(session, tail.Filter, reads);
            foreach (TailItem item in end?.Reason == Reason.NotPermitted ? [] : tail.TakeAll())
            {
                if (EventOf(item, session.Caller, tail.Filter) is { } next)
                {
                    yield return next;
                }
            }

            bool isCurrent = monitor.Status is { Leader: not null, Stall: Stall.None };
            if (wasCurrent && !isCurrent && end is null)
            {
                yield return new(NoLeader, "skipped");
            }

            wasCurrent = isCurrent;
            if (checks % ChecksPerHeartbeat == 0)
            {
                yield return new(new TailHeartbeat(broker.Clock.GetUtcNow().ToUnixTimeMilliseconds()), "heartbeat");
            }
        }

        yield return new(new TailEnd(end.Reason.Token, (end with { Advice = null }).Text), "end");
    }

    /// <summary>The rights are checked here, so that no regular expression runs on the replica's thread.</summary>
    /// <returns>Null if the message does not match after all, or the client may not read it.</returns>
    private static SseItem<object>? EventOf(TailItem item, Caller caller, TailFilter filter) => item switch
    {
        { Skip: { } skip } => new(skip, "skipped"),
        { Message: { } message } when filter.Matches(item.RoutingKey)
            && caller.MayRead(filter.Source, item.OwningUser, new(item.RoutingKey)) => new(message, "message"),
        _ => null,
    };

    private async Task<Problem?> WhyEndedAsync(BrokerSession session, TailFilter filter, LocalReads reads)
    {
        if (monitor.Draining.IsCancellationRequested)
        {
            return new Problem(Reason.Stopping, $"node {monitor.Node} is stopping");
        }

        ReadResult<SourceState>? read = await reads.ReadAsync(state => SourceState.Of(state, filter, session.Caller.Login.User));
        return MissingRight(session.Caller, filter)
            ?? (read is { Outcome: RequestOutcome.Replied, Value: { } source } ? ProblemOf(source, session, filter) : null);
    }

    /// <param name="Queue">Only for a tail of the default exchange.</param>
    private sealed record SourceState(bool HasVirtualHost, bool Exists, QueueInfo? Queue)
    {
        public bool IsInternal { get; init; }

        /// <summary>
        /// Whether the write pattern is one of RabbitMQ's two spellings of "nothing". Such a user can bind no queue. Other
        /// patterns are not examined, because nobody can tell in general whether a regular expression matches no name.
        /// </summary>
        public bool HasEmptyWritePattern { get; init; }

        public static SourceState Of(QueueEngine state, TailFilter filter, string user)
        {
            QueueName name = filter.Source;
            QueueInfo? queue = name.IsOfExchange ? null : state.FindQueue(name);
            ExchangeInfo? exchange = name.IsOfExchange ? state.FindExchange(name.VirtualHost, new(name.Utf8)) : null;
            return new SourceState(state.HasVirtualHost(name.VirtualHost), exchange is not null || queue is not null, queue)
            {
                IsInternal = exchange?.Settings.IsInternal == true,
                HasEmptyWritePattern = state.Accounts.FindPermission(user, name.VirtualHost) is { Write: "" or "^$" },
            };
        }
    }
}
