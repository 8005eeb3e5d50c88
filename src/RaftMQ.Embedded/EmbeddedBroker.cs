using RaftMQ.Client;

namespace RaftMQ.Embedded;

/// <summary>
/// A RaftMQ cluster of one or more nodes inside this process, for tests. The nodes run the production code, and listen on free
/// ports of the loopback interface. The user is <c>guest</c>, with the password <c>guest</c>.
/// </summary>
public sealed class EmbeddedBroker : IAsyncDisposable
{
    private const int MaxNodes = 7;

    /// <summary>How many deadlines <see cref="AdvanceTimeAsync"/> visits one by one. A visit takes about 20 ms.</summary>
    private const int ExactSteps = 200;

    /// <summary>Only a fault makes a start or an election take this long.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan LongestAdvance = TimeSpan.FromDays(3_660);

    /// <summary>How long an advance waits at a deadline for the consumers to settle their new messages.</summary>
    private static readonly TimeSpan ConsumerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Consumers count as done when they have received nothing for this long.</summary>
    private static readonly TimeSpan ConsumerIdleTime = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _advancing = new(1);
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
    public EmbeddedNode Leader => FindLeader() ?? throw NoLeader();

    internal EmbeddedBrokerOptions Options { get; }

    internal AdvancedClock Clock { get; } = new();

    internal bool IsDisposed { get; private set; }

    private IEnumerable<EmbeddedNode> Reachable => Nodes.Where(node => node is { IsRunning: true, IsCutOff: false });

    private bool HasMajority => Reachable.Count() > Nodes.Count / 2;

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
    /// <c>x-expires</c>. Afterwards, everything that became due has happened in the broker. Consumers get the last messages a
    /// moment later. Heartbeats, elections and the timeouts of connections and channels are not affected.
    /// </summary>
    /// <remarks>
    /// Time stops at each deadline, because the next wait of a message counts from there. Consumers get up to five seconds of
    /// real time at a stop to settle their new messages. After 200 stops, the remaining time passes in at most 200 equal steps.
    /// </remarks>
    /// <param name="duration">From zero to ten years.</param>
    /// <exception cref="InvalidOperationException">Most nodes are killed or cut off.</exception>
    public async Task AdvanceTimeAsync(TimeSpan duration, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, LongestAdvance);
        await _advancing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            Checkpoint now = await SkipToAsync((FindLeader()?.Status?.LogTimeMs ?? 0) + 1, cancellation).ConfigureAwait(false);
            Clock.Advance(duration);

            // A message expires one millisecond after its deadline.
            long endMs = now.TimeMs + (long)duration.TotalMilliseconds + 1;
            long shortestStepMs = 1;
            bool doConsumersKeepUp = true;
            for (int step = 1; now.TimeMs < endMs; step++)
            {
                Checkpoint before = now;
                long nextMs = Math.Min(endMs, Math.Max(now.DueMs, now.TimeMs + shortestStepMs));
                now = await SkipToAsync(nextMs, cancellation).ConfigureAwait(false);
                if (doConsumersKeepUp && now.TimeMs < endMs)
                {
                    (now, doConsumersKeepUp) = await AwaitConsumersAsync(before, now, cancellation).ConfigureAwait(false);
                }

                shortestStepMs = step == ExactSteps ? 1 + ((endMs - now.TimeMs) / ExactSteps) : shortestStepMs;
            }
        }
        finally
        {
            _advancing.Release();
        }
    }

    /// <summary>Ends all nodes, and closes their ports and connections. Only a data folder stays.</summary>
    public async ValueTask DisposeAsync()
    {
        IsDisposed = true;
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
        async () => !HasMajority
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

        if (options.DefinitionsFile is { } file && !Path.Exists(file))
        {
            throw new ArgumentException($"DefinitionsFile is {Path.GetFullPath(file)}, which does not exist", nameof(options));
        }

        int existing = Directory.Exists(options.DataFolder) ? Directory.GetDirectories(options.DataFolder, "node-*").Length : 0;
        return existing == 0 || existing == options.Nodes ? options : throw new ArgumentException(
            $"{options.DataFolder} has the data of {existing} nodes, and Nodes is {options.Nodes}; use the same number, or "
            + "another folder", nameof(options));
    }

    private InvalidOperationException NoLeader() => IsDisposed ? new ObjectDisposedException(nameof(EmbeddedBroker))
        : new InvalidOperationException(
            $"no node leads; {Reachable.Count()} of {Nodes.Count} nodes run and are connected; a leader needs a majority");

    private EmbeddedNode? FindLeader() => !HasMajority ? null : Reachable.Select(node => (Node: node, node.Status))
        .Where(each => each.Status is { Role: Role.Leader, IsCaughtUp: true })
        .OrderByDescending(each => each.Status!.Term.Value).Select(each => each.Node).FirstOrDefault();

    /// <summary>Waits until consumers have settled what a step has given them. The next step could end a lease.</summary>
    private async Task<(Checkpoint Now, bool AreDone)> AwaitConsumersAsync(
        Checkpoint before, Checkpoint now, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        long? busyAt = null;
        long delivered = before.Delivered;
        while (TimeProvider.System.GetElapsedTime(began) < ConsumerTimeout)
        {
            // This entry follows the requests that the step has caused, so they are applied when the entry is.
            now = await SkipToAsync(now.TimeMs + 1, cancellation).ConfigureAwait(false);
            if (now.Held > before.Held || now.Delivered != delivered)
            {
                busyAt = TimeProvider.System.GetTimestamp();
            }
            else if (busyAt is not { } last || TimeProvider.System.GetElapsedTime(last) > ConsumerIdleTime)
            {
                return (now, true);
            }

            delivered = now.Delivered;
        }

        return (now, false);
    }

    /// <summary>Moves log time forward, and waits until nothing is due up to that time.</summary>
    internal async Task<Checkpoint> SkipToAsync(long timeMs, CancellationToken cancellation)
    {
        Checkpoint? reached = null;
        await UntilAsync(
            async () => !HasMajority ? throw NoLeader() : FindLeader() is { } leader
                && (reached = await leader.SkipTimeAsync(timeMs, CheckpointOf, cancellation).ConfigureAwait(false)) is not null,
            "time has not advanced", cancellation).ConfigureAwait(false);
        return reached!;

        Checkpoint? CheckpointOf(QueueEngine state) =>
            state.LastTimeMs >= timeMs && state.NextAdvanceMs > timeMs && state.NextHostWithoutHeaders(0) is null
                && state.Totals() is var all ? new(state.LastTimeMs, state.NextAdvanceMs, all.Held, all.Delivered) : null;
    }

    private async Task UntilAsync(Func<ValueTask<bool>> condition, string otherwise, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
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

            if (TimeProvider.System.GetElapsedTime(began) > WaitTimeout)
            {
                throw new InvalidOperationException(
                    $"{otherwise} within {WaitTimeout.TotalSeconds} s; set LoggerFactory in the options to see why");
            }

            await Task.Delay(TimeSpan.FromMilliseconds(1), TimeProvider.System, cancellation).ConfigureAwait(false);
        }
    }

    /// <param name="TimeMs">The log time of the last entry.</param>
    /// <param name="DueMs">The next deadline.</param>
    /// <param name="Held">The messages that consumers hold, in all queues.</param>
    /// <param name="Delivered">All deliveries so far.</param>
    internal sealed record Checkpoint(long TimeMs, long DueMs, long Held, long Delivered);
}

/// <summary>The wall clock of the nodes: the real one, plus the time that the test has advanced.</summary>
internal sealed class AdvancedClock : TimeProvider
{
    private long _aheadTicks;

    public void Advance(TimeSpan duration) => Interlocked.Add(ref _aheadTicks, duration.Ticks);

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddTicks(Volatile.Read(ref _aheadTicks));
}
