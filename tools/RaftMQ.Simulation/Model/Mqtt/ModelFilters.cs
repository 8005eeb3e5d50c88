using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Model;

/// <summary>
/// The subscriptions of MQTT sessions. The model shares with the engine how a <see cref="SessionFilter"/> is written as the
/// arguments of a binding.
/// </summary>
internal sealed class ModelFilters(ModelEngine engine)
{
    private const string Share = "$share";

    public static Utf8Text Exchange { get; } = Utf8Text.Of("amq.topic");

    /// <summary>Turns a topic into its routing key, or a routing key into its topic.</summary>
    public static string Swapped(string text) =>
        string.Join('.', text.Split('/').Select(level => level.Replace('.', '/')));

    /// <summary>The subscriptions of a session, the oldest first.</summary>
    public IEnumerable<(BindingInfo Binding, SessionFilter Filter)> Of(ModelQueue session) => engine.Exchanges.Bindings
        .Where(binding => !binding.ToExchange && new QueueName(binding.Target.Bytes, binding.VirtualHost) == session.Name)
        .Select(binding => (binding, SessionFilter.Of(binding.Arguments)));

    public RequestResult Do(ChangeFilter change)
    {
        if (engine.Sessions.ClaimedBy(change.Session) is not { } session || session.Name != change.Queue)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        (BindingInfo? former, SessionFilter options) = Of(session).FirstOrDefault(each => each.Filter.Text == change.Filter.Text);
        bool adds = !change.Removes && options != change.Filter;
        if (adds && Add(session, change.Filter, isNew: former is null) is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        if (adds || change.Removes)
        {
            engine.Exchanges.Remove(binding => binding.Id == former?.Id);
        }

        bool getsRetained = !change.Removes && SharedQueueOf(session, change.Filter) is null;
        ulong below = getsRetained ? engine.Retained.Below(session.Name.VirtualHost, $"{change.Filter.Text}") : 0;
        if (change.Removes && session.Claim!.Scans.RemoveAll(scan => scan.Filter == $"{change.Filter.Text}") > 0)
        {
            engine.MarkChanged(session);
        }

        if (below > 0 && engine.Features.ScansRetained
            && (change.Retained == RetainHandling.Always || (change.Retained == RetainHandling.IfNew && former is null)))
        {
            engine.Retained.BeginScan(session, $"{change.Filter.Text}");
        }

        return new RequestResult { FilterChanged = new(Existed: former is not null, below) };
    }

    public void AbandonQueuesWithoutMembers()
    {
        foreach (ModelQueue shared in engine.Queues.Where(queue => queue.Role == QueueRole.SharedSubscription))
        {
            if (!shared.IsAbandoned && !engine.Queues.Exists(
                queue => queue.Claim is not null && Of(queue).Any(each => SharedQueueOf(queue, each.Filter) == shared.Name)))
            {
                engine.Record("ends a shared subscription");
                shared.IsAbandoned = true;
                engine.MarkChanged(shared);
            }
        }
    }

    /// <summary>Null if the subscription is not shared.</summary>
    public static QueueName? SharedQueueOf(ModelQueue session, SessionFilter filter) =>
        $"{filter.Text}".Split('/', 2) is [Share, var rest] ? QueueName.Of($"mqtt-share-{rest}", session.Name.VirtualHost) : null;

    private static Bind BindingTo(QueueName queue, string filter) =>
        new(queue.VirtualHost, Exchange, new(queue.Utf8), Utf8Text.Of(Swapped(filter).Replace('+', '*')));

    public RequestResult Add(ModelQueue session, SessionFilter filter, bool isNew)
    {
        (uint host, string text) = (session.Name.VirtualHost, $"{filter.Text}");
        QueueName? shared = SharedQueueOf(session, filter);
        ModelQueue? existing = shared is null ? null : engine.Find(shared.Value);
        Bind own = BindingTo(session.Name, shared is null ? text : Share) with { Arguments = filter.ToArguments() };
        Bind? route = shared is null || existing is not null ? null : BindingTo(shared.Value, text.Split('/', 3)[^1]);
        Refusal refusal = existing switch
        {
            _ when !engine.Exchanges.HasVirtualHost(host) => Refusal.NoSuchVirtualHost,
            { Role: not QueueRole.SharedSubscription } => Refusal.QueueExists,
            _ => shared is { IsValid: false } ? Refusal.InvalidName : Refusal.None,
        };
        RequestResult refused = refusal != Refusal.None ? new RequestResult { Refusal = refusal }
            : engine.Shared.Check(host, Resource.Queues, route is null ? 0 : 1);
        refused = refused.Refusal != Refusal.None ? refused
            : engine.Shared.Check(host, Resource.Bindings, AmountOf(isNew ? own : null) + AmountOf(route));
        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        engine.Exchanges.Add(own);
        if (route is { } toShared)
        {
            var declare = new DeclareQueue(shared!.Value, session.Layers.Declaration) { OwningUser = MqttQueues.NoUser };
            engine.MarkChanged(engine.QueueChanges.Add(engine.QueueChanges.New(declare, QueueRole.SharedSubscription)));
            engine.Exchanges.Add(toShared);
        }

        return default;
    }

    private long AmountOf(Bind? bind) =>
        bind is { } added ? engine.Exchanges.AmountOf(added.VirtualHost, Exchange, added.RoutingKey) : 0;
}
