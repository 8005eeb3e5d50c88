namespace RaftMQ.Queues.Exchanges;

internal sealed class TopologyChanges(
    EngineState state, RequestScope scope, QueueRemoval removal, Arrivals arrivals, DefinitionTrashing definitions)
{
    private Topology Topology => state.Topology;

    public RequestResult Execute(in DeclareExchange declare)
    {
        Exchange? exchange = Topology.Find(declare.VirtualHost, declare.Exchange);
        Refusal refusal = exchange switch
        {
            _ when !new QueueName(declare.Exchange.Bytes).IsValid => Refusal.InvalidName,
            _ when !state.VirtualHosts.Exists(declare.VirtualHost) => Refusal.NoSuchVirtualHost,
            null => Topology.IsPredefined(declare.Exchange) ? Refusal.Reserved : Refusal.None,
            _ => exchange.Settings.Matches(declare.Settings) ? Refusal.None : Refusal.SettingsDiffer,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        if (exchange is not null)
        {
            return new RequestResult { Declared = new(0, IsNew: false) };
        }

        VirtualHostState host = state.VirtualHosts.Find(declare.VirtualHost)!;
        exchange = new Exchange(Topology.FreeExchange, host, declare.Exchange.Copy(), declare.Settings);
        bool needsDelayQueue = declare.Settings.IsDelayed && state.Queues.Find(exchange.DelayQueue) is null;
        (_, int amount, int bytes) = DefinitionSize.Of(exchange.Name, declare.Settings with { IsDelayed = needsDelayQueue });
        if (state.CheckDefinition(host, Resource.Exchanges, amount, bytes) is { IsRefused: true } refused)
        {
            return refused;
        }

        Topology.NextExchange = exchange.Id + 1;
        scope.Work += state.Policies.Apply(exchange);
        Topology.Add(exchange);
        state.Events.OnDeclared(exchange);
        if (needsDelayQueue)
        {
            arrivals.DelayQueueOf(exchange);
        }

        return new RequestResult { Declared = new(0, IsNew: true) };
    }

    public RequestResult Execute(in DeleteExchange delete)
    {
        Exchange? exchange = Topology.Find(delete.VirtualHost, delete.Exchange);
        var name = QueueName.OfExchange(delete.VirtualHost, delete.Exchange);
        Queue? waiting = delete.DeletesMessages ? state.Queues.Find(name) : null;
        Refusal refusal = exchange switch
        {
            _ when delete.Exchange.IsEmpty => Refusal.Reserved,
            null => waiting is null ? Refusal.NoSuchExchange : Refusal.None,
            _ when Topology.IsPredefined(delete.Exchange) => Refusal.Reserved,
            _ => delete.IfUnused && exchange.Outgoing.Any(binding => !binding.IsDead) ? Refusal.InUse : Refusal.None,
        };
        if (refusal != Refusal.None)
        {
            return new RequestResult { Refusal = refusal };
        }

        int bindings = exchange?.Bindings.Count(binding => !binding.IsDead) ?? 0;
        IOperation[] removed = exchange is null ? [] : definitions.DefinitionsOf(exchange);
        if (exchange is not null)
        {
            Topology.Remove(exchange);
        }

        TrashEntry? ofMessages = waiting is null ? null : removal.Remove(waiting);
        if (exchange is not null)
        {
            definitions.OnDeleted(exchange, removed, ofMessages);
        }

        return new RequestResult { ExchangeDeleted = new(bindings) };
    }

    public RequestResult Execute(in MuteWarnings mute)
    {
        (uint hostId, Utf8Text name) = (mute.Subject.VirtualHost, new(mute.Subject.Utf8));
        if (name.IsEmpty && state.VirtualHosts.Find(hostId)?.Info is { } host)
        {
            scope.Work += state.VirtualHosts.All.Count;
            state.VirtualHosts.Set(host with { MutedOfDefaultExchange = mute.After(host.MutedOfDefaultExchange) });
        }
        else if (Topology.Find(hostId, name) is { } exchange)
        {
            Topology.Change(exchange, exchange.Policy, mute.After(exchange.Muted));
        }
        else
        {
            return new RequestResult { Refusal = Refusal.NoSuchExchange };
        }

        return new RequestResult { Declared = new(0, IsNew: false) };
    }

    /// <summary>
    /// Removes the policy from a deleted exchange. Marks its delay queue as changed, so that the queue is deleted if it is empty.
    /// </summary>
    public void OnDeleted(Exchange exchange)
    {
        if (state.Features.DeletedExchangesHaveNoPolicy)
        {
            exchange.Policy = null;
        }

        if (state.Queues.Find(exchange.DelayQueue) is { } delayQueue)
        {
            scope.Change(delayQueue);
        }
    }

    public RequestResult Execute(in Bind bind)
    {
        (Exchange? source, Exchange? exchange, Queue? queue) = EndsOf(bind);
        if (bind.Exchange.IsEmpty || (bind.ToExchange && bind.Target.IsEmpty))
        {
            return new RequestResult { Refusal = Refusal.Reserved };
        }

        if (source is null || (bind.ToExchange && exchange is null))
        {
            return new RequestResult { Refusal = Refusal.NoSuchExchange };
        }

        if (!bind.ToExchange && queue is null)
        {
            return new RequestResult { Refusal = Refusal.NoSuchQueue };
        }

        if (!bind.Removes && !HashWeight.IsAllowed(source.Settings.Type, bind.RoutingKey, state.Features))
        {
            return new RequestResult { Refusal = Refusal.InvalidWeight };
        }

        scope.Work += Work.Definition + (bind.Parts * Work.Comparison);
        var arguments = new FieldTable(bind.Arguments.Encoded.ToArray());
        var binding = new Binding(Topology.FreeBinding, source, bind.RoutingKey.Copy(), arguments)
        {
            Queue = queue,
            Exchange = exchange,
            Maker = MakerFor(source),
        };
        Binding? existing = Topology.Find(binding.Identity);
        if (existing is null && bind.Removes)
        {
            return new RequestResult { Changed = new(0, HasEffect: false) };
        }

        if (queue?.IsLockedFor(scope.Run, bind.Session) == true)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        return existing is null ? Add(binding) : Change(existing, bind.Removes);
    }

    /// <summary>
    /// The result of a declaration that would change nothing; otherwise null. The declaration of an auto-delete exchange must not
    /// overtake the end of the client's former connection, which may delete that exchange.
    /// </summary>
    public RequestResult? ResultOfRepetition(in DeclareExchange declare) =>
        !declare.Exchange.IsEmpty && !declare.Settings.AutoDelete && state.VirtualHosts.Exists(declare.VirtualHost)
        && Topology.Find(declare.VirtualHost, declare.Exchange)?.Settings.Matches(declare.Settings) == true
            ? new RequestResult { Declared = new(0, IsNew: false) }
            : null;

    /// <summary>The result of adding a binding that exists already; otherwise null.</summary>
    public RequestResult? ResultOfRepetition(in Bind bind)
    {
        (Exchange? source, Exchange? exchange, Queue? queue) = EndsOf(bind);
        if (bind.Removes || source is null || (exchange is null && queue is not { Owner: 0, Traits.IsAddressable: true }))
        {
            return null;
        }

        var wanted = new Binding(0, source, bind.RoutingKey, bind.Arguments) { Queue = queue, Exchange = exchange };
        return Topology.Find(wanted.Identity) is { } existing ? Change(existing, removes: false) : null;
    }

    /// <summary>The source and the target of a binding. The target is an exchange or a queue. Null for what is missing.</summary>
    private (Exchange? Source, Exchange? Exchange, Queue? Queue) EndsOf(in Bind bind) => (
        Topology.Find(bind.VirtualHost, bind.Exchange),
        bind.ToExchange ? Topology.Find(bind.VirtualHost, bind.Target) : null,
        bind.ToExchange ? null : state.Queues.Find(new QueueName(bind.Target.Bytes, bind.VirtualHost)));

    /// <inheritdoc cref="Binding.Maker"/>
    private ulong MakerFor(Exchange source) =>
        state.Features.RemembersMakersOfBindings && source.Settings.Type == ExchangeType.Topic
        && state.Accounts.FindUser($"{state.Events.Sender.User}") is { Role: < UserRole.Admin } user
            ? User.TagOf(user.Name)
            : 0;

    private RequestResult Change(Binding existing, bool removes)
    {
        if (removes)
        {
            Topology.Remove(existing);
        }

        return new RequestResult { Changed = new(existing.Id, HasEffect: removes) };
    }

    private RequestResult Add(Binding binding)
    {
        RequestResult refused =
            state.CheckDefinition(binding.Source.Host, Resource.Bindings, binding.Amount, binding.MemoryBytes);
        if (refused.IsRefused)
        {
            return refused;
        }

        state.AddNew(binding);
        return new RequestResult { Changed = new(binding.Id, HasEffect: true) };
    }
}
