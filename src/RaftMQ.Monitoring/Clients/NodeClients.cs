namespace RaftMQ.Monitoring.Clients;

/// <summary>Describes the AMQP and MQTT clients of this node, on behalf of any node.</summary>
internal sealed class NodeClients(
    IQueueService queues, ClientDirectory clients, Sampler history, uint node, AccessOptions options)
{
    /// <summary>A page ends at this size, because it shares the link to another node with the log.</summary>
    private const int MaxPageBytes = 256 * 1024;

    // Clients choose the number of channels and the names, and a page must fit into one peer message.
    private const int MaxFirstChannels = 100;
    private const int MaxQueues = 10;
    private const int MaxCharacters = 200;

    // The sizes of the records without the texts and tables that a client chooses.
    private const int ConnectionBytes = 800;
    private const int MqttBytes = 250;
    private const int ChannelBytes = 150;
    private const int ConsumerBytes = 200;

    private const string MqttProtocol = "mqtt";

    private static readonly Figure[] Churn =
        [Figure.ConnectionsOpened, Figure.ConnectionsClosed, Figure.ChannelsOpened, Figure.ChannelsClosed];

    private readonly LocalReads _reads = new(queues, TimeSpan.FromSeconds(0.8));

    public ClientTotals Count(uint[] virtualHosts)
    {
        HashSet<uint> hosts = [.. virtualHosts];
        Trend trend = history.View().OfNode(clients.Counts);
        return new(
            Sum(Resource.Connections), Sum(Resource.Channels),
            [.. Churn.Select(figure => new ChurnCount(figure, trend[figure], trend.RateOf(figure)))]);

        long Sum(Resource resource) =>
            clients.Counts.OfVirtualHosts(resource).Where(each => hosts.Contains(each.VirtualHost)).Sum(each => each.Used);
    }

    /// <returns>Null if the node cannot read its queues now.</returns>
    public async Task<ClientPage?> FindAsync(ClientPageRequest request)
    {
        ClientQuery query = request.Query;
        ClientPosition start = request.From ?? new("", 0, 0);
        HashSet<uint>? hosts = query.VirtualHosts?.ToHashSet();

        // MQTT has no channels. So a list of channels or consumers skips the MQTT clients, which may be very many.
        bool listsMqtt = query.Depth < ClientDepth.Channels || query.Connection is not null;
        if (await CandidatesAsync(query, query.Order is null ? start.Connection : "") is not { } candidates)
        {
            return null;
        }

        IEnumerable<IListedClient> matching = candidates.Where(client => !client.WasClosed
            && (listsMqtt || client.Protocol != MqttProtocol)
            && hosts?.Contains(client.VirtualHost.Id) != false && (query.Search is null || Contains(client, query.Search)));

        // Only the total of the first page is read.
        matching = request.From is null ? [.. matching] : matching;
        int total = request.From is null ? matching.Count() : 0;
        var page = new PageBuilder(query, node, options);
        int limit = query.Limit ?? int.MaxValue;
        foreach (IListedClient client in query.Order is { } order
            ? (await order.FirstAsync([.. matching], limit)).Skip(request.Rank)
            : matching.Take(limit - request.Rank))
        {
            ClientPosition at = client.Name == start.Connection ? start : new(client.Name, 0, 0);
            if (!await client.UseChannelsAsync(channels => page.TryAdd(client, channels, at)))
            {
                break;
            }
        }

        bool isComplete = !page.NeedsQueueState || (await _reads.ReadAsync(page.AddQueueState))?.Value == true;
        return isComplete ? page.ToPage(total) : null;
    }

    /// <summary>The name that a client has given itself. A client of AMQP 1.0 may do that with its container id.</summary>
    public static string? NameOf(IListedClient client) => PropertyOf(client, "connection_name"u8)
        ?? (client is { ContainerId: not null, Label.Name: { Length: > 0 } name } ? name : null);

    public static string? PropertyOf(IListedClient client, ReadOnlySpan<byte> name)
    {
        foreach (Field field in client.Properties)
        {
            if (field.Name.Span.SequenceEqual(name))
            {
                object? value = field.ToObject();
                string? text = value is byte[] bytes ? Convert.ToBase64String(bytes) : value as string;
                return Shorten(text);
            }
        }

        return null;
    }

    private static string? Shorten(string? text) =>
        text is null ? null : string.Concat(text.EnumerateRunes().Take(MaxCharacters));

    private static ConnectionDetails Describe(IListedClient client, IListedChannels listed, ClientQuery query, uint node)
    {
        ClientDepth depth = query.Depth;
        IReadOnlyList<int> numbers = listed.Numbers;
        ChannelDetails[] channels =
            depth == ClientDepth.Summaries ? [.. numbers.Select(listed.DescribeChannel).OfType<ChannelDetails>()] : [];
        return new(
            node, client.Name, $"{client.VirtualHost.Name}", client.Caller.Login.User, client.Mechanism, client.IsEncrypted,
            $"{client.Local.Address}", client.Local.Port, $"{client.Remote.Address}", client.Remote.Port,
            client.ConnectedAt.ToUnixTimeMilliseconds(), client.HeartbeatSeconds, client.MaxFrameBytes, numbers.Count,
            depth == ClientDepth.Connections ? client.Properties.Encoded : default, [])
        {
            Session = client.Session,
            SortKey = query.Order?.KeyOf(client, listed),
            Person = client.Caller.Login.Person,
            ProtocolName = client.ProtocolName,
            ContainerId = Shorten(client.ContainerId),
            ClientName = NameOf(client),
            Product = PropertyOf(client, "product"u8),
            Mqtt = client.Protocol == MqttProtocol ? DescribeMqtt(client) : null,
            WithoutConfirms = client.PublishesWithoutConfirms,
            IsBlocked = client.IsBlocked,
            PublishRate = client.Rates.Published,
            DeliveryRate = client.Rates.Delivered,
            FirstChannels = [.. channels.Take(MaxFirstChannels).Select(channel => channel.Number)],
            Consumers = channels.Sum(channel => channel.ConsumerCount),
            Unsettled = channels.Sum(channel => channel.Unsettled),
            Uncommitted = channels.Sum(channel => channel.UncommittedPublishes),
            Queues = [.. channels.SelectMany(channel => listed.ConsumersOf(channel.Number, 0))
                .Select(consumer => consumer.Queue).Distinct().Take(MaxQueues)],
        };
    }

    /// <summary>The node itself writes the properties of an MQTT connection.</summary>
    private static MqttClientReport DescribeMqtt(IListedClient client)
    {
        Dictionary<string, object?> all = [];
        foreach (Field field in client.Properties)
        {
            all[$"{new Utf8Text(field.Name)}"] = field.ToObject();
        }

        string id = (string)all["client_id"]!;
        WillReport? will = all.GetValueOrDefault("will_topic") is string topic
            ? new(topic, (int)(long)all["will_qos"]!, (bool)all["will_retain"]!, (long)all["will_delay_seconds"]!)
            : null;
        return new(
            id, (string)all["mqtt_version"]!, $"{MqttQueues.SessionOf(id, client.VirtualHost.Id)}", client.HeartbeatSeconds,
            (bool)all["clean_start"]!, (long)all["session_expiry_ms"]!, will);
    }

    /// <summary>
    /// The clients that a query may select, by name, from a name on. Null if the node cannot read its queues now.
    /// </summary>
    private async Task<IEnumerable<IListedClient>?> CandidatesAsync(ClientQuery query, string from)
    {
        if (query.Connection is { } name)
        {
            return clients.Find(name) is { } client ? [client] : [];
        }

        if (query is not { Queue: { } queue, VirtualHosts: [uint host] })
        {
            return clients.From(from);
        }

        uint[]? sessions = (await _reads.ReadAsync(engine => SessionsOf(engine, QueueName.Of(queue, host))))?.Value;
        return sessions?.Select(clients.FindBySession).OfType<IListedClient>()
            .Where(client => string.CompareOrdinal(client.Name, from) >= 0)
            .OrderBy(client => client.Name, StringComparer.Ordinal);
    }

    /// <summary>The sessions of this node that consume from a queue.</summary>
    private uint[] SessionsOf(QueueEngine engine, QueueName queue)
    {
        uint run = engine.LastRunOf(node)?.Id ?? 0;
        IEnumerable<ConsumerInfo> own = engine.ConsumersOf(queue).Where(each => Holder.RunOf(each.Id) == run);
        return [.. own.Select(each => (uint)each.Session).Distinct()];
    }

    private bool Contains(IListedClient client, string text)
    {
        string?[] fields =
        [
            RemoteClients.IdOf(node, client.Session, client.ConnectedAt.ToUnixTimeMilliseconds()), client.Name,
            client.Caller.Login.User, client.Caller.Login.Person, client.VirtualHost.Name.ToString(),
            NameOf(client), client.ProtocolName, client.ContainerId,
        ];
        return fields.Any(each => each?.Contains(text, StringComparison.Ordinal) == true);
    }

    /// <summary>Collects records until the page is full. A page has at least one record of the deepest kind.</summary>
    private sealed class PageBuilder(ClientQuery query, uint node, AccessOptions options)
    {
        private readonly List<ConnectionDetails> _connections = [];

        /// <summary>The queue of each consumer, and where the consumer is in the page.</summary>
        private readonly List<(QueueName Queue, List<ConsumerDetails> List, int Index)> _consumers = [];

        private ClientPosition? _next;
        private int _bytes;

        public bool NeedsQueueState => _consumers.Count > 0;

        public ClientPage ToPage(int total) => new(_connections, _next, _bytes, total);

        /// <returns>False if the page is full.</returns>
        public bool TryAdd(IListedClient client, IListedChannels channels, ClientPosition start)
        {
            if (IsFullAt(start))
            {
                return false;
            }

            ConnectionDetails connection = Describe(client, channels, query, node);
            foreach (int number in query.Depth < ClientDepth.Channels ? []
                : channels.Numbers.Where(each => each >= start.Channel && (query.Channel ?? each) == each))
            {
                ClientPosition at = number == start.Channel ? start : new(client.Name, number, 0);
                if (IsFullAt(at) || !TryAddChannel(client, channels, connection, at))
                {
                    break;
                }
            }

            if (query.Queue is null || connection.Channels.Count > 0)
            {
                _connections.Add(connection);
                _bytes += ConnectionBytes + (6 * connection.FirstChannels.Length)
                    + (2 * (connection.Queues.Sum(queue => queue.Length) + $"{connection.Person}{connection.SortKey}".Length))
                    + (2 * (connection.Properties.Length + $"{connection.ClientName}{connection.Product}".Length));
                _bytes += 2 * (connection.ContainerId?.Length ?? 0);
                _bytes += connection.Mqtt is not { } mqtt ? 0
                    : MqttBytes + (2 * $"{mqtt.ClientId}{mqtt.Queue}{mqtt.Will?.Topic}".Length);
            }

            return _next is null;
        }

        /// <summary>Adds what only the queues know. Runs on the replica's thread.</summary>
        public bool AddQueueState(QueueEngine engine)
        {
            uint run = engine.LastRunOf(node)?.Id ?? 0;
            foreach ((QueueName queue, List<ConsumerDetails> list, int index) in _consumers)
            {
                list[index] = list[index] with
                {
                    IsSingleActive = engine.ActiveConsumerOf(queue) is { } id ? id == Holder.Of(run, list[index].Id) : null,
                    TimeoutMs = options.ConsumerTimeoutMsOf(engine.FindQueue(queue)),
                };
            }

            return true;
        }

        private bool TryAddChannel(
            IListedClient client, IListedChannels channels, ConnectionDetails connection, ClientPosition start)
        {
            if (channels.DescribeChannel(start.Channel) is not { } channel)
            {
                return true;
            }

            foreach (ConsumerDetails consumer in query.Depth != ClientDepth.Consumers ? []
                : channels.ConsumersOf(start.Channel, start.Consumer).Where(each => (query.Queue ?? each.Queue) == each.Queue))
            {
                if (IsFullAt(start with { Consumer = consumer.Id }))
                {
                    break;
                }

                _consumers.Add((QueueName.Of(consumer.Queue, client.VirtualHost.Id), channel.Consumers, channel.Consumers.Count));
                channel.Consumers.Add(consumer);
                _bytes += ConsumerBytes + (2 * (consumer.Tag.Length + consumer.Queue.Length + consumer.Arguments.Length));
            }

            foreach (LinkDetails link in query.Depth == ClientDepth.Links ? channels.LinksOf(start.Channel, start.Consumer) : [])
            {
                if (IsFullAt(start with { Consumer = link.Handle }))
                {
                    break;
                }

                (channel.Links ??= []).Add(link);
                _bytes += ConsumerBytes + (2 * $"{link.Name}{link.Address}{link.Queue}".Length);
            }

            if (query.Queue is null || channel.Consumers.Count > 0)
            {
                connection.Channels.Add(channel);
                _bytes += ChannelBytes;
            }

            return _next is null;
        }

        /// <summary>Whether the page is full. The next page then begins at the position.</summary>
        private bool IsFullAt(ClientPosition position)
        {
            _next = _bytes >= MaxPageBytes ? position : null;
            return _next is not null;
        }
    }
}
