using System.Diagnostics;
using RaftMQ.Client;
using RaftMQ.Consensus;
using RaftMQ.Queues;

namespace RaftMQ.Embedded;

/// <summary>
/// A RaftMQ cluster of one or more nodes inside this process, for tests. The nodes run the production code, and listen on free
/// ports of the loopback interface. The user is <c>guest</c>, with the password <c>guest</c>.
/// </summary>
public sealed class EmbeddedBroker : IAsyncDisposable
{
    private const int MaxNodes = 7;

    /// <summary>How many deadlines <see cref="AdvanceTimeAsync"/> visits one by one. Each visit takes up to 10 ms.</summary>
    private const int ExactSteps = 200;

    /// <summary>Only a fault makes a start or an election take this long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan LongestAdvance = TimeSpan.FromDays(3_660);

    private readonly LoadBalancer? _amqp;
    private readonly LoadBalancer? _http;

    private EmbeddedBroker(EmbeddedBrokerOptions options)
    {
        Options = options;
        Nodes = [.. Enumerable.Range(1, options.Nodes).Select(id => new EmbeddedNode(this, id))];
        if (Nodes.Count > 1)
        {
            (_amqp, _http) = (new LoadBalancer(() => Preferred.AmqpUri.Port), new LoadBalancer(() => Preferred.HttpUri.Port));
        }

        Client = new RaftMQClient(new RaftMQClientOptions { Nodes = [.. Nodes.Select(node => node.HttpUri)] });
    }

    /// <summary>
    /// The address for AMQP clients, with user and password. With several nodes, this is the address of a load balancer, which
    /// connects each new client to the leader. So a client loses its connection with the leader, and can connect again.
    /// </summary>
    public Uri AmqpUri => _amqp?.InFrontOf(Nodes[0].AmqpUri) ?? Nodes[0].AmqpUri;

    /// <summary>The address of <c>/v1</c>, the management API and the web console; see also <see cref="AmqpUri"/>.</summary>
    public Uri HttpUri => _http?.InFrontOf(Nodes[0].HttpUri) ?? Nodes[0].HttpUri;

    /// <summary>A client of <c>/v1</c> that knows all nodes. The broker disposes it.</summary>
    public RaftMQClient Client { get; }

    /// <summary>All nodes, also those that are killed.</summary>
    public IReadOnlyList<EmbeddedNode> Nodes { get; }

    /// <summary>The node that leads now.</summary>
    /// <exception cref="InvalidOperationException">No node leads, for example because most nodes are killed.</exception>
    public EmbeddedNode Leader => FindLeader() ?? throw new InvalidOperationException(
        $"no node leads; {Reachable.Count()} of {Nodes.Count} nodes run and are connected, and a leader needs a majority");

    internal EmbeddedBrokerOptions Options { get; }

    internal AdvancedClock Clock { get; } = new();

    private IEnumerable<EmbeddedNode> Reachable => Nodes.Where(node => node is { IsRunning: true, IsCutOff: false });

    private EmbeddedNode Preferred => FindLeader() ?? Reachable.FirstOrDefault() ?? Nodes[0];

    /// <summary>Starts a broker, and waits until all its nodes serve clients.</summary>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    /// <exception cref="InvalidOperationException">A node cannot start. The message says why.</exception>
    public static async Task<EmbeddedBroker> StartAsync(
        EmbeddedBrokerOptions? options = null, CancellationToken cancellation = default)
    {
        var broker = new EmbeddedBroker(Validated(options ?? new EmbeddedBrokerOptions()));
        try
        {
            foreach (EmbeddedNode node in broker.Nodes)
            {
                node.Start();
            }

            await broker.UntilStableAsync(cancellation).ConfigureAwait(false);
            return broker;
        }
        catch
        {
            await broker.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Lets time pass for everything that messages and queues wait for: delays, retries, times to live, visibility timeouts and
    /// <c>x-expires</c>. Afterwards, everything that became due has happened in the broker, in order. Consumers get the messages
    /// a moment later. Heartbeats, elections and the timeouts of connections and channels are not affected.
    /// </summary>
    /// <param name="duration">From zero to ten years.</param>
    /// <exception cref="InvalidOperationException">No node leads.</exception>
    public async Task AdvanceTimeAsync(TimeSpan duration, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, LongestAdvance);
        (long nowMs, long dueMs) = await SkipToAsync(Leader.LogTimeMs + 1, cancellation).ConfigureAwait(false);
        Clock.Advance(duration);

        // A message expires one millisecond after its deadline.
        long endMs = nowMs + (long)duration.TotalMilliseconds + 1;
        long shortestStepMs = 1;
        for (int step = 1; nowMs < endMs; step++)
        {
            // Stop at each deadline, because a dead letter's next time to live counts from there.
            long nextMs = Math.Min(endMs, Math.Max(dueMs, nowMs + shortestStepMs));
            (nowMs, dueMs) = await SkipToAsync(nextMs, cancellation).ConfigureAwait(false);
            shortestStepMs = step == ExactSteps ? 1 + ((endMs - nowMs) / ExactSteps) : shortestStepMs;
        }
    }

    /// <summary>Ends all nodes, and closes their ports and connections. Only a data folder stays.</summary>
    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await Task.WhenAll(Nodes.Select(node => node.RemoveAsync())).ConfigureAwait(false);
        if (_amqp is not null && _http is not null)
        {
            await _amqp.DisposeAsync().ConfigureAwait(false);
            await _http.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the reachable nodes serve under one leader. Without a majority, only until they run.</summary>
    internal Task UntilStableAsync(CancellationToken cancellation) => UntilAsync(
        async () => Reachable.Count() <= Nodes.Count / 2
            ? Reachable.All(node => node.Status is not null)
            : FindLeader() is { } leader
                && (await Task.WhenAll(Reachable.Select(node => node.ServesAsync(leader))).ConfigureAwait(false)).All(yes => yes),
        "the nodes have not become ready", cancellation);

    private static EmbeddedBrokerOptions Validated(EmbeddedBrokerOptions options)
    {
        if (options.Nodes is < 1 or > MaxNodes)
        {
            throw new ArgumentException($"Nodes is {options.Nodes}; use 1 to {MaxNodes}", nameof(options));
        }

        int existing = Directory.Exists(options.DataFolder) ? Directory.GetDirectories(options.DataFolder, "node-*").Length : 0;
        return existing == 0 || existing == options.Nodes ? options : throw new ArgumentException(
            $"{options.DataFolder} has the data of {existing} nodes, and Nodes is {options.Nodes}; use the same number, or "
            + "another folder", nameof(options));
    }

    private EmbeddedNode? FindLeader() => Reachable.Select(node => (Node: node, node.Status))
        .Where(each => each.Status is { Role: Role.Leader, IsCaughtUp: true })
        .OrderByDescending(each => each.Status!.Term.Value).Select(each => each.Node).FirstOrDefault();

    /// <summary>Moves log time forward, and waits until nothing is due up to that time.</summary>
    /// <returns>The log time of the last entry, and the next deadline.</returns>
    private async Task<(long NowMs, long DueMs)> SkipToAsync(long timeMs, CancellationToken cancellation)
    {
        (long NowMs, long DueMs)? reached = null;
        await UntilAsync(
            async () => FindLeader() is { } leader
                && (reached = await leader.SkipTimeAsync(timeMs, ProgressOf, cancellation).ConfigureAwait(false)) is not null,
            "time has not advanced", cancellation).ConfigureAwait(false);
        return reached!.Value;

        (long, long)? ProgressOf(QueueEngine state) =>
            state.LastTimeMs >= timeMs && state.NextAdvanceMs > timeMs && state.NextHostWithoutHeaders(0) is null
                ? (state.LastTimeMs, state.NextAdvanceMs) : null;
    }

    private async Task UntilAsync(Func<ValueTask<bool>> condition, string otherwise, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            foreach (EmbeddedNode node in Nodes)
            {
                node.ThrowIfFailed();
            }

            if (await condition().ConfigureAwait(false))
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(began) > Patience)
            {
                throw new InvalidOperationException(
                    $"{otherwise} within {Patience.TotalSeconds} s; set LoggerFactory in the options to see why");
            }

            await Task.Delay(1, cancellation).ConfigureAwait(false);
        }
    }
}

/// <summary>The wall clock of the nodes: the real one, plus the time that the test has advanced.</summary>
internal sealed class AdvancedClock : TimeProvider
{
    private long _aheadTicks;

    public void Advance(TimeSpan duration) => Interlocked.Add(ref _aheadTicks, duration.Ticks);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks));
}
