using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Model;

/// <summary>The resource usage of virtual hosts, and the checks of their limits.</summary>
internal sealed class ModelLimits(ModelEngine engine)
{
    /// <summary>Whether messages may exceed the limits by a twentieth, as the results of a worker.</summary>
    public bool HasHeadroom { get; set; }

    /// <summary>Whether messages need no space, because their transaction has got it for all of them.</summary>
    public bool IsGranted { get; set; }

    /// <summary>The virtual host and the amount of each use of a resource. Keys are counted in <see cref="ModelKeys"/>.</summary>
    public IEnumerable<(uint VirtualHost, long Amount)> Uses(Resource resource) => resource switch
    {
        Resource.Queues => engine.Queues.Select(queue => (queue.Name.VirtualHost, queue.Name.IsOfExchange ? 0L : 1)),
        Resource.Exchanges => engine.Exchanges.All.Where(each => !each.IsPredefined).Select(each => (each.VirtualHost, 1L))
            .Concat(engine.Queues.Select(queue => (queue.Name.VirtualHost, queue.Name.IsOfExchange ? 1L : 0))),
        Resource.Bindings => engine.Exchanges.Bindings.Select(binding =>
            (binding.VirtualHost, engine.Exchanges.AmountOf(binding.VirtualHost, binding.Exchange, binding.RoutingKey))),
        Resource.Consumers => engine.Queues.Select(queue => (queue.Name.VirtualHost, (long)queue.Consumers.Count)),
        Resource.Messages => Messages.Select(each => (each.VirtualHost, 1L)),
        Resource.Bytes => Messages.Where(each => each.Message.IsShared).DistinctBy(each => each.Message.Id)
            .Concat(Messages.Where(each => !each.Message.IsShared))
            .Select(each => (each.VirtualHost, (long)each.Message.Length)),
        Resource.Offsets => engine.Queues.Select(queue => (queue.Name.VirtualHost, (long)queue.Offsets.Count)),
        Resource.Policies => engine.Policies.All.Select(policy => (policy.VirtualHost, 1L)),
        _ => throw new ArgumentOutOfRangeException(nameof(resource), resource, "the model does not count it here"),
    };

    public RequestResult Check(uint virtualHost, Resource resource, long amount) =>
        Check(virtualHost, resource, amount, Uses(resource));

    public RequestResult Check(uint virtualHost, Resource resource, long amount, IEnumerable<(uint Host, long Amount)> uses)
    {
        bool isOfMessages = resource is Resource.Messages or Resource.Bytes;
        long Headroom(long most) => HasHeadroom && isOfMessages ? (long)Math.Ceiling(Math.Max(0, most) / 20m) : 0;
        if (amount <= 0 || (IsGranted && isOfMessages))
        {
            return default;
        }

        (long own, long others) = (amount, 0);
        foreach ((uint host, long used) in uses)
        {
            (own, others) = host == virtualHost ? (own + used, others) : (own, others + used);
        }

        long? ownLimit = engine.Exchanges.VirtualHosts.Find(host => host.Id == virtualHost).Limits[resource];
        long limit = engine.Limits[ResourceRow.Of(resource).ClusterLimit];
        return !engine.Exchanges.HasVirtualHost(virtualHost) ? new RequestResult { Refusal = Refusal.NoSuchVirtualHost }
            : own - Headroom(ownLimit ?? 0) > ownLimit ? Reached(resource, LimitScope.VirtualHost, ownLimit.Value)
            : own + others > limit ? Reached(resource, LimitScope.Cluster, limit)
            : own - Headroom(limit - others) > NineTenths(limit - others) ? Reached(resource, LimitScope.VirtualHostShare, limit)
            : default;
    }

    /// <summary>Whether a message that moves may get additional copies.</summary>
    public bool AdmitsCopies(uint virtualHost, int copies, bool isDue, bool hasFullTarget)
    {
        if (copies == 0 || !isDue)
        {
            return Check(virtualHost, Resource.Messages, copies).Refusal == Refusal.None;
        }

        long own = Messages.Count(each => each.VirtualHost == virtualHost);
        long left = engine.Limits.MaxMessages - Messages.Count(each => each.VirtualHost != virtualHost);
        long? ownLimit = engine.Exchanges.VirtualHosts.Find(host => host.Id == virtualHost).Limits[Resource.Messages];
        long inQueues = engine.Queues.SelectMany(queue => queue.Messages, (queue, _) => queue.Name)
            .Concat(engine.QueueChanges.Remains.Select(each => each.Queue.Name))
            .Count(name => name.VirtualHost == virtualHost && !name.IsOfExchange);
        bool hasFewInQueues = !(20 * inQueues > ownLimit) && 20 * inQueues <= left - own;
        return (!(own > ownLimit * 1.05m) && own + copies <= Math.Ceiling(left * 0.95m))
            || (hasFewInQueues && !hasFullTarget && copies <= NineTenths(left - own));
    }

    public RequestResult CheckConsumer(uint virtualHost, ulong user)
    {
        RequestResult refused = Check(virtualHost, Resource.Consumers, 1);
        ILookup<bool, ModelQueue> isHere = engine.Queues.ToLookup(queue => queue.Name.VirtualHost == virtualHost);
        ModelConsumer[] here = [.. isHere[true].SelectMany(queue => queue.Consumers)];
        long ofHost = NineTenths(engine.Limits.MaxConsumers - isHere[false].Sum(queue => queue.Consumers.Count));
        long ofUser = NineTenths(ofHost - here.Count(consumer => consumer.User != user));
        return refused.Refusal == Refusal.None && user != 0 && here.Count(consumer => consumer.User == user) + 1 > ofUser
            ? Reached(Resource.Consumers, LimitScope.UserShare, engine.Limits.MaxConsumers)
            : refused;
    }

    public RequestResult Do(ChangeVirtualHostLimits change)
    {
        List<VirtualHostInfo> hosts = engine.Exchanges.VirtualHosts;
        int place = hosts.FindIndex(host => host.Id == change.VirtualHost && !host.IsDeleted);
        if (place < 0)
        {
            return new RequestResult { Refusal = Refusal.NoSuchVirtualHost };
        }

        hosts[place] = hosts[place] with { Limits = hosts[place].Limits.After(change.Changes) };
        return default;
    }

    private IEnumerable<(uint VirtualHost, ModelMessage Message)> Messages => engine.Queues
        .SelectMany(queue => queue.Messages, (queue, message) => (queue.Name.VirtualHost, message))
        .Concat(engine.QueueChanges.Remains.Select(each => (each.Queue.Name.VirtualHost, each.Message)));

    private static long NineTenths(long left) => left - (left / 10);

    private static RequestResult Reached(Resource resource, LimitScope scope, long limit) =>
        new() { Refusal = Refusal.LimitReached, Resource = resource, Scope = scope, Limit = limit };
}
