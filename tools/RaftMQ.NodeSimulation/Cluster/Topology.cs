using RaftMQ.NodeSimulation.Clients.Amqp091;

namespace RaftMQ.NodeSimulation.Cluster;

/// <summary>The queues and routes of a simulation. Each has a purpose, so that the oracles know what it may lose.</summary>
internal sealed class Topology
{
    private readonly RandomSource _random;

    public Topology(RandomSource random)
    {
        _random = random;
        Jobs = new KnownQueue("jobs") { ConsumerTimeoutMs = random.Percent(35) ? 2_000 : null };
        Plain = new KnownQueue("plain") { DeadLetters = Dead };
        ToResults = Route.To(Results);
        ToRequests = Route.To(Requests);
        ToScratch = Route.To(Scratch);
        ToWills = new Route("amq.topic", "will", Wills);
        ThroughDoomed = new Route("doomed", "results", Results);
        Topics = [new Route("amq.topic", "t.0", Readings), new Route("amq.topic", "t.1", Readings)];
        Routes =
        [
            Route.To(Plain), Route.To(Short), ToScratch, ThroughDoomed, new Route("amq.fanout", "any", Plain, Results),
            new Route("amq.direct", "nowhere"),
        ];
    }

    /// <summary>The input of the workers.</summary>
    public KnownQueue Jobs { get; }

    public KnownQueue Results { get; } = new("results");

    public KnownQueue Plain { get; }

    /// <summary>The dead letters of <see cref="Plain"/>.</summary>
    public KnownQueue Dead { get; } = new("dead");

    public KnownQueue Short { get; } = new("short") { MayRefuse = true };

    /// <summary>The queue that the operator purges and deletes, and that consumers read without acknowledgements.</summary>
    public KnownQueue Scratch { get; } = new("scratch");

    public KnownQueue Log { get; } = new("log") { IsStream = true };

    public KnownQueue Requests { get; } = new("requests");

    /// <summary>Gets all messages of the <see cref="Topics"/>.</summary>
    public KnownQueue Readings { get; } = new("readings");

    public KnownQueue Wills { get; } = new("wills");

    public KnownQueue Empty { get; } = new("empty");

    public IReadOnlyList<KnownQueue> Queues =>
        [Jobs, Results, Plain, Dead, Short, Scratch, Log, Requests, Readings, Wills, Empty];

    public Route ToResults { get; }

    public Route ToRequests { get; }

    public Route ToScratch { get; }

    public Route ToWills { get; }

    /// <summary>A route to <see cref="Results"/> through an exchange that the operator may delete.</summary>
    public Route ThroughDoomed { get; }

    public IReadOnlyList<Route> Topics { get; }

    /// <summary>The routes of plain publishers.</summary>
    public IReadOnlyList<Route> Routes { get; }

    /// <summary>Whether a limit may pause publishers.</summary>
    public bool MayBeFull { get; set; }

    public bool HasClosedChannel => ClosedChannels.Count > 0;

    /// <summary>The channels that the operator has asked to close.</summary>
    public HashSet<object> ClosedChannels { get; } = [];

    /// <summary>When the last client has begun to drain the queues.</summary>
    public long DrainedFrom { get; set; } = World.Never;

    /// <summary>A worker that starts again after an error learns that its exchange is gone.</summary>
    public Route Usable(Route route) => route.MayBeMissingSince == World.Never ? route : ToResults;

    /// <summary>Declares all that is missing.</summary>
    public async Task DeclareAsync(Amqp091Channel channel)
    {
        foreach (KnownQueue queue in Queues)
        {
            await channel.DeclareAsync(queue.Name, ArgumentsOf(queue));
        }

        await channel.CallAsync(
            Method.ExchangeDeclare, Fields.Reserved, "doomed", "direct", Fields.Bits(false, true), new Table());
        foreach (Route route in Routes.Concat(Topics).Append(ToWills).Where(route => route.Exchange != ""))
        {
            foreach (KnownQueue queue in route.Queues)
            {
                await channel.BindAsync(queue.Name, route.Exchange, route.Key);
            }
        }
    }

    private Table ArgumentsOf(KnownQueue queue)
    {
        var arguments = new Table();
        if (queue.IsStream)
        {
            arguments["x-queue-type"] = "stream";
        }
        else if (queue != Scratch && _random.Percent(40))
        {
            arguments["x-queue-type"] = "quorum";
            arguments["x-delivery-limit"] = -1L;
        }

        if (queue.MayRefuse)
        {
            arguments["x-max-length"] = 3L;
            arguments["x-overflow"] = "reject-publish";
        }

        if (queue.DeadLetters is { } dead)
        {
            arguments["x-dead-letter-exchange"] = "";
            arguments["x-dead-letter-routing-key"] = dead.Name;
        }

        if (queue.ConsumerTimeoutMs is { } timeoutMs)
        {
            arguments["x-consumer-timeout"] = (long)timeoutMs;
        }

        return arguments;
    }
}
