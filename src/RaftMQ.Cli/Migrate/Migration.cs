namespace RaftMQ.Cli.Migrate;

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

    public bool IncludesHost(string name) => (VirtualHost ?? name) == name;

    public bool Includes(string queue) => Queues.Count == 0 || Queues.Contains(queue);
}

/// <summary>One run of <c>raftmq migrate</c>: copies the definitions, moves the messages, and counts what is left.</summary>
internal sealed class Migration(RemoteBroker source, RemoteBroker target, MigrationOptions options, MigrationOutput output)
{
    /// <summary>The number of queues that move at the same time.</summary>
    private const int Parallelism = 8;

    /// <summary>Messages may arrive during a round, for example as dead letters.</summary>
    private const int MaxRounds = 5;

    private const int MaxNamesShown = 5;

    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ListInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DefinitionsInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan TimeSlicePerQueue = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxInterruption = TimeSpan.FromMinutes(1);

    /// <summary>A little more than the default of RabbitMQ's <c>collect_statistics_interval</c>.</summary>
    private static readonly TimeSpan StatisticsLag = TimeSpan.FromSeconds(6);

    private readonly DefinitionCopy _definitions = new(source, target, options);
    private readonly Dictionary<(string, string), QueueMove> _moves = [];
    private readonly Dictionary<StateKey, StateMove> _stateMoves = [];
    private readonly List<string> _warnings = [];
    private QueueMove[] _current = [];

    /// <summary>All moves. A delayed message comes first, because it may block the ready messages of its group.</summary>
    private IMove[] _all = [];

    /// <summary>Whether both brokers are RaftMQ 0.2.0 or later, so that a <see cref="StateMove"/> is possible.</summary>
    private bool _movesStates;

    private MoveContext _context = null!;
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

        ImportReport definitions = await _definitions.CopyAsync(stop);
        output.Imported(definitions);
        if (!definitions.Accepted && !options.IsDryRun)
        {
            return new MigrationReport(DryRun: false, definitions, 0, 0, [], [], [], SourceIsEmpty: false);
        }

        await TrackAsync(queues, stop);
        await WarnOfTokensAsync(stop);
        WarnOf([.. queues.Where(queue => queue.CanMove && queue.Messages != 0)]);
        if (options.IsDryRun)
        {
            await ForEachAsync(_all, move => move.InspectAsync(), CancellationToken.None);
        }
        else
        {
            await MoveWithProgressAsync(stop);
        }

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

        output.Connected(source, target);
        using CommandClient api = target.CreateApiClient();
        long maxMessageBytes = (await api.ClusterLimitsAsync(new(), stop)).Required().GetProperty("maxMessageBytes").GetInt64();
        _context = new MoveContext(source, target, maxMessageBytes, stop);
        _movesStates = source.IsRaftMq && await HasVersion2Async(source) && await HasVersion2Async(target);
        if (source.IsRaftMq && !_movesStates)
        {
            Warn("delayed, parked and retained messages and streams are NOT moved; upgrade both clusters to 0.2.0 first");
        }

        async Task<bool> HasVersion2Async(RemoteBroker broker) =>
            (int?)(await broker.GetAsync("v1/node", stop))?["clusterVersion"] >= 2;
    }

    /// <param name="hasDetails">Whether policies and sizes are needed. They are expensive for RabbitMQ.</param>
    private async Task<ListedQueue[]> ListAsync(bool hasDetails, CancellationToken cancellation)
    {
        string query = hasDetails || source.IsRaftMq ? "" : "?disable_stats=true&enable_queue_totals=true";
        return [.. (await source.ListAsync($"api/queues{HostPath}{query}", cancellation))
            .Select(json => new ListedQueue(json)).Where(queue => options.Includes(queue.Name))];
    }

    /// <summary>Creates the moves for the listed queues, and for the delayed exchanges.</summary>
    private async Task TrackAsync(ListedQueue[] queues, CancellationToken cancellation)
    {
        foreach (ListedQueue queue in queues.Where(queue => queue.CanMove && !_moves.ContainsKey(queue.Key)))
        {
            _moves[queue.Key] = new(_context, queue, options.TargetHost ?? queue.VirtualHost);
        }

        foreach ((StateKey key, long count) in _movesStates ? await ListStatesAsync(queues, cancellation) : [])
        {
            string host = options.TargetHost ?? key.VirtualHost;
            _stateMoves.TryAdd(key, key.Kind switch
            {
                StateKind.Stream => new StreamCopy(_context, key, host, count),
                StateKind.Retained when options.Follows => new RetainedCopy(_context, key, host, count),
                _ => new StateMove(_context, key, host, count),
            });
        }

        _current = [.. _moves.Values];
        _all = [.. _stateMoves.Values, .. _current];
        WarnOf(
            queues.Where(queue => queue.IsOfMqtt && !(queue.HasRetainedMessages && _movesStates)),
            "MQTT sessions are NOT moved; their clients must subscribe again at the target");
        WarnOf(
            queues.Where(queue => queue.IsStream && !_movesStates),
            "the messages and stored offsets of a stream are NOT moved; a new stream at the target begins empty, at offset 0");
    }

    /// <summary>Finds the messages that no consumer can receive, and their number. An empty stream may have readers.</summary>
    private async Task<List<(StateKey, long)>> ListStatesAsync(ListedQueue[] queues, CancellationToken cancellation)
    {
        List<(StateKey Key, long Count)> found = [];
        foreach (ListedQueue queue in queues)
        {
            (StateKind, long)[] counts = queue switch
            {
                { IsStream: true } => [(StateKind.Stream, queue.Messages ?? 0)],
                { HasRetainedMessages: true } => [(StateKind.Retained, queue.Messages ?? 0)],
                { CanMove: true } => [(StateKind.Delayed, queue.Delayed), (StateKind.Parked, queue.Parked)],
                _ => [],
            };
            found.AddRange(counts.Select(each => (new StateKey(queue.VirtualHost, queue.Name, each.Item1), each.Item2)));
        }

        // With --queue, the other queues behind an exchange stay at the source, and need its messages there.
        foreach (JsonObject exchange in options.Queues.Count == 0 ? await ListDelayedExchangesAsync(cancellation) : [])
        {
            var key = new StateKey($"{exchange["vhost"]}", $"{exchange["name"]}", StateKind.DelayedInExchange);
            found.Add((key, ListedQueue.Count(exchange["messages_delayed"]) ?? 0));
        }

        return found.FindAll(each => each.Count > 0 || each.Key.Kind == StateKind.Stream);
    }

    /// <summary>Leaves out <c>amq.topic</c>, whose delayed messages are the wills of MQTT clients.</summary>
    private async Task<JsonObject[]> ListDelayedExchangesAsync(CancellationToken cancellation) => Array.FindAll(
        await source.ListAsync($"api/exchanges{HostPath}", cancellation),
        exchange => $"{exchange["name"]}" != "amq.topic"
            && ($"{exchange["type"]}" == "x-delayed-message" || exchange.ContainsKey("messages_delayed")));

    private async Task WarnOfTokensAsync(CancellationToken stop)
    {
        if (source.IsRaftMq && (await source.GetAsync("v1/tokens", stop))?["tokens"] is JsonArray { Count: > 0 })
        {
            Warn("the source has tokens, which are NOT copied; create new ones at the target with raftmq token create");
        }
    }

    private async Task WarnOfOtherNodesAsync(JsonObject[] delayedExchanges)
    {
        if (delayedExchanges.Length > 0 && !source.IsRaftMq
            && (await source.ListAsync("api/nodes", CancellationToken.None)).Length > 1)
        {
            Warn("each node of RabbitMQ counts only its own delayed messages; use --dry-run with each node before you stop them");
        }
    }

    private void WarnOf(ListedQueue[] queues)
    {
        WarnOf(queues.Where(queue => queue.HasTimeToLive), "the time to live of moved messages starts again");
        WarnOf(
            queues.Where(queue => queue.Expiry is not null),
            "x-expires deletes the queue at the target with its messages, unless a client uses it in time");
        WarnOf(
            queues.Where(queue => queue.DeliveryLimit < 10),
            "the delivery limit is low; if this command is killed, each message in transit uses up one delivery at the source, "
            + "and a message over the limit is dropped or dead-lettered");
    }

    private void WarnOf(IEnumerable<ListedQueue> queues, string text)
    {
        string[] names = [.. queues.Select(queue => $"'{queue.Name}'")];
        if (names.Length > 0)
        {
            string more = names.Length > MaxNamesShown ? $" and {names.Length - MaxNamesShown} more" : "";
            Warn($"{(names.Length == 1 ? "queue" : "queues")} {string.Join(", ", names.Take(MaxNamesShown))}{more}: {text}");
        }
    }

    private void Warn(string text)
    {
        if (!_warnings.Contains(text) && _warnings.Count < ImportReport.MaxNotes)
        {
            _warnings.Add(text);
            output.Warn(text);
        }
    }

    private static Task ForEachAsync<T>(T[] moves, Func<T, Task> act, CancellationToken stop) => Parallel.ForEachAsync(
        moves, new ParallelOptions { MaxDegreeOfParallelism = Parallelism },
        (move, _) => stop.IsCancellationRequested ? ValueTask.CompletedTask : new ValueTask(act(move)));

    private async Task MoveWithProgressAsync(CancellationToken stop)
    {
        Task moving = MoveAsync(stop);
        Task renewing = RenewAsync(() => moving.IsCompleted);
        while (await Task.WhenAny(moving, Task.Delay(RoundInterval, TimeProvider.System, CancellationToken.None)) != moving)
        {
            IMove[] moves = _all;
            string? stuck = Array.Find(moves, move => move.Problem is not null) is { } first
                ? $"{first}: {first.Problem}" : null;
            output.Progress(
                moves.Sum(move => move.Moved), moves.Sum(move => move.Ready),
                target.Blocked is { } why ? $"the target pauses publishers: {why}" : stuck);
        }

        output.EndProgress();
        await Task.WhenAll(moving, renewing);
        await ForEachAsync(_current, move => move.CloseAsync(), CancellationToken.None);
        if (options.Follows)
        {
            await FollowDefinitionsAsync(isDue: true, CancellationToken.None);
        }

        await ForEachAsync([.. _stateMoves.Values], move => move.FinishAsync(), CancellationToken.None);
    }

    /// <summary>Keeps the queues with <c>x-expires</c> alive at the target, also while a round takes long.</summary>
    private async Task RenewAsync(Func<bool> isOver)
    {
        for (bool isLast = false; !isLast; await Task.Delay(isLast ? TimeSpan.Zero : RoundInterval, TimeProvider.System))
        {
            isLast = isOver();
            foreach (QueueMove move in _current)
            {
                await move.RenewAsync(isLast);
            }
        }
    }

    private async Task MoveAsync(CancellationToken stop)
    {
        long listed = TimeProvider.System.GetTimestamp();
        long progressed = listed;
        for (int rounds = 0; !stop.IsCancellationRequested;)
        {
            long before = _all.Sum(move => move.Moved);
            long began = TimeProvider.System.GetTimestamp();
            await ForEachAsync(_all, move => move.PassAsync(options.Follows ? TimeSlicePerQueue : TimeSpan.MaxValue), stop);
            bool hasMoved = _all.Sum(move => move.Moved) > before;
            progressed = hasMoved ? TimeProvider.System.GetTimestamp() : progressed;
            bool mustRetry = _stateMoves.Values.Any(move => move.AwaitsDueMessages(began))
                || (_all.Any(move => move.IsInterrupted) && TimeProvider.System.GetElapsedTime(progressed) < MaxInterruption);
            if (!options.Follows && !mustRetry && (!hasMoved || ++rounds >= MaxRounds))
            {
                return;
            }

            if (options.Follows && TimeProvider.System.GetElapsedTime(listed) >= ListInterval)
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
            bool hasNewQueue = queues.Any(queue => queue.CanMove ? !_moves.ContainsKey(queue.Key)
                : queue.IsStream && _movesStates
                    && !_stateMoves.ContainsKey(new(queue.VirtualHost, queue.Name, StateKind.Stream)));
            bool isAccepted = true;
            if (isDue || hasNewQueue)
            {
                _copiedAt = TimeProvider.System.GetTimestamp();
                ImportReport report = await _definitions.CopyAsync(stop);
                report.Problems.ToList().ForEach(note => Warn($"new definitions are refused: {note.Line}"));
                report.Skipped.ToList().ForEach(note => Warn($"left out: {note.Line}"));
                report.Warnings.ToList().ForEach(note => Warn(note.Line));
                isAccepted = report.Accepted;
            }

            // Forget the queues that have come and gone without a message, such as those for replies.
            IEnumerable<QueueMove> unused = _current.Where(move => move is { Moved: 0, Problem: null });
            foreach ((string, string) key in unused.Select(move => move.Queue.Key).Except(queues.Select(queue => queue.Key)))
            {
                _moves.Remove(key);
            }

            await TrackAsync(isAccepted ? queues : [], stop);
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            if (!stop.IsCancellationRequested)
            {
                Warn($"cannot look for new definitions: {RemoteBroker.TextOf(failure)}");
            }
        }
    }

    private async Task<MigrationReport> ReportAsync(ImportReport definitions)
    {
        WarnOf(
            _current.Where(move => move.UsesExchange).Select(move => move.Queue),
            $"to keep their routing keys, messages were moved through the exchange {TargetQueue.ExchangePrefix}QUEUE; "
            + "if a consumer retries a message by publishing it to the exchange that it came from, "
            + "that consumer needs the write permission for this exchange");
        WarnOf(
            _current.Where(move => move is { Deduplicates: true, Moved: > 0 }).Select(move => move.Queue),
            "the target drops a moved message whose deduplication id it has already seen within the deduplication window");
        foreach (StreamCopy stream in _stateMoves.Values.OfType<StreamCopy>().Where(move => move.HasOtherOffsets))
        {
            Warn($"{stream}: the stream at the target also has messages of its own, so later messages have other offsets there; "
                + "named readers miss nothing, but may get messages again");
        }

        var leftovers = new Leftovers(source, options, _moves, _movesStates ? _stateMoves : null, _context.Stop);
        List<LeftMessages> left =
        [
            .. _current.Where(move => move.HasVanished).Select(move => new LeftMessages(
                move.Queue.VirtualHost, move.Queue.Name, "unknown", null,
                "the queue has expired or was deleted at the target, after messages had moved into it")),
        ];
        try
        {
            // The exchanges come first, because a message goes from an exchange to a queue.
            JsonObject[] exchanges = await ListDelayedExchangesAsync(CancellationToken.None);
            await WarnOfOtherNodesAsync(exchanges);
            left.AddRange(await leftovers.InExchangesAsync(exchanges));
            await Task.Delay(source.IsRaftMq ? TimeSpan.Zero : StatisticsLag, TimeProvider.System);
            foreach (ListedQueue queue in await ListAsync(hasDetails: false, CancellationToken.None))
            {
                left.AddRange((await leftovers.InQueueAsync(queue)).Where(each => each.Messages != 0));
            }
        }
        catch (CommandFailedException failure)
        {
            left.Add(new(
                options.VirtualHost, null, "unknown", null, $"cannot count the messages at the source: {failure.Message}"));
        }

        MovedMessages[] moved =
        [
            .. _all.GroupBy(PlaceOf, (place, moves) => place with { Messages = moves.Sum(CountOf) })
                .Where(each => each.Messages > 0),
        ];
        return new MigrationReport(
            options.IsDryRun, definitions, moved.Sum(each => each.Messages), _all.Sum(move => move.MaybeTwice), moved, left,
            _warnings, SourceIsEmpty: left.Count == 0 && (!options.IsDryRun || moved.Length == 0));

        long CountOf(IMove move) => !options.IsDryRun ? move.Moved : move.Problem is null ? move.Ready : 0;

        static MovedMessages PlaceOf(IMove move) => move switch
        {
            StateMove { Key: { Kind: StateKind.DelayedInExchange } key } => new(key.VirtualHost, Queue: null, 0, key.Name),
            StateMove { Key: var key } => new(key.VirtualHost, key.Name, 0),
            _ => new(((QueueMove)move).Queue.VirtualHost, ((QueueMove)move).Queue.Name, 0),
        };
    }
}
