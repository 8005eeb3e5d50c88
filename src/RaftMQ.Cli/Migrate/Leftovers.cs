namespace RaftMQ.Cli.Migrate;

/// <summary>Counts the messages that are still at the source after a run, and says why they are there.</summary>
/// <param name="moves">The moves of ready messages, by virtual host and queue.</param>
/// <param name="stateMoves">The moves of all other messages; null if these cannot move between the two brokers.</param>
/// <param name="stop">Tells whether the user has stopped the run. The counting goes on anyway.</param>
internal sealed class Leftovers(
    RemoteBroker source, MigrationOptions options, IReadOnlyDictionary<(string, string), QueueMove> moves,
    IReadOnlyDictionary<StateKey, StateMove>? stateMoves, CancellationToken stop)
{
    private const string Stopped = "the command was stopped; repeat it";
    private const string Arrived = "they have arrived meanwhile; repeat the command, or use --follow";
    private const string NotDue = "repeat the command when they are due, or use --follow";

    /// <returns>One entry for each kind of message, also if its count is 0.</returns>
    public async Task<LeftMessages[]> InQueueAsync(ListedQueue queue)
    {
        LeftMessages Left(string kind, long? count, string why) => new(queue.VirtualHost, queue.Name, kind, count, why);
        StateKey KeyOf(StateKind kind) => new(queue.VirtualHost, queue.Name, kind);
        if (queue.IsStream)
        {
            // A stream stays at the source. Only the messages that the target lacks count.
            StateMove? copy = stateMoves?.GetValueOrDefault(KeyOf(StateKind.Stream));
            await (copy?.InspectAsync() ?? Task.CompletedTask);
            return [LeftOf(
                KeyOf(StateKind.Stream), copy is { IsInterrupted: false } ? copy.Ready : queue.Messages,
                "messages and stored offsets are not moved; let readers finish at the source")];
        }

        if (!queue.CanMove)
        {
            return [queue switch
            {
                { HasRetainedMessages: true } =>
                    LeftOf(KeyOf(StateKind.Retained), queue.Messages, "publish them again"),
                { IsOfMqtt: true } => Left(
                    "session", queue.Messages + queue.Delayed, "let its MQTT clients receive them, or purge the queue"),
                _ => Left("exclusive", queue.Messages + queue.Delayed, "only the queue's own connection can read it"),
            }];
        }

        (long ready, bool isPaused) = (0, false);
        try
        {
            if (await source.CountAsync(queue.VirtualHost, queue.Name) is not { } counts)
            {
                return [];
            }

            ready = counts.MessageCount;
            isPaused = ready > 0 && await source.IsPausedAsync(queue.VirtualHost, queue.Name);
        }
        catch (Exception failure) when (RemoteBroker.IsRemote(failure))
        {
            return [Left("unknown", queue.Messages, RemoteBroker.TextOf(failure))];
        }

        // A message that was ready in the statistics, and is not ready now, may be with a consumer.
        long? held = queue.Messages - queue.Parked - ready is { } rest ? Math.Max(rest, queue.Unacknowledged) : null;
        string? problem = isPaused ? RemoteBroker.Paused : moves.GetValueOrDefault(queue.Key)?.Problem;
        string late = stop.IsCancellationRequested ? Stopped
            : ready <= queue.Blocked ? "an unacknowledged or delayed message blocks their group; repeat the command later"
            : Arrived;
        return
        [
            Left("ready", options.IsDryRun && problem is null ? 0 : ready, problem ?? late),
            Left("unacknowledged", held, held is null ? "the source has no statistics of this queue"
                : "consumers hold them; stop these consumers, and repeat the command"),
            LeftOf(KeyOf(StateKind.Delayed), queue.Delayed, NotDue),
            LeftOf(KeyOf(StateKind.Parked), queue.Parked, "run raftmq queue redrive there, and repeat the command"),
        ];
    }

    /// <summary>A delayed exchange holds its messages, and no AMQP client can receive them there.</summary>
    public async Task<IEnumerable<LeftMessages>> InExchangesAsync(JsonObject[] exchanges)
    {
        // RaftMQ lists no deleted exchange, but its overview names those that have left messages.
        JsonNode? overview = source.IsRaftMq ? await source.GetAsync("v1/overview", CancellationToken.None) : null;
        JsonArray problems = overview?["problems"] as JsonArray ?? [];
        IEnumerable<LeftMessages> ofDeleted = problems
            .Where(each => $"{each!["code"]}" == "exchange-deleted" && options.IncludesHost($"{each["vhost"]}"))
            .Select(each => new LeftMessages(
                $"{each!["vhost"]}", null, "delayed", null, $"{each["text"]}; declare it again, and repeat the command"));
        return exchanges.Select(exchange => LeftOf(
                new($"{exchange["vhost"]}", $"{exchange["name"]}", StateKind.DelayedInExchange),
                ListedQueue.Count(exchange["messages_delayed"]), NotDue))
            .Where(left => left.Messages != 0).Concat(ofDeleted);
    }

    /// <summary>The messages of one kind that are still at the source, or that a real run would leave.</summary>
    /// <param name="otherwise">What to do if such messages cannot move between these brokers.</param>
    private LeftMessages LeftOf(StateKey key, long? count, string otherwise)
    {
        StateMove? move = stateMoves?.GetValueOrDefault(key);
        bool isExchange = key.Kind == StateKind.DelayedInExchange;
        string kind = $"{(isExchange ? StateKind.Delayed : key.Kind)}".ToLowerInvariant();
        string why = key.Kind switch
        {
            _ when move?.Problem is { } problem => problem,
            _ when stateMoves is null || (isExchange && options.Queues.Count > 0) => otherwise,
            _ when stop.IsCancellationRequested => Stopped,
            StateKind.Delayed or StateKind.DelayedInExchange =>
                "they have arrived meanwhile, are almost due, or wait for a full queue; repeat the command",
            _ => Arrived,
        };

        // A stream whose messages have all arrived may still lack the position of a reader.
        count = count == 0 && move is StreamCopy { Problem: not null } ? null : count;
        return new(
            key.VirtualHost, isExchange ? null : key.Name, kind, options.IsDryRun && move is { Problem: null } ? 0 : count,
            isExchange ? $"they wait in the exchange '{key.Name}'; {why}" : why);
    }
}
