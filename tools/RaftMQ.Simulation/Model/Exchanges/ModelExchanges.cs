using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Model;

/// <summary>Virtual hosts, exchanges and bindings, and the routing of messages to queues.</summary>
internal sealed class ModelExchanges(ModelEngine engine)
{
    public const int MaxVirtualHosts = 1_000;

    private static readonly (string Name, ExchangeType Type)[] Predefined =
    [
        ("amq.direct", ExchangeType.Direct),
        ("amq.fanout", ExchangeType.Fanout),
        ("amq.topic", ExchangeType.Topic),
        ("amq.headers", ExchangeType.Headers),
        ("amq.match", ExchangeType.Headers),
    ];

    private uint _lastVirtualHost;
    private uint _lastBinding;

    /// <summary>The virtual hosts, in order of id.</summary>
    public List<VirtualHostInfo> VirtualHosts { get; } = [new VirtualHostInfo(0, Utf8Text.Of("/"))];

    /// <summary>The exchanges, in order of creation.</summary>
    public List<ModelExchange> All { get; } = [.. PredefinedOf(0)];

    /// <summary>The bindings, in order of id.</summary>
    public List<BindingInfo> Bindings { get; } = [];

    public bool HasVirtualHost(uint id) => VirtualHosts.Exists(host => host.Id == id && !host.IsDeleted);

    public ModelExchange? Find(uint virtualHost, Utf8Text name) =>
        All.Find(exchange => exchange.VirtualHost == virtualHost && exchange.Name == name);

    /// <summary>The queues to which a message is routed, in order of id.</summary>
    /// <param name="exchange">The name of the exchange; empty for the default exchange.</param>
    /// <param name="keys">The routing keys. One matching key is enough.</param>
    /// <param name="headers">
    /// The headers of the message. A dead letter's own headers are missing until its properties are loaded.
    /// </param>
    /// <param name="properties">The properties of the message, for an exchange that hashes one of them.</param>
    /// <param name="delayMs">The delay that a delayed exchange obeys; null if the message has been delayed before.</param>
    public (ModelQueue[] Queues, bool HasReadHeaders) Route(
        uint virtualHost, Utf8Text exchange, Utf8Text[] keys, FieldTable headers, ReadOnlyMemory<byte> properties,
        long? delayMs = null)
    {
        var passed = new List<ModelExchange>();
        Utf8Text[] names = exchange.IsEmpty ? keys : [];
        HashSet<ModelQueue> queues =
            [.. names.Select(key => engine.FindOrdinary(new(key.Bytes, virtualHost))).OfType<ModelQueue>()];
        Pass(Find(virtualHost, exchange));
        bool hasReadHeaders = passed.Where(each => each.Settings.Type == ExchangeType.Headers)
            .SelectMany(BindingsFrom).Any(ModelPatterns.AsksForHeaders)
            || passed.Exists(each => ModelHashes.ReadsProperties(each.Settings) && BindingsFrom(each).Any());
        hasReadHeaders |= delayMs is not null && passed.Exists(each => each.Settings.IsDelayed);
        return ([.. queues.OrderBy(queue => queue.Id)], hasReadHeaders);

        void Pass(ModelExchange? through)
        {
            if (through is null || passed.Contains(through))
            {
                return;
            }

            passed.Add(through);
            if (through.Settings.IsDelayed && delayMs > 0 && engine.Find(through.DelayQueue) is { } delayQueue)
            {
                queues.Add(delayQueue);
                return;
            }

            BindingInfo[] matching = Matching(through, keys, headers, properties);
            foreach (BindingInfo binding in matching)
            {
                if (binding.ToExchange)
                {
                    Pass(Find(virtualHost, binding.Target));
                }
                else
                {
                    queues.Add(engine.Find(new QueueName(binding.Target.Bytes, virtualHost))!);
                }
            }

            if (matching.Length == 0 && Find(virtualHost, engine.Policies.AlternateOf(through)) is { } alternate)
            {
                engine.Record("uses an alternate exchange");
                Pass(alternate);
            }
        }
    }

    public RequestResult Do(CreateVirtualHost create)
    {
        VirtualHostInfo existing = VirtualHosts.Find(host => host.Name == create.Name);
        bool isNew = !VirtualHosts.Exists(host => host.Name == create.Name);
        if (!IsValid(create.Name))
        {
            return new RequestResult { Refusal = Refusal.InvalidName };
        }

        if (existing.IsDeleted)
        {
            return new RequestResult { Refusal = Refusal.VirtualHostBeingDeleted };
        }

        if (isNew && VirtualHosts.Count > MaxVirtualHosts)
        {
            return new RequestResult { Refusal = Refusal.TooManyVirtualHosts, Limit = MaxVirtualHosts };
        }

        if (isNew)
        {
            existing = new VirtualHostInfo(++_lastVirtualHost, create.Name);
            VirtualHosts.Add(existing);
            All.AddRange(PredefinedOf(existing.Id));
        }

        VirtualHosts[VirtualHosts.IndexOf(existing)] = create.ApplyTo(existing);
        return new RequestResult { Declared = new(existing.Id, isNew) };
    }

    public RequestResult Do(DeleteVirtualHost delete)
    {
        VirtualHostInfo host = VirtualHosts.Find(host => host.Name == delete.Name);
        Refusal refusal = !VirtualHosts.Exists(host => host.Name == delete.Name) ? Refusal.NoSuchVirtualHost
            : host.Id == 0 ? Refusal.Reserved
            : host is { IsProtected: true, IsDeleted: false } ? Refusal.Locked
            : delete.IfEmpty && engine.Queues.Exists(queue => queue.Name.VirtualHost == host.Id
                && (!queue.Name.IsOfExchange || engine.Shared.Uses(Resource.Messages).Any(use => use.VirtualHost == host.Id)))
                ? Refusal.NotEmpty
            : Refusal.None;
        if (refusal == Refusal.None)
        {
            int queues = engine.Queues.Count(queue => queue.Name.VirtualHost == host.Id && !queue.Name.IsOfExchange);
            if (!host.IsDeleted)
            {
                engine.Trash.OnDeleting(host);
            }

            VirtualHosts[VirtualHosts.IndexOf(host)] = host with { IsDeleted = true };
            engine.Recipients.RemovePermissionsIn(host.Id);
            RemoveContents(host.Id, engine.Limits.WorkPerRequest);
            return new RequestResult { VirtualHostDeleted = new(host.Id, queues) };
        }

        return new RequestResult { Refusal = refusal };
    }

    /// <summary>Continues the deletion of a virtual host. Returns the remaining work budget.</summary>
    public int RemoveContents(uint host, int work)
    {
        for (; work > 0 && VirtualHosts.Exists(each => each.Id == host); work--)
        {
            if (Bindings.Find(each => each.VirtualHost == host) is { } binding)
            {
                Bindings.Remove(binding);
                engine.Filters.AbandonQueuesWithoutMembers();
            }
            else if (engine.Queues.Find(each => each.Name.VirtualHost == host) is { } queue)
            {
                work -= queue.Consumers.Count;
                engine.QueueChanges.Delete(queue);
            }
            else if (All.Find(each => each.VirtualHost == host) is { } exchange)
            {
                All.Remove(exchange);
            }
            else if (engine.Policies.InOrder.FirstOrDefault(each => each.VirtualHost == host) is { } policy)
            {
                engine.Policies.All = engine.Policies.All.RemoveAll(each => ReferenceEquals(each, policy));
            }
            else
            {
                engine.Record("ends a virtual host");
                engine.Trash.OnEnded(host);
                VirtualHosts.RemoveAll(each => each.Id == host);
            }
        }

        return work;
    }

    public RequestResult Do(DeclareExchange declare)
    {
        ModelExchange? existing = Find(declare.VirtualHost, declare.Exchange);
        var exchange = new ModelExchange(declare.VirtualHost, declare.Exchange, declare.Settings);
        ExchangeSettings compared = existing?.Settings.Durable is null || declare.Settings.Durable is null
            ? declare.Settings with { Durable = existing?.Settings.Durable }
            : declare.Settings;
        Refusal refusal = !IsValid(declare.Exchange) ? Refusal.InvalidName
            : !HasVirtualHost(declare.VirtualHost) ? Refusal.NoSuchVirtualHost
            : existing is not null && existing.Settings != compared with { Arguments = existing.Settings.Arguments }
                ? Refusal.SettingsDiffer
            : existing is null && exchange.IsPredefined ? Refusal.Reserved
            : Refusal.None;
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (existing is not null)
        {
            return new RequestResult { Declared = new(0, IsNew: false) };
        }

        bool needsDelayQueue = declare.Settings.IsDelayed && engine.Find(exchange.DelayQueue) is null;
        if (engine.Shared.Check(declare.VirtualHost, Resource.Exchanges, needsDelayQueue ? 2 : 1)
            is { Refusal: not Refusal.None } refused)
        {
            return refused;
        }

        if (needsDelayQueue)
        {
            engine.QueueChanges.Add(new DeclareQueue(exchange.DelayQueue, QueueSettings.Default), owner: 0);
        }

        All.Add(exchange);
        return new RequestResult { Declared = new(0, IsNew: true) };
    }

    public RequestResult Do(DeleteExchange delete)
    {
        ModelExchange? exchange = Find(delete.VirtualHost, delete.Exchange);
        if (exchange is null && delete.DeletesMessages
            && engine.Find(QueueName.OfExchange(delete.VirtualHost, delete.Exchange)) is { } leftBehind)
        {
            engine.QueueChanges.Delete(leftBehind);
            return new RequestResult { ExchangeDeleted = new(0) };
        }

        Refusal refusal = delete.Exchange.IsEmpty ? Refusal.Reserved
            : exchange is null ? Refusal.NoSuchExchange
            : exchange.IsPredefined ? Refusal.Reserved
            : delete.IfUnused && BindingsFrom(exchange).Any() ? Refusal.InUse
            : Refusal.None;
        uint nextEntry = engine.Trash.NextId;
        if (refusal == Refusal.None && engine.Find(exchange!.DelayQueue) is { Messages.Count: > 0 } delayQueue)
        {
            engine.Record(delete.DeletesMessages ? "deletes waiting messages" : "leaves waiting messages");
            if (delete.DeletesMessages)
            {
                engine.QueueChanges.Delete(delayQueue);
            }
        }

        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        engine.Trash.OnDeleted(exchange!, nextEntry);
        return new RequestResult { ExchangeDeleted = new(Delete(exchange!)) };
    }

    public RequestResult Do(Bind bind)
    {
        var queueName = new QueueName(bind.Target.Bytes, bind.VirtualHost);
        ModelQueue? queue = bind.ToExchange ? null : engine.Find(queueName);
        BindingInfo? existing = Bindings.Find(binding => binding.VirtualHost == bind.VirtualHost
            && binding.Exchange == bind.Exchange
            && (binding.Target, binding.ToExchange) == (bind.Target, bind.ToExchange)
            && binding.RoutingKey == bind.RoutingKey
            && binding.Arguments.Encoded.Span.SequenceEqual(bind.Arguments.Encoded.Span));
        Refusal refusal = bind.Exchange.IsEmpty || (bind.ToExchange && bind.Target.IsEmpty) ? Refusal.Reserved
            : Find(bind.VirtualHost, bind.Exchange) is null ? Refusal.NoSuchExchange
            : bind.ToExchange && Find(bind.VirtualHost, bind.Target) is null ? Refusal.NoSuchExchange
            : !bind.ToExchange && queue is null ? Refusal.NoSuchQueue
            : queue is not null && !engine.MayUse(queue, bind.Session) && (existing is not null || !bind.Removes) ? Refusal.Locked
            : Refusal.None;
        RequestResult refused = refusal != Refusal.None ? new RequestResult { Refusal = refusal }
            : existing is not null || bind.Removes ? default
            : engine.Shared.Check(
                bind.VirtualHost, Resource.Bindings, AmountOf(bind.VirtualHost, bind.Exchange, bind.RoutingKey));
        if (refusal is Refusal.None or Refusal.Locked && !bind.Removes
            && !ModelHashes.IsWeight(bind.RoutingKey, engine.Features.HasLargeWeights)
            && Find(bind.VirtualHost, bind.Exchange)!.Settings.Type == ExchangeType.ConsistentHash)
        {
            return new RequestResult { Refusal = Refusal.InvalidWeight };
        }

        if (refused.Refusal != Refusal.None)
        {
            return refused;
        }

        bool changes = bind.Removes == existing is not null;
        if (changes && bind.Removes)
        {
            Remove(binding => binding == existing);
        }
        else if (changes)
        {
            existing = Add(bind);
        }

        return new RequestResult { Changed = new(existing?.Id ?? 0, changes) };
    }

    public BindingInfo Add(Bind bind)
    {
        Bindings.Add(new BindingInfo(
            ++_lastBinding, bind.VirtualHost, bind.Exchange, bind.Target, bind.ToExchange, bind.RoutingKey, bind.Arguments));
        return Bindings[^1];
    }

    /// <summary>
    /// What a binding counts towards the limit on bindings. For a topic exchange, the amount is one for every 16 words of the
    /// routing key, rounded up. For other exchanges, the amount is one.
    /// </summary>
    public long AmountOf(uint virtualHost, Utf8Text exchange, Utf8Text routingKey) =>
        Find(virtualHost, exchange)!.Settings.Type == ExchangeType.Topic ? (routingKey.Bytes.Span.Count((byte)'.') / 16) + 1 : 1;

    /// <summary>Removes the bindings of a queue that is deleted.</summary>
    public void RemoveBindingsTo(ModelQueue queue) => Remove(
        binding => !binding.ToExchange && new QueueName(binding.Target.Bytes, binding.VirtualHost) == queue.Name);

    public IEnumerable<BindingInfo> BindingsFrom(ModelExchange exchange) =>
        Bindings.Where(binding => binding.VirtualHost == exchange.VirtualHost && binding.Exchange == exchange.Name);

    private static IEnumerable<ModelExchange> PredefinedOf(uint virtualHost) => Predefined.Select(
        exchange => new ModelExchange(
            virtualHost, Utf8Text.Of(exchange.Name), new ExchangeSettings(exchange.Type) { Durable = true }));

    private static bool IsValid(Utf8Text name) => new QueueName(name.Bytes).IsValid;

    private BindingInfo[] Matching(ModelExchange through, Utf8Text[] keys, FieldTable headers, ReadOnlyMemory<byte> properties)
    {
        BindingInfo[] all = [.. BindingsFrom(through)];
        ExchangeType type = through.Settings.Type;
        if (!ModelHashes.IsHash(through.Settings))
        {
            return [.. all.Where(each => keys.Any(key => ModelPatterns.Matches(each, type, key, headers, engine.Features)))];
        }

        if (all.DistinctBy(binding => binding.Target).Count() > 1)
        {
            engine.Record($"chooses by {type}{(ModelHashes.ReadsProperties(through.Settings) ? " with properties" : "")}");
        }

        return all.Length == 0 ? [] : [ModelHashes.Choose(through.Settings, all, keys[0], headers, properties)];
    }

    /// <summary>Deletes an exchange. Returns the number of removed bindings from and to the exchange.</summary>
    private int Delete(ModelExchange exchange)
    {
        All.Remove(exchange);
        return Remove(binding => binding.VirtualHost == exchange.VirtualHost
            && (binding.Exchange == exchange.Name || (binding.ToExchange && binding.Target == exchange.Name)));
    }

    /// <summary>Removes bindings, and the auto-delete exchanges that lose their last binding.</summary>
    public int Remove(Predicate<BindingInfo> which)
    {
        ModelExchange[] losing = [.. All.Where(exchange => BindingsFrom(exchange).Any(binding => which(binding)))];
        int count = Bindings.RemoveAll(which);
        engine.Filters.AbandonQueuesWithoutMembers();
        foreach (ModelExchange exchange in losing)
        {
            if (exchange.Settings.AutoDelete && All.Contains(exchange) && !BindingsFrom(exchange).Any())
            {
                engine.Record("deletes an exchange with its last binding");
                Delete(exchange);
            }
        }

        return count;
    }
}
