namespace RaftMQ.Broker.Exchanges;

public sealed class ExchangeSession(BrokerSession session)
{
    /// <summary>Creates an exchange, or confirms that it exists with these settings.</summary>
    /// <returns>Whether the exchange is new.</returns>
    public async Task<bool> DeclareAsync(
        uint virtualHost, Utf8Text name, ExchangeSettings settings, string? key = null) =>
        (await session.ExecuteAsync(new DeclareExchange(virtualHost, name, settings), session.OfExchange(name), key))
            .Reply.Declared.IsNew;

    /// <summary>Declares an exchange by RabbitMQ's rules, and refuses in its words. For AMQP and the management API.</summary>
    /// <returns>Whether the exchange is new.</returns>
    public async Task<bool> DeclareAsync(
        VirtualHostInfo host, Utf8Text name, string type, FieldTable arguments,
        (bool Durable, bool AutoDelete, bool IsInternal) flags)
    {
        string what = $"exchange '{name}' in vhost '{host.Name}'";
        ExchangeInfo? present = ExchangeArguments.IsOfPlugin(type) ? await FindAsync(host.Id, name) : null;
        ExchangeSettings settings = ExchangeArguments.Read(type, arguments, present?.Settings, what) with
        {
            Durable = flags.Durable,
            AutoDelete = flags.AutoDelete,
            IsInternal = flags.IsInternal,
        };
        if (name.IsEmpty)
        {
            throw new ProblemException(new Problem(Reason.ReservedExchange));
        }

        try
        {
            return await DeclareAsync(host.Id, name, settings);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.LimitReached)
        {
            throw InWords(refused, $"cannot declare {what}: exchange limit of {refused.Problem.Limit} is reached");
        }
        catch (ProblemException refused) when (
            refused.Problem is { IsAccessDenied: true } or { Refusal: Refusal.SettingsDiffer or Refusal.Reserved })
        {
            // RabbitMQ needs the permissions for the alternate exchange only when it creates the exchange.
            if (!session.Caller.MayConfigureExchange(host.Id, name) || await FindAsync(host.Id, name) is not { } found)
            {
                throw refused.Problem.Refusal != Refusal.Reserved ? refused
                    : InWords(refused, $"exchange name '{name}' contains reserved prefix 'amq.*'");
            }

            return ExchangeArguments.Inequivalence(found, settings, $"{host.Name}") is { } text
                ? throw new ProblemException(Problem.Of(Reason.BadValue, text))
                : false;
        }

        static ProblemException InWords(ProblemException refused, string words) =>
            new(refused.Problem with { RabbitMqWords = words });
    }

    /// <summary>Deletes an exchange with its bindings.</summary>
    /// <param name="ifUnused">Refuses to delete an exchange that is the source of a binding.</param>
    /// <returns>The number of deleted bindings.</returns>
    public async Task<int> DeleteAsync(
        uint virtualHost, Utf8Text name, bool ifUnused, string? key = null, bool deletesMessages = false)
    {
        var delete = new DeleteExchange(virtualHost, name) { IfUnused = ifUnused, DeletesMessages = deletesMessages };
        return (await session.ExecuteAsync(delete, session.OfExchange(name), key)).Reply.ExchangeDeleted.Bindings;
    }

    /// <summary>An exchange; null if it does not exist, and for the default exchange.</summary>
    public async Task<ExchangeInfo?> FindAsync(uint virtualHost, Utf8Text name)
    {
        await session.RequireVisibleAsync(virtualHost);
        return await session.ReadAsync(state => state.FindExchange(virtualHost, name));
    }

    /// <summary>Those of the names that no exchange has. The default exchange always exists.</summary>
    public async Task<Utf8Text[]> FindMissingAsync(uint virtualHost, Utf8Text[] names) =>
        await session.ReadAsync(
            state => Array.FindAll(names, name => !name.IsEmpty && state.FindExchange(virtualHost, name) is null));

    /// <summary>The queues that a message would reach, as far as the client may see them.</summary>
    public async Task<QueueName[]> FindRouteAsync(uint virtualHost, Utf8Text exchange, Utf8Text routingKey, byte[] properties)
    {
        await session.RequireVisibleAsync(virtualHost);
        (QueueName[] queues, Refusal refusal) =
            await session.ScanAsync(state => state.FindRoute(virtualHost, exchange, routingKey, properties));
        return refusal switch
        {
            Refusal.None => Array.FindAll(queues, queue => session.Caller.MaySee(queue)),
            Refusal.NoSuchExchange => throw new ProblemException(Outcomes.NoSuchExchange($"{exchange}")),
            _ => throw Outcomes.Refused(new() { Refusal = refusal, Limit = session.Limits.MaxWorkPerRequest }, default),
        };
    }

    /// <summary>The exchanges of a virtual host; null means all visible virtual hosts. Omits the default exchange.</summary>
    public Task<ExchangeInfo[]> ListAsync(uint? virtualHost) => session.ListAsync(
        virtualHost, state => state.Exchanges(), exchange => exchange.VirtualHost,
        filter: exchange => session.Caller.MaySee(QueueName.OfExchange(exchange.VirtualHost, exchange.Name)));

    /// <summary>One page of the exchanges of a virtual host. The default exchange is left out.</summary>
    public async Task<ListPage<ExchangeInfo>> ListAsync(uint virtualHost, PageQuery query) =>
        query.Select(await ListAsync(virtualHost), each => each.Name.Bytes, each => each);

    /// <summary>Adds a binding. Idempotent: adding an equal binding again changes nothing.</summary>
    public async Task<BindResult> BindAsync(Binding binding, string? key = null)
    {
        BindingArguments.RequireVisibleHeaders(binding);
        if (BindingArguments.HasInvalidMatch(binding))
        {
            await session.RequireVisibleAsync(binding.VirtualHost);
            if (await session.ReadAsync(state => BindingArguments.IsRefused(state, binding)))
            {
                throw new ProblemException(BindingArguments.InvalidMatchOf(binding));
            }
        }

        try
        {
            RequestResult reply =
                (await session.ExecuteAsync(OperationOf(binding, removes: false), OfBinding(binding), key)).Reply;
            return new BindResult(reply.Changed.Id, reply.Changed.HasEffect);
        }
        catch (ProblemException refused) when (binding.ToExchange && refused.Problem.Reason == Reason.NoSuchExchange)
        {
            // The engine does not say which of the two exchanges is missing.
            bool hasSource = await session.ReadAsync(state => state.FindExchange(binding.VirtualHost, binding.Exchange))
                is not null;
            throw new ProblemException(Outcomes.NoSuchExchange($"{(hasSource ? binding.Target : binding.Exchange)}"));
        }
        catch (ProblemException refused) when (binding.Queue is { } queue)
        {
            throw refused.Wanting(queue);
        }
    }

    /// <summary>Why an exchange of this type would refuse the routing key of a binding; null if it would not.</summary>
    public Problem? CheckWeight(ExchangeType type, Utf8Text routingKey) =>
        HashWeight.IsAllowed(type, routingKey, session.Broker.Features) ? null
            : BindingArguments.InvalidWeight(routingKey, session.Broker.Features);

    /// <summary>Removes a binding. A missing binding is not an error if its source and its target exist.</summary>
    public async Task UnbindAsync(Binding binding) =>
        await session.ExecuteAsync(OperationOf(binding, removes: true), OfBinding(binding));

    /// <summary>
    /// Removes the binding with an id. An unknown id is refused, unless the idempotency key shows that this request is a retry.
    /// </summary>
    public async Task UnbindAsync(uint virtualHost, uint id, string? key = null)
    {
        BindingInfo? found = await FindBindingAsync(new BindingQuery(virtualHost) { Id = id });

        // The stored idempotency key includes the binding's id. This is the only way to recognize a retry: the first request has
        // deleted the binding, so the operation cannot be built again and compared with the first request.
        byte[] clientKey = session.StoredKeyOf(key);
        byte[] combined = [.. clientKey, .. Encoding.ASCII.GetBytes($" binding {virtualHost} {id}")];
        byte[] storedKey = key is null ? [] : SHA256.HashData(combined);
        (bool isRetry, bool isReused) =
            await session.ReadAsync(state => (state.HasRequestKey(storedKey), state.HasRequestKey(clientKey)));
        if (!isRetry && (isReused || found is null))
        {
            throw new ProblemException(new Problem(isReused ? Reason.IdempotencyKeyReused : Reason.NoSuchBinding));
        }

        if (found is not null)
        {
            // The usual refusal would name the ends of the binding.
            if (!session.Caller.MaySee(found))
            {
                await session.Caller.RequireAllVisibleAsync(virtualHost, session.Aborted);
            }

            var binding = Binding.Of(found);
            QueueRequest unbind = session.Encode(OperationOf(binding, removes: true), storedKey);
            session.Accept(await session.SubmitAsync(unbind, session.Aborted), OfBinding(binding));
        }
    }

    /// <summary>The bindings of all visible virtual hosts, with those of the default exchanges.</summary>
    public Task<BindingInfo[]> ListAllBindingsAsync() => session.ListAsync(
        null, state => state.QueueNames().Select(ImplicitBindingOf).Concat(state.Bindings()), each => each.VirtualHost,
        filter: session.Caller.MaySee);

    /// <summary>The visible bindings that a query selects, the oldest first.</summary>
    /// <param name="includeImplicit">Adds each queue's binding to the default exchange, with the id 0.</param>
    /// <param name="filter">Narrows the query; null for no filter.</param>
    public Task<BindingInfo[]> ListBindingsAsync(
        BindingQuery query, bool includeImplicit = false, Func<BindingInfo, bool>? filter = null) =>
        session.ListAsync(
            query.VirtualHost, state => BindingsOf(state, query, includeImplicit), each => each.VirtualHost,
            filter: each => query.Matches(each) && (filter?.Invoke(each) ?? true) && session.Caller.MaySee(each));

    /// <summary>The binding with the <see cref="BindingQuery.Id"/> or the <see cref="BindingQuery.PlainKey"/>, or null.</summary>
    public async Task<BindingInfo?> FindBindingAsync(BindingQuery query)
    {
        await session.RequireVisibleAsync(query.VirtualHost);
        return await session.ReadAsync(
            state => BindingsOf(state, query, includeImplicit: query.Id is null).FirstOrDefault(query.Matches));
    }

    /// <summary>The first binding of a query that matches a filter, or null. It may be one of the default exchange.</summary>
    public async Task<BindingInfo?> FindBindingAsync(BindingQuery query, Func<BindingInfo, bool> filter)
    {
        await session.RequireVisibleAsync(query.VirtualHost);
        BindingInfo? found = null;
        await session.ScanInStepsAsync(
            state => BindingsOf(state, query, includeImplicit: true),
            each => found ??= query.Matches(each) && filter(each) ? each : null, isLarge: false);
        return found;
    }

    private static IEnumerable<BindingInfo> BindingsOf(QueueEngine state, BindingQuery query, bool includeImplicit)
    {
        if (!includeImplicit || query is { Source.IsEmpty: false } or { Target.IsExchange: true })
        {
            return state.Bindings(query);
        }

        IEnumerable<QueueName> queues = query.Target is not var (name, _) ? state.QueueNames()
            : state.FindQueue(new QueueName(name.Bytes, query.VirtualHost)) is { } queue ? [queue.Name] : [];
        return queues.Select(ImplicitBindingOf).Concat(state.Bindings(query));
    }

    private static BindingInfo ImplicitBindingOf(QueueName queue) =>
        new(0, queue.VirtualHost, default, new(queue.Utf8), false, new(queue.Utf8), default);

    internal Bind OperationOf(in Binding binding, bool removes) =>
        new(binding.VirtualHost, binding.Exchange, binding.Target, binding.RoutingKey)
        {
            ToExchange = binding.ToExchange,
            Arguments = binding.Arguments,
            Removes = removes,
            Session = binding.ToExchange ? 0 : session.OwnerId,
        };

    private Explain OfBinding(Binding binding) => (in result) => result.Reply.Refusal switch
    {
        Refusal.NoSuchExchange when binding.ToExchange =>
            new Problem(Reason.NoSuchExchange, $"\"{binding.Exchange}\" or \"{binding.Target}\"")
            {
                Advice = "create the missing one",
            },
        Refusal.NoSuchExchange => Outcomes.NoSuchExchange($"{binding.Exchange}"),
        Refusal.InvalidWeight => BindingArguments.InvalidWeight(binding.RoutingKey, session.Broker.Features),
        _ => session.Usual($"{binding.Target}")(result),
    };
}

/// <summary>Routes messages from an exchange to a queue, or to another exchange.</summary>
/// <param name="Target">The name of the queue or exchange that gets the messages.</param>
/// <param name="RoutingKey">For a topic exchange, the pattern.</param>
public readonly record struct Binding(uint VirtualHost, Utf8Text Exchange, Utf8Text Target, Utf8Text RoutingKey)
{
    /// <summary>The maximum size of <see cref="Arguments"/>, in bytes.</summary>
    public const int MaxArgumentBytes = Bind.MaxArgumentBytes;

    public bool ToExchange { get; init; }

    /// <summary>For a headers exchange: the headers that a message must have, and <c>x-match</c>.</summary>
    public FieldTable Arguments { get; init; }

    /// <summary>The target; null if that is an exchange.</summary>
    internal QueueName? Queue => ToExchange ? null : new QueueName(Target.Bytes, VirtualHost);

    public static Binding Of(BindingInfo stored) => new(stored.VirtualHost, stored.Exchange, stored.Target, stored.RoutingKey)
    {
        ToExchange = stored.ToExchange,
        Arguments = stored.Arguments,
    };
}

/// <summary>The id of a binding, and whether the request has created the binding.</summary>
public readonly record struct BindResult(uint Id, bool IsNew);
