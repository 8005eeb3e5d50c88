namespace RaftMQ.Migration;

/// <summary>What to move, and how.</summary>
internal sealed record MigrationOptions
{
    /// <summary>The virtual host at the source; null for all.</summary>
    public string? VirtualHost { get; init; }

    /// <summary>The name of that virtual host at the target; null for the same name.</summary>
    public string? TargetHost { get; init; }

    /// <summary>The names of the queues; empty for all.</summary>
    public IReadOnlyCollection<string> Queues { get; init; } = [];

    public bool IsDryRun { get; init; }

    public bool SkipsUnsupported { get; init; }

    public bool Follows { get; init; }

    /// <summary>The wait before RabbitMQ's last count: a little more than its <c>collect_statistics_interval</c>.</summary>
    public TimeSpan StatisticsLag { get; init; } = TimeSpan.FromSeconds(6);

    public string Scope => this switch
    {
        { Queues.Count: > 0 } => "in the named queues at the source",
        { VirtualHost: { } host } => $"in vhost '{host}' at the source",
        _ => "at the source",
    };

    public bool IncludesHost(string name) => (VirtualHost ?? name) == name;

    public bool Includes(string queue) => Queues.Count == 0 || Queues.Contains(queue);
}

/// <summary>One run of <c>raftmq migrate</c>: copies the definitions, moves the messages, and counts what is left.</summary>
internal sealed class MigrationRun(RemoteBroker source, RemoteBroker target, MigrationOptions options, IMigrationOutput output)
{
    /// <summary>The number of queues that move at the same time.</summary>
    private const int Parallelism = 8;

    /// <summary>Messages may arrive during a round, for example as dead letters.</summary>
    private const int MaxRounds = 5;

    /// <summary>The first cluster version that exports and imports all kinds of messages.</summary>
    private const int MinClusterVersion = 3;

    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ListInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DefinitionsInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan TimeSlicePerQueue = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxInterruption = TimeSpan.FromMinutes(1);

    private readonly DefinitionCopy _definitions = new(source, target, options);
    private readonly Warnings _warnings = new(output);
    private MoveContext _context = null!;
    private MoveTable _moves = null!;
    private long _copiedAt = TimeProvider.System.GetTimestamp();

    private string HostPath => options.VirtualHost is { } host ? "/" + Uri.EscapeDataString(host) : "";

    /// <param name="stop">Ends the run once the messages in flight have moved.</param>
    /// <exception cref="CommandFailedException">The run cannot begin, or what is left cannot be counted.</exception>
    /// <exception cref="OperationCanceledException">The run was stopped before it moved a message.</exception>
    public async Task<MigrationReport> RunAsync(CancellationToken stop)
    {
        await ConnectAsync(stop);
        ListedQueue[] queues = await ListAsync(hasDetails: true, stop);
        if (options.Queues.Except(queues.Select(queue => queue.Name)).FirstOrDefault() is { } unknown)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"--queue: the source has no queue '{unknown}'");
        }

        await RequireWholeExportAsync(stop);
        ImportReport definitions = await _definitions.CopyAsync(stop);
        output.Imported(definitions);
        if (!definitions.Accepted && !options.IsDryRun)
        {
            return new MigrationReport(DryRun: false, definitions, 0, 0, [], [], [], SourceIsEmpty: false);
        }

        await TrackAsync(queues, stop);
        await WarnOfTokensAsync(stop);
        WarnOfSettings([.. queues.Where(queue => queue.CanMove)]);
        await (options.IsDryRun ? ForEachMoveAsync(move => move.InspectAsync()) : MoveAsync());
        return await ReportAsync(definitions);
    }

    private async Task ConnectAsync(CancellationToken stop)
    {
        await source.FindAsync(options.VirtualHost, stop);
        await target.FindAsync(null, stop);
        if (!target.IsRaftMq || (source.IsRaftMq && source.Cluster == target.Cluster))
        {
            throw new CommandFailedException(ExitCode.Configuration, target.IsRaftMq
                ? "--from and --to are the same cluster; name two different ones"
                : $"--to: {target.HttpUrl} is {target.Product}, and the target must be RaftMQ; are --from and --to swapped?");
        }

        await RequireVersionAsync(source, stop);
        await RequireVersionAsync(target, stop);
        output.Connected(source, target);
        using ClusterClient api = target.CreateApiClient();
        ClusterLimitValues limits = (await api.SendAsync<ClusterLimitValues>(new(HttpMethod.Get, "cluster/limits"), stop)).Value;
        _context = new MoveContext(source, target, options, limits["maxMessageBytes"], stop);
        _moves = new MoveTable(_context);
    }

    private static async Task RequireVersionAsync(RemoteBroker broker, CancellationToken stop)
    {
        if (broker.IsRaftMq && (int?)(await broker.GetAsync("v1/node", stop))?["clusterVersion"] is not >= MinClusterVersion)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{broker.Address.Option}: a node of the cluster at {broker.HttpUrl} is older than RaftMQ 0.3.0, so nothing was "
                + "changed; upgrade all its nodes, and repeat the command");
        }
    }

    /// <param name="hasDetails">Whether policies and sizes are needed. They are expensive for RabbitMQ.</param>
    private async Task<ListedQueue[]> ListAsync(bool hasDetails, CancellationToken cancellation)
    {
        string query = hasDetails || source.IsRaftMq ? "" : "?disable_stats=true&enable_queue_totals=true";
        return [.. (await source.ListAsync($"api/queues{HostPath}{query}", cancellation))
            .Select(json => new ListedQueue(json)).Where(queue => options.Includes(queue.Name))];
    }

    /// <summary>
    /// The queues for the last count. RabbitMQ has two lists. The short one has fresh counts, but omits the queues of a node
    /// that is down, and the dead letters that wait. The long one has all queues, but its counts may be a minute old. If its
    /// statistics are off, RabbitMQ gives the short list both times; see <see cref="ListStoppedNodesAsync"/>.
    /// </summary>
    private async Task<ListedQueue[]> ListCompletelyAsync()
    {
        if (source.IsRaftMq)
        {
            return await ListAsync(hasDetails: true, CancellationToken.None);
        }

        await Task.Delay(options.StatisticsLag, TimeProvider.System);
        Dictionary<MoveKey, ListedQueue> totals = (await ListAsync(hasDetails: false, CancellationToken.None))
            .ToDictionary(queue => queue.KeyOf(MoveKind.Ready));
        ListedQueue[] all = await ListAsync(hasDetails: true, CancellationToken.None);
        return Array.ConvertAll(all, queue => queue.WithCountsOf(totals.GetValueOrDefault(queue.KeyOf(MoveKind.Ready))));
    }

    /// <summary>No list proves that such a node of RabbitMQ has no queue. Each node of RaftMQ has all queues.</summary>
    private async Task<string[]> ListStoppedNodesAsync() => source.IsRaftMq ? [] :
    [
        .. from node in await source.ListAsync("api/nodes", CancellationToken.None)
           where node["running"]?.GetValueKind() != JsonValueKind.True
           select $"{node["name"]}",
    ];

    /// <summary>Creates the moves for the listed queues, and for the delayed exchanges.</summary>
    private async Task TrackAsync(ListedQueue[] queues, CancellationToken cancellation)
    {
        // With --queue, the other queues behind an exchange stay at the source, and need its messages there.
        bool movesExchanges = source.IsRaftMq && options.Queues.Count == 0;
        _moves.Track(queues, movesExchanges ? await ListDelayedExchangesAsync(cancellation) : []);
        _warnings.Add(
            queues.Where(queue => queue.IsOfMqtt && !source.IsRaftMq),
            "MQTT sessions are NOT moved; their clients must subscribe again at the target");
        _warnings.Add(
            queues.Where(queue => queue.IsStream && !source.IsRaftMq),
            "the messages and stored offsets of a stream are NOT moved; a new stream at the target begins empty, at offset 0");
        if (_context.IsFollowing && _moves.All.Any(move => move is SessionMove))
        {
            _warnings.Add(
                "MQTT sessions and shared subscriptions move only after Ctrl-C; a client that connects to the target earlier "
                + "must subscribe again there");
        }
    }

    private async Task<JsonObject[]> ListDelayedExchangesAsync(CancellationToken cancellation) =>
        Array.FindAll(await source.ListAsync($"api/exchanges{HostPath}", cancellation), IsDelayed);

    /// <summary>Leaves out <c>amq.topic</c>, whose delayed messages are the wills of MQTT clients.</summary>
    private static bool IsDelayed(JsonObject exchange) => $"{exchange["name"]}" != "amq.topic"
        && ($"{exchange["type"]}" == "x-delayed-message" || exchange.ContainsKey("messages_delayed"));

    private async Task WarnOfTokensAsync(CancellationToken stop)
    {
        if (source.IsRaftMq && (await source.GetAsync("v1/tokens", stop))?["tokens"] is JsonArray { Count: > 0 })
        {
            _warnings.Add("the source has tokens, which are NOT copied; create new ones at the target with raftmq token create");
        }
    }

    /// <summary>Without the queues and their bindings, the target would drop what the clients publish after the switch.</summary>
    private async Task RequireWholeExportAsync(CancellationToken stop)
    {
        if (!source.IsRaftMq
            && (await source.GetAsync("api/overview", stop))?["disable_stats"]?.GetValueKind() == JsonValueKind.True)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                "nothing was copied, because RabbitMQ exports no queues and bindings while its statistics are off; turn the "
                + "statistics on (management.disable_stats = false), and repeat the command");
        }
    }

    private void WarnOfSettings(ListedQueue[] queues)
    {
        ListedQueue[] overAmqp = source.IsRaftMq ? [] : queues;
        _warnings.Add(
            overAmqp.Where(queue => queue.HasTimeToLive && queue.Messages != 0),
            "the time to live of moved messages starts again");
        _warnings.Add(
            queues.Where(queue => queue.Expiry is not null && queue.Messages != 0),
            "its expiry deletes the queue at the target with its messages, unless a client uses it in time");

        // The count may be old, and this warning is about a loss. So an empty queue gets it, too.
        _warnings.Add(
            overAmqp.Where(queue => queue.DeliveryLimit < 10),
            "the delivery limit is low; a message that cannot move, or is in transit when this command is killed, uses up one "
            + "delivery at the source, and a message over the limit is dropped or dead-lettered");
    }

    private static Task ForEachAsync<T>(IEnumerable<T> moves, Func<T, Task> act) => Parallel.ForEachAsync(
        moves, new ParallelOptions { MaxDegreeOfParallelism = Parallelism }, (move, _) => new ValueTask(act(move)));

    /// <summary>The sessions come first, because they bring the shared subscriptions to the target.</summary>
    private async Task ForEachMoveAsync(Func<IMove, Task> act)
    {
        await ForEachAsync(_moves.All.Where(move => move is SessionMove), act);
        await ForEachAsync(_moves.All.Where(move => move is not SessionMove && HasTurn(move)), act);
    }

    private bool HasTurn(IMove move) => move is SessionMove
        || !options.Follows || move.Key.IsOfSharedSubscription == _context.IsFinishing;

    private async Task MoveAsync()
    {
        await MoveWithProgressAsync();
        if (options.Follows)
        {
            await FollowDefinitionsAsync(isDue: true, CancellationToken.None);
            _context.IsFinishing = true;
            await (_moves.All.Any(HasTurn) ? MoveWithProgressAsync() : Task.CompletedTask);
        }

        await ForEachAsync(_moves.All.OfType<StateMove>(), move => move.FinishAsync());
    }

    private async Task MoveWithProgressAsync()
    {
        Task moving = MoveInRoundsAsync(_context.IsFinishing ? CancellationToken.None : _context.Stop);
        Task renewing = RenewAsync(() => moving.IsCompleted);
        while (await Task.WhenAny(moving, Task.Delay(RoundInterval, TimeProvider.System, CancellationToken.None)) != moving)
        {
            IMove[] moves = _moves.All;
            string? stuck = moves.Select(move => move.Problem is { } problem ? $"{move.Key}: {problem}" : null)
                .FirstOrDefault(text => text is not null);
            output.Progress(
                moves.Sum(move => move.Moved), moves.Sum(move => move.Ready),
                target.Blocked is { } why ? $"the target pauses publishers: {why}" : stuck);
        }

        output.EndProgress();
        await Task.WhenAll(moving, renewing);
        await ForEachAsync(_moves.OfReady, move => move.CloseAsync());
    }

    /// <summary>Keeps the queues with <c>x-expires</c> alive, also while a round takes long.</summary>
    private async Task RenewAsync(Func<bool> isOver)
    {
        for (bool isLast = false; !isLast; await Task.Delay(isLast ? TimeSpan.Zero : RoundInterval, TimeProvider.System))
        {
            isLast = isOver();
            foreach (IReadyMove move in _moves.OfReady)
            {
                await move.Watch.RenewAsync(hasMoved: move.Moved > 0, isLast);
            }
        }
    }

    private async Task MoveInRoundsAsync(CancellationToken stop)
    {
        bool follows = _context.IsFollowing;
        TimeSpan timeSlice = follows ? TimeSlicePerQueue : TimeSpan.MaxValue;
        long listed = TimeProvider.System.GetTimestamp();
        long progressed = listed;
        for (int rounds = 0; !stop.IsCancellationRequested;)
        {
            long before = _moves.All.Sum(move => move.Moved);
            long began = TimeProvider.System.GetTimestamp();
            await ForEachMoveAsync(move => stop.IsCancellationRequested ? Task.CompletedTask : move.PassAsync(timeSlice));
            bool hasMoved = _moves.All.Sum(move => move.Moved) > before;
            bool mustWait = _moves.All.Where(HasTurn).OfType<StateMove>().Any(move => move.MustWait(began));
            progressed = hasMoved || mustWait ? TimeProvider.System.GetTimestamp() : progressed;
            bool mustRetry = mustWait || (_moves.All.Where(HasTurn).Any(move => move.IsInterrupted)
                && TimeProvider.System.GetElapsedTime(progressed) < MaxInterruption);
            if (!follows && !mustRetry && (!hasMoved || ++rounds >= MaxRounds))
            {
                return;
            }

            if (follows && TimeProvider.System.GetElapsedTime(listed) >= ListInterval)
            {
                await FollowDefinitionsAsync(isDue: TimeProvider.System.GetElapsedTime(_copiedAt) >= DefinitionsInterval, stop);
                listed = TimeProvider.System.GetTimestamp();
            }

            // Polling thousands of empty queues must not keep the source busy.
            TimeSpan pause = hasMoved ? TimeSpan.Zero : RoundInterval + TimeProvider.System.GetElapsedTime(began);
            await Task.Delay(pause < ListInterval ? pause : ListInterval, TimeProvider.System, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <param name="isDue">Whether to copy the definitions even if no queue is new. An export is expensive for RabbitMQ.</param>
    private async Task FollowDefinitionsAsync(bool isDue, CancellationToken stop)
    {
        try
        {
            ListedQueue[] queues = await ListAsync(hasDetails: false, stop);
            bool isAccepted = true;
            if (isDue || queues.Any(_moves.IsNew))
            {
                _copiedAt = TimeProvider.System.GetTimestamp();
                ImportReport report = await _definitions.CopyAsync(stop);
                report.Problems.ToList().ForEach(note => _warnings.Add($"new definitions are refused: {note.Line}"));
                report.Skipped.ToList().ForEach(note => _warnings.Add($"left out: {note.Line}"));
                report.Warnings.ToList().ForEach(note => _warnings.Add(note.Line));
                isAccepted = report.Accepted;
            }

            _moves.ForgetAllBut(queues);
            await TrackAsync(isAccepted ? queues : [], stop);
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            if (!stop.IsCancellationRequested)
            {
                _warnings.Add($"cannot look for new definitions: {RemoteBroker.TextOf(failure)}");
            }
        }
    }

    private async Task<MigrationReport> ReportAsync(ImportReport definitions)
    {
        WarnOfResults();
        List<LeftMessages> left = await CountLeftAsync();
        MovedMessages[] moved =
        [
            .. _moves.All.GroupBy(PlaceOf, (place, moves) => place with { Messages = moves.Sum(CountOf) })
                .Where(each => each.Messages > 0),
        ];
        int sessions = _moves.All.OfType<SessionMove>()
            .Count(move => options.IsDryRun ? move is { IsAtSource: true, Problem: null } : move.HasMoved);
        return new MigrationReport(
            options.IsDryRun, definitions, moved.Sum(each => each.Messages), _moves.All.Sum(move => move.MaybeTwice), moved, left,
            _warnings.Texts, SourceIsEmpty: left.Count == 0 && (!options.IsDryRun || moved.Length + sessions == 0))
        {
            Sessions = sessions,
            Scope = options.Scope,
        };

        long CountOf(IMove move) => !options.IsDryRun ? move.Moved : move.Problem is null ? move.Ready : 0;

        static MovedMessages PlaceOf(IMove move) => move.Key.IsOfExchange
            ? new(move.Key.VirtualHost, Queue: null, 0, move.Key.Name) : new(move.Key.VirtualHost, move.Key.Name, 0);
    }

    private void WarnOfResults()
    {
        AmqpMove[] overAmqp = [.. _moves.All.OfType<AmqpMove>()];
        _warnings.Add(
            overAmqp.Where(move => move.UsesExchange),
            $"to keep their routing keys, messages were moved through the exchange {TargetQueue.ExchangePrefix}QUEUE; "
            + "if a consumer retries a message by publishing it to the exchange that it came from, "
            + "that consumer needs the write permission for this exchange");
        _warnings.Add(
            overAmqp.Where(move => move is { Watch.Deduplicates: true, Moved: > 0 }),
            "the target drops a moved message whose deduplication id it has already seen within the deduplication window");
        _warnings.Add(
            overAmqp.Where(move => move.LosesMqttHeaders),
            $"moved messages have lost their {MqttHeaders.Prefix} headers, which no AMQP client may publish");
        _warnings.Add(
            _moves.All.Where(move => move is SessionMove { IsMerged: true }),
            "the client had a newer session at the target, which keeps its own subscriptions; only waiting messages were added");
        foreach (StreamCopy stream in _moves.All.OfType<StreamCopy>().Where(move => move.HasOtherOffsets))
        {
            _warnings.Add(
                $"{stream.Key}: the stream at the target also has messages of its own, so later messages have other offsets "
                + "there; named readers miss nothing, but may get messages again");
        }
    }

    private async Task<List<LeftMessages>> CountLeftAsync()
    {
        var leftovers = new Leftovers(_context, _moves);
        List<LeftMessages> left =
        [
            .. _moves.OfReady.Where(move => move.Watch.HasVanished).Select(move => new LeftMessages(
                move.Key.VirtualHost, move.Key.Name, "unknown", null,
                "the queue has expired or was deleted at the target, after messages had moved into it")),
        ];
        try
        {
            // The exchanges come first, because a message goes from an exchange to a queue.
            JsonObject[] exchanges = await ListDelayedExchangesAsync(CancellationToken.None);
            left.AddRange(source.IsRaftMq || exchanges is [] ? await leftovers.InExchangesAsync(exchanges)
                : await CountDelayedOnEachNodeAsync(leftovers));

            // A node may start or stop while the queues are listed.
            string[] stopped = await ListStoppedNodesAsync();
            ListedQueue[] queues = await ListCompletelyAsync();
            left.AddRange(stopped.Union(await ListStoppedNodesAsync()).Select(node => new LeftMessages(
                options.VirtualHost, null, "unknown", null,
                $"the node {node} is not running, and may have queues that are not listed; start it, or remove it from its "
                + "cluster, and repeat the command")));
            await InspectSessionsAsync([.. queues.Where(queue => queue.Role == QueueRole.Session)]);
            foreach (ListedQueue queue in queues)
            {
                left.AddRange(await leftovers.InQueueAsync(queue));
            }
        }
        catch (CommandFailedException failure)
        {
            left.Add(new(
                options.VirtualHost, null, "unknown", null, $"cannot count the messages at the source: {failure.Message}"));
        }

        left.AddRange(_moves.All.OfType<AmqpMove>().SelectMany(move => Leftovers.Vanished(move, left)).ToArray());
        return left;
    }

    /// <summary>Each node of RabbitMQ stores and counts only its own delayed messages.</summary>
    private async Task<IEnumerable<LeftMessages>> CountDelayedOnEachNodeAsync(Leftovers leftovers)
    {
        Dictionary<string, JsonObject[]> byNode = await source.ListOnEachNodeAsync($"api/exchanges{HostPath}");
        IEnumerable<LeftMessages> unknown =
            from node in await source.ListAsync("api/nodes", CancellationToken.None)
            where !byNode.ContainsKey($"{node["name"]}")
            select new LeftMessages(
                options.VirtualHost, null, "unknown", null,
                $"only the node {node["name"]} can count its delayed messages; add --from with the address of its management "
                + "API, and repeat the command");
        return [.. await leftovers.InExchangesAsync([.. byNode.Values.SelectMany(list => list).Where(IsDelayed)]), .. unknown];
    }

    /// <summary>A client may have connected to the source during the run, also after its session has moved.</summary>
    private Task InspectSessionsAsync(ListedQueue[] sessions)
    {
        _moves.Track(sessions, exchanges: []);
        return ForEachAsync(
            sessions.Select(queue => _moves.Find(queue.KeyOf(MoveKind.Session))).Where(move => move is { Problem: null }),
            move => move!.InspectAsync());
    }
}
