using RaftMQ.Broker.Queues;
using RaftMQ.Broker.Session;
using RaftMQ.Queues;
using RaftMQ.Queues.Limits;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.NodeSimulation.Runs;

/// <summary>A person who closes connections and channels, purges and deletes, moves the leader, and changes the limits.</summary>
internal sealed class Operator(World world)
{
    public const string Reason = "by the operator";

    private readonly Topology _topology = world.Topology;
    private readonly KnownQueue _scratch = world.Topology.Scratch;

    /// <summary>Whether a purge or a deletion has an unknown outcome, so that it may still happen.</summary>
    private bool _isUnsure;

    public async Task RunAsync()
    {
        Func<Task>[] all =
        [
            CloseAsync, CloseAsync, CloseAsync, PurgeAsync, ReplaceQueueAsync, ReplaceQueueAsync, DeleteExchangeAsync,
            ChangeLimitAsync, MoveLeaderAsync,
        ];
        Func<Task>[] chosen = [.. all.Where(_ => world.Random.Percent(50))];
        int meanEvents = world.Random.OneOf([100, 500]);
        while (world.IsBusy && chosen.Length > 0)
        {
            await world.WaitForEventsAsync(world.Random.Exponential(meanEvents));
            await world.OneOf(chosen)();
        }
    }

    public async Task ChangeLimitAsync()
    {
        if (world.Plan.Limited is { } resource)
        {
            _topology.MayBeFull = true;
            int unit = resource == Resource.Bytes ? 100 + (world.Plan.LargestBytes / 4) : 1;
            int limit = unit * world.Random.OneOf([5, 20, 60]);
            ResourceLimits limits = ResourceLimits.None.With(resource, limit);
            await RequestAsync($"limits {resource} to {limit}", admin => admin.VirtualHosts.ChangeLimitsAsync(0, limits));
        }
    }

    public async Task LiftLimitsAsync()
    {
        ResourceLimits none = ResourceLimits.None.With(Resource.Messages, null).With(Resource.Bytes, null);
        await InsistAsync("lifts the limits", admin => admin.VirtualHosts.ChangeLimitsAsync(0, none));
    }

    /// <summary>Declares the scratch queue again if it may be missing.</summary>
    public async Task RestoreQueueAsync()
    {
        if (_scratch.ExistsSince == World.Never)
        {
            _scratch.AbsentSince = World.Never;
            Response response = await RequestAsync("declares the scratch queue", admin => admin.Queues.DeclareAsync(
                admin.VirtualHost, Utf8Text.Of(_scratch.Name), default, durable: true, autoDelete: false));
            _isUnsure |= response.IsUnknown;
            if (response.IsDone && !_isUnsure)
            {
                _scratch.ExistsSince = world.Stamp();
                EndLosses();
            }
        }
    }

    /// <summary>Executes a request that must succeed, because all faults are over.</summary>
    public async Task InsistAsync(string what, Func<BrokerSession, Task> request)
    {
        Response response = await RequestAsync(what, request);
        world.Require(response.IsDone, Rule.Progress, $"a healthy cluster refuses an operator who {what}", response);
    }

    private async Task CloseAsync()
    {
        // Prefer a connection that waits for the end of a channel.
        AmqpConnection[] closing =
            [.. world.LiveConnections.OfType<AmqpConnection>().Where(each => each.Channels.Any(channel => channel.IsClosing))];
        if (!world.TryPick(closing.Length > 0 ? closing : world.LiveConnections, out Connection? connection)
            || connection.Listed is not { } listed)
        {
            return;
        }

        int? number = null;
        if (world.Random.Percent(50) && connection is AmqpConnection amqp && world.TryPick(amqp.Channels, out IChannel? channel))
        {
            number = channel.Number;
            _topology.ClosedChannels.Add(channel);
        }
        else
        {
            world.Situations.CountIf(closing.Length > 0, Situation.ClosedWhileClosing);
            connection.Excuse = Reason;
        }

        await RequestAsync(
            $"closes {connection} {number}", admin => admin.Cluster.CloseConnectionAsync(listed.Name, Reason, number));
    }

    private async Task PurgeAsync()
    {
        _scratch.MayLoseBefore = World.Never;
        Response response = await RequestAsync(
            "purges", admin => admin.Queues.PurgeAsync(QueueName.Of(_scratch.Name), includeParked: true));
        _isUnsure |= response.IsUnknown;
        EndLosses();
    }

    private async Task ReplaceQueueAsync()
    {
        _scratch.MayLoseBefore = World.Never;
        _scratch.ExistsSince = World.Never;
        Response response = await RequestAsync(
            "deletes the scratch queue", admin => admin.Queues.DeleteAsync(
                QueueName.Of(_scratch.Name), new DeleteQueueOptions()));
        _isUnsure |= response.IsUnknown;
        if (response.IsDone && !_isUnsure)
        {
            _scratch.AbsentSince = world.Stamp();
        }

        await world.WaitForEventsAsync(world.Random.Exponential(100));
        await RestoreQueueAsync();
    }

    private async Task DeleteExchangeAsync()
    {
        Route route = _topology.ThroughDoomed;
        if (route.MayBeMissingSince == World.Never)
        {
            route.MayBeMissingSince = world.Stamp();
            Response response = await RequestAsync(
                "deletes an exchange", admin => admin.Exchanges.DeleteAsync(0, Utf8Text.Of(route.Exchange), ifUnused: false));
            route.MissingSince = response.IsDone ? world.Stamp() : World.Never;
        }
    }

    private Task<Response> MoveLeaderAsync() =>
        RequestAsync("moves the leader", admin => admin.Cluster.TransferLeadershipAsync(null));

    /// <summary>From now on, the scratch queue must keep its messages again.</summary>
    private void EndLosses()
    {
        if (!_isUnsure && _scratch.ExistsSince != World.Never)
        {
            _scratch.MayLoseBefore = world.Stamp();
        }
    }

    private async Task<Response> RequestAsync(string what, Func<BrokerSession, Task> request)
    {
        Machine machine = world.OneOf(world.Machines);
        world.Log(TraceKind.Client, machine.Id, $"the operator {what}");
        Response response = machine.Process is { } process
            ? await process.AdministerAsync(request)
            : new Response(IsDone: false, IsUnknown: false);
        world.Log(TraceKind.Client, machine.Id, $"the operator gets: {response}");
        return response;
    }
}
