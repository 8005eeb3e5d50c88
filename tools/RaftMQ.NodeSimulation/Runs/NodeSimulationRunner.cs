using RaftMQ.Node.Limits;
using RaftMQ.NodeSimulation.Clients.Amqp091;
using RaftMQ.NodeSimulation.Roles;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.NodeSimulation.Runs;

/// <summary>Runs the phases of one simulation of whole nodes. See <see cref="Phase"/>.</summary>
public sealed class NodeSimulationRunner
{
    /// <summary>The traffic also ends after this time, because all clients may be blocked.</summary>
    private const long LongestTrafficMs = 20_000;

    /// <summary>Longer than a lease, a consumer timeout, missed heartbeats (6 s), and the backoff of a client.</summary>
    private const long IdleMs = 6_500;

    private const long LongestRunMs = 600_000;

    private readonly World _world;
    private readonly Operator _operator;
    private readonly IdleRules _rules;

    private NodeSimulationRunner(World world)
    {
        _world = world;
        _operator = new Operator(world);
        _rules = new IdleRules(world, _operator);
    }

    /// <summary>Simulates one seed. The same options give the same result.</summary>
    public static SimulationResult Make(SimulationOptions options)
    {
        var world = new World(options);
        Run(world, new NodeSimulationRunner(world).RunAsync);
        return new SimulationResult
        {
            Seed = options.Seed,
            Events = world.Events,
            Operations = world.Operations,
            Messages = world.Ledger.Messages.Count(message => message.State == PublishState.Confirmed),
            Checks = world.Findings.Checks,
            Reached = world.Situations.Counts,
            TraceHash = world.Hash,
            Failure = world.Findings.First,
            LastLines = world.Findings.First is null ? [] : world.Trace.LastLines,
        };
    }

    /// <summary>For tests: runs a script on healthy nodes that have the usual queues, until it ends or breaks a rule.</summary>
    /// <param name="script">Gets a channel of a new connection.</param>
    internal static Finding? RunScript(World world, Func<World, Amqp091Channel, Task> script)
    {
        var runner = new NodeSimulationRunner(world);
        Run(world, async () =>
        {
            await runner.SetUpAsync();
            await script(world, await runner.ConnectAsync());
        });
        return world.Findings.First;
    }

    private static void Run(World world, Func<Task> script)
    {
        Task? running = null;
        world.Scheduler.Post(world.Scheduler.Outside, () =>
        {
            running = script();
            world.Spawn(running);
        });
        string? leak = world.Scheduler.Run(until: () =>
            running is { IsCompletedSuccessfully: true } || world.Findings.First is not null || world.NowMs > LongestRunMs);
        world.Require(leak is null, Rule.Leak, "the simulation cannot be replayed", leak);
        world.Require(world.NowMs <= LongestRunMs, Rule.Progress, "the simulation does not end", world.Phase);
    }

    private async Task RunAsync()
    {
        await SetUpAsync();
        await _operator.ChangeLimitAsync();
        List<Actor> actors = await RunTrafficAsync();

        await BeginAndWaitForSilenceAsync(Phase.Silence);
        await _rules.CheckAtLimitAsync();

        await _operator.LiftLimitsAsync();
        await BeginAndWaitForSilenceAsync(Phase.Unlimited);
        if (_world.LiveConnections.Any(connection => connection.IsListedAsBlocked))
        {
            // A transaction that is larger than the memory for clients blocks others until its connection is evicted.
            await WaitForSilenceAsync((long)ByteBudget.StallTime.TotalMilliseconds + IdleMs);
        }

        _world.Topology.MayBeFull = false;
        await _rules.CheckUnlimitedAsync();
        actors.ForEach(actor => actor.CheckIdle());

        _world.Begin(Phase.End);
        await Task.WhenAll(_world.LiveConnections.ToArray().Select(connection => connection.CloseAsync()));
        await WaitForSilenceAsync(1_000);
        await DrainAsync();
        await WaitForSilenceAsync(1_000);
        actors.ForEach(actor => actor.CheckEnd());
        new HistoryRules(_world).Check();
        await _rules.CheckNothingIsLeftAsync();
    }

    private async Task SetUpAsync()
    {
        _world.Log(TraceKind.Report, 0, $"{_world.Plan}");
        await Task.WhenAll(_world.Machines.Select(machine => machine.StartAsync()));
        while (Array.Exists(_world.Machines, machine => machine.Process!.Broker.WhyNotReady() is not null))
        {
            await _world.SleepAsync(50);
        }

        Amqp091Channel channel = await ConnectAsync();
        await _world.Topology.DeclareAsync(channel);
        await channel.Connection.CloseAsync();
    }

    private async Task<List<Actor>> RunTrafficAsync()
    {
        _world.Begin(Phase.Traffic);
        List<Actor> actors = new Cast(_world).Choose();
        actors.ForEach(actor => _world.Spawn(actor.RunAsync()));
        Task disturbances = Task.WhenAll(
            new Faults(_world).RunAsync(), _world.Random.Percent(60) ? _operator.RunAsync() : Task.CompletedTask);
        _world.TrafficEndsMs = _world.NowMs + LongestTrafficMs;
        while (_world.IsBusy)
        {
            await _world.SleepAsync(100);
        }

        await disturbances;
        while (Array.Exists(_world.Machines, machine => machine.IsTroubled))
        {
            await _world.SleepAsync(500);
        }

        await _operator.RestoreQueueAsync();
        return actors;
    }

    private Task BeginAndWaitForSilenceAsync(Phase phase)
    {
        _world.Begin(phase);
        return WaitForSilenceAsync(IdleMs);
    }

    private async Task WaitForSilenceAsync(long ms)
    {
        for (long leftMs = ms; leftMs > 0; leftMs = _world.LastEventMs + ms - _world.NowMs)
        {
            await _world.SleepAsync(leftMs);
        }
    }

    private async Task<Amqp091Channel> ConnectAsync()
    {
        var connection = new Amqp091Connection(_world, _world.OneOf(_world.Machines));
        await connection.OpenAsync();
        return (Amqp091Channel?)await connection.OpenChannelAsync(PublishMode.Confirmed)
            ?? throw new InvalidOperationException($"a healthy node refuses the new client {connection}");
    }

    /// <summary>Consumes all messages that are left, so that the history shows what each queue has kept.</summary>
    private async Task DrainAsync()
    {
        _world.Topology.DrainedFrom = _world.Stamp();
        Amqp091Channel channel = await ConnectAsync();
        foreach (KnownQueue queue in _world.Topology.Queues.Where(queue => queue.ExistsSince != World.Never))
        {
            ByteReader? declared = await channel.DeclareAsync(queue.Name, [], isPassive: true);
            declared?.Text(1);
            int messages = (int)(declared?.Number(4) ?? 0);
            var options = new ConsumerOptions(20) { Offset = queue.IsStream ? 0 : null };
            ClientConsumer? consumer = messages == 0 ? null : await channel.ConsumeAsync(queue, options);
            while (consumer is { IsOpen: true } && (consumer.Deliveries.Count < messages || consumer.Inbox.Count > 0))
            {
                await channel.Connection.UntilAsync(() => consumer.Inbox.Count > 0);
                channel.Settle([.. consumer.Inbox], Outcome.Ack, null);
                consumer.Inbox.Clear();
            }
        }

        _world.Require(channel.IsOpen, Rule.InnocentClosed, "the last client cannot drain the queues", channel);
        await channel.Connection.CloseAsync();
    }
}
