namespace RaftMQ.Http.Management.Statistics;

/// <summary>Adds RabbitMQ's statistics to queues, exchanges, virtual hosts and the overview.</summary>
internal static class StatisticsJson
{
    private static readonly (string, Figure)[] OfDeliveries =
    [
        ("deliver_get", Figure.Delivered), ("deliver", Figure.Pushed), ("deliver_no_ack", Figure.PushedAutoAck),
        ("get", Figure.Pulled), ("get_no_ack", Figure.PulledAutoAck), ("redeliver", Figure.Redelivered),
        ("ack", Figure.Acknowledged),
    ];

    private static readonly (string, Figure)[] OfQueue = [("publish", Figure.Enqueued), .. OfDeliveries];

    private static readonly (string, Figure)[] OfHost =
    [
        ("publish", Figure.Published), .. OfDeliveries, ("drop_unroutable", Figure.Unroutable),
        ("return_unroutable", Figure.Returned),
    ];

    private static readonly (string, Figure)[] OfExchange = [("publish_in", Figure.Published), ("publish_out", Figure.Enqueued)];

    private static readonly (string, Figure)[] OfQueueChurn =
        [("queue_created", Figure.QueuesCreated), ("queue_deleted", Figure.QueuesDeleted)];

    private static readonly Dictionary<Figure, string> OfClientChurn = new()
    {
        [Figure.ConnectionsOpened] = "connection_created",
        [Figure.ConnectionsClosed] = "connection_closed",
        [Figure.ChannelsOpened] = "channel_created",
        [Figure.ChannelsClosed] = "channel_closed",
    };

    /// <summary>Adds the lengths, counters and rates of a queue.</summary>
    public static JsonObject AddQueue(JsonObject json, QueueWithStatistics queue, HistoryView history, StatisticsQuery query)
    {
        if (query is { IsDisabled: true, WantsQueueTotals: false })
        {
            return json;
        }

        QueueStatistics statistics = queue.Statistics;
        Trend trend = history.Of(statistics);
        query.AddLengths(json, trend);
        json["messages_delayed"] = queue.Queue.Delayed;
        json["messages_dlx"] = statistics.Messages.DeadLetters;
        json["messages_blocked"] = queue.Queue.Blocked;
        json["messages_parked"] = statistics.Messages.Parked;
        if (query.IsDisabled)
        {
            return json;
        }

        // As in RabbitMQ, a quorum queue counts a cancelled consumer and a basic.get until their messages are settled.
        json["consumers"] = queue.Queue.Settings.Type == QueueType.Quorum ? queue.Queue.Consumers : queue.Queue.Subscribed;
        json["consumer_capacity"] = statistics.HasFreeConsumer ? 1 : 0;
        json["consumer_utilisation"] = statistics.HasFreeConsumer ? 1 : 0;
        json["memory"] = statistics.MemoryBytes;
        json["message_bytes"] = statistics.BodyBytes.Total;
        json["message_bytes_ready"] = statistics.BodyBytes.Ready;
        json["message_bytes_unacknowledged"] = statistics.BodyBytes.Held;

        // Every message is on disk.
        json["messages_persistent"] = statistics.Messages.Total;
        json["message_bytes_persistent"] = statistics.BodyBytes.Total;
        json["message_stats"] = query.CountersOf(trend, OfQueue);
        if (history.IdleSinceMs(statistics) is { } idleMs)
        {
            json["idle_since"] = DateTimeOffset.FromUnixTimeMilliseconds(idleMs)
                .ToString("yyyy-MM-dd'T'HH:mm:ss'.000+00:00'", CultureInfo.InvariantCulture);
        }

        return json;
    }

    /// <summary>Adds what RabbitMQ shows only for a single queue: its consumers, and the timestamp of its head.</summary>
    /// <returns>The items of the field <see cref="ClientJson.ConsumerDetails"/>, which the caller must stream.</returns>
    public static async Task<IEnumerable<JsonObject>> AddQueueDetailsAsync(HttpContext context, JsonObject json, QueueInfo queue)
    {
        ClientList clients = await context.Monitor().Clients.ListConsumerDetailsAsync(queue);
        ListedConsumerDetails[] consumers = [.. ClientJson.ConsumersOf(context, clients)];
        json[ClientJson.ConsumerDetails] = new JsonArray();
        json["exclusive_consumer_tag"] = queue.Settings.Type == QueueType.Quorum ? null : TagOf(each => each.IsExclusive);
        json["single_active_consumer_tag"] = TagOf(each => each.IsSingleActive == true);
        json["head_message_timestamp"] =
            queue.Ready + queue.Held == 0 ? null : await context.Monitor().Statistics.ReadHeadTimestampAsync(queue.Name);
        return consumers.Select(ClientJson.Of);

        string? TagOf(Func<ConsumerDetails, bool> isWanted) =>
            consumers.Select(each => each.Consumer).FirstOrDefault(isWanted)?.Tag;
    }

    /// <summary>Reads the statistics of the virtual hosts in the path.</summary>
    /// <param name="only">The id of the virtual host; null for all that the client may see.</param>
    /// <returns>A function that adds the statistics to the object of a virtual host.</returns>
    public static async Task<Func<JsonObject, uint, JsonObject>> ReadHostsAsync(HttpContext context, uint? only)
    {
        var query = StatisticsQuery.Read(context);
        if (query.IsDisabled)
        {
            return (json, _) => json;
        }

        (HostTotals[] hosts, HistoryView history) =
            await context.Monitor().Statistics.WithHistoryAsync(() => context.Monitor().Statistics.ListHostTotalsAsync(only));
        query.RequireFewSamples(hosts.Length);
        var byId = hosts.ToDictionary(host => host.Statistics.Id, host => history.Of([host.Statistics]));
        return (json, id) =>
        {
            if (byId.TryGetValue(id, out Trend? trend))
            {
                query.AddLengths(json, trend)["message_stats"] = query.CountersOf(trend, OfHost);
            }

            return json;
        };
    }

    /// <summary>Reads the statistics of exchanges. An exchange that nobody has published to has none, as in RabbitMQ.</summary>
    /// <returns>A function that adds the statistics to the object of an exchange.</returns>
    public static async Task<Func<JsonObject, ExchangeInfo, JsonObject>> ReadExchangesAsync(
        HttpContext context, Func<StatisticsSession, Task<ExchangeStatistics[]>> read)
    {
        var query = StatisticsQuery.Read(context);
        if (query.IsDisabled)
        {
            return (json, _) => json;
        }

        StatisticsSession session = context.Monitor().Statistics;
        (ExchangeStatistics[] exchanges, HistoryView history) = await session.WithHistoryAsync(() => read(session));
        query.RequireFewSamples(exchanges.Length);
        var byName = exchanges.Where(each => each.Counters.Published > 0).ToDictionary(each => (each.VirtualHost, each.Name));
        return (json, exchange) =>
        {
            if (byName.TryGetValue((exchange.VirtualHost, exchange.Name), out ExchangeStatistics statistics))
            {
                json["message_stats"] = query.CountersOf(history.Of(statistics), OfExchange);
            }

            return json;
        };
    }

    /// <summary>Adds the sums over the virtual hosts that the client may see to the overview.</summary>
    public static async Task<JsonObject> AddOverviewAsync(HttpContext context, JsonObject json)
    {
        var query = StatisticsQuery.Read(context);
        (HostTotals[] hosts, HistoryView history) =
            await context.Monitor().Statistics.WithHistoryAsync(() => context.Monitor().Statistics.ListHostTotalsAsync(null));
        (ClientTotals clients, string[] warnings) =
            await context.Monitor().Clients.CountAsync(hosts.Select(host => host.Statistics.Id));
        Array.ForEach(warnings, warning => ManagementResponse.Warn(context, warning));
        json["rates_mode"] = "basic";
        json["disable_stats"] = query.IsDisabled;
        json["enable_queue_totals"] = query.WantsQueueTotals;
        json["object_totals"] = new JsonObject
        {
            ["channels"] = clients.Channels,
            ["connections"] = clients.Connections,
            ["consumers"] = hosts.Sum(host => host.Consumers),
            ["exchanges"] = hosts.Sum(host => host.Exchanges),
            ["queues"] = hosts.Sum(host => host.Queues),
        };
        if (!query.IsDisabled)
        {
            Trend trend = history.Of(hosts.Select(host => host.Statistics));
            json["message_stats"] = query.CountersOf(trend, OfHost);
            json["queue_totals"] = query.AddLengths([], trend);
            json["churn_rates"] = AddChurn(query.CountersOf(trend, OfQueueChurn), clients.Churn);
        }

        return json;
    }

    private static JsonObject AddChurn(JsonObject json, ChurnCount[] counts)
    {
        foreach (ChurnCount churn in counts.Where(each => OfClientChurn.ContainsKey(each.Figure)))
        {
            json[OfClientChurn[churn.Figure]] = churn.Count;
            if (churn.Rate is { } rate)
            {
                json[OfClientChurn[churn.Figure] + "_details"] = new JsonObject { ["rate"] = rate };
            }
        }

        return json;
    }
}
