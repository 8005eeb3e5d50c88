namespace RaftMQ.Broker.VirtualHosts;

/// <summary>The virtual hosts, their limits and their definitions, as one client may use them.</summary>
public sealed class VirtualHostSession(BrokerSession session)
{
    private const int RemovalPollMs = 20;

    /// <summary>The type of a new queue that names none: that of its virtual host, or else that of this node.</summary>
    public QueueType DefaultQueueTypeOf(VirtualHostInfo host) => host.DefaultQueueType ?? session.Broker.Options.DefaultQueueType;

    /// <summary>The virtual host with a name; null if there is none. Every user may resolve a name.</summary>
    public async Task<VirtualHostInfo?> FindAsync(string name)
    {
        var text = Utf8Text.Of(name);
        return await session.ReadAsync(state => state.FindVirtualHost(text));
    }

    /// <summary>The virtual host with a name. Throws if the virtual host does not exist.</summary>
    public async Task<VirtualHostInfo> GetAsync(string name) =>
        await FindAsync(name) ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(name));

    /// <summary>The virtual hosts that the client may see, each with the number of its queues.</summary>
    /// <param name="isForResponse">False if the list is not sent to the client, and so needs no memory for a response.</param>
    public Task<(VirtualHostInfo Host, long Queues)[]> ListAsync(bool isForResponse = true) => session.ListAsync(
        null,
        state => state.VirtualHosts().Select(host => (Host: host, Queues: state.Used(host.Id, Resource.Queues))).ToArray(),
        listed => listed.Host.Id,
        isForResponse);

    /// <summary>Creates a virtual host with its predefined exchanges, unless it exists.</summary>
    /// <param name="defaultQueueType">The new default queue type, also of an existing virtual host. Null keeps it.</param>
    /// <returns>Whether the virtual host is new.</returns>
    public Task<bool> CreateAsync(string name, QueueType? defaultQueueType = null, string? key = null) =>
        SetAsync(name, new VirtualHostChanges(defaultQueueType), key);

    /// <summary>
    /// Creates or changes a virtual host. As in RabbitMQ, the creator gets all permissions in it, if the creator needs any.
    /// </summary>
    /// <returns>Whether the virtual host is new.</returns>
    public async Task<bool> SetAsync(string name, VirtualHostChanges changes, string? key = null)
    {
        var create = new CreateVirtualHost(Utf8Text.Of(name))
        {
            DefaultQueueType = changes.DefaultQueueType,
            Description = changes.Description,
            Tags = changes.Tags,
            IsProtected = changes.IsProtected,
        };
        RequestResult reply = (await session.ExecuteAsync(create, OfVirtualHost(name), key)).Reply;
        if (reply is { Declared.IsNew: true, IsDuplicate: false }
            && session.Broker.Accounts.Latest.FindUser(session.Caller.Login.User) is { } creator
            && !UserRules.NeedsNoPermissions(creator))
        {
            await session.Users.SetPermissionAsync(UserRules.Everything(creator.Name, reply.Declared.Id));
        }

        return reply.Declared.IsNew;
    }

    /// <summary>Deletes a virtual host, and waits until the cluster has removed all its contents.</summary>
    /// <param name="ifEmpty">Refuses to delete a virtual host that has a queue.</param>
    public async Task<VirtualHostDeleted> DeleteAsync(string name, bool ifEmpty, string? key = null)
    {
        var delete = new DeleteVirtualHost(Utf8Text.Of(name)) { IfEmpty = ifEmpty };
        OperationResult result = await session.ExecuteAsync(delete, OfVirtualHost(name), key);
        while (await session.ReadAsync(state => state.VirtualHosts().Find(result.Reply.VirtualHostDeleted.Id) is not null))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(RemovalPollMs), session.Clock, session.Aborted);
        }

        session.LastIndex = result.Index;
        return result.Reply.VirtualHostDeleted;
    }

    /// <summary>
    /// Changes limits of a virtual host. A null value removes a limit. Limits that are not named keep their values.
    /// </summary>
    public async Task ChangeLimitsAsync(uint virtualHost, ResourceLimits changes) =>
        await session.ExecuteAsync(new ChangeVirtualHostLimits(virtualHost, changes), "");

    /// <summary>Each limit of a virtual host, with its usage in the whole cluster.</summary>
    public async Task<LimitUsage[]> GetLimitUsageAsync(VirtualHostInfo host)
    {
        await session.RequireVisibleAsync(host.Id);
        LimitUsage[] ofEngine = await session.ReadAsync<LimitUsage[]>(state =>
        [
            .. from row in ResourceRow.OfEngine
               let used = state.Used(host.Id, row.Resource)
               let share = SharedLimit.ShareOf(state.Limits[row.ClusterLimit], state.Used(row.Resource) - used)
               select new LimitUsage(row.LimitName, used, host.Limits[row.Resource], share),
        ]);
        ClientUse clients = await session.Broker.Clients.Counts.InClusterAsync(new ClientKey(Resource.Connections, host.Id, ""));
        string name = ResourceRow.Of(Resource.Connections).LimitName;
        return [.. ofEngine, new LimitUsage(name, clients.OfVirtualHost, host.Limits[Resource.Connections], null)];
    }

    /// <summary>Everything that is declared in a virtual host. Null means all visible virtual hosts.</summary>
    public async Task<DefinitionSet> ExportDefinitionsAsync(uint? virtualHost)
    {
        DefinitionSet all = DefinitionsOf([.. await session.ListAsync(virtualHost, DeclaredIn, HostOf)]);
        return all with { VirtualHosts = Array.FindAll(all.VirtualHosts, host => !host.IsDeleted) };

        static uint HostOf(object item) => item switch
        {
            VirtualHostInfo host => host.Id,
            Policy policy => policy.VirtualHost,
            QueueInfo queue => queue.Name.VirtualHost,
            ExchangeInfo exchange => exchange.VirtualHost,
            BindingInfo binding => binding.VirtualHost,
            _ => throw new UnreachableException($"{item.GetType()} is not a definition."),
        };
    }

    /// <summary>Everything that an import validates a file against. Needs the role admin.</summary>
    public async Task<ImportState> ReadForImportAsync()
    {
        await session.Users.GetAccountsAsync();
        Resource[] resources = [.. ResourceRow.OfEngine.Select(row => row.Resource)];
        List<object> items = [];
        await session.ScanInStepsAsync(state => DeclaredIn(state).Prepend(UseIn(state)), items.Add, isLarge: false);
        return (ImportState)items[0] with { Definitions = DefinitionsOf(items) };

        ImportState UseIn(QueueEngine state) => new(
            DefinitionsOf([]), state.Accounts, state.Limits, resources.ToDictionary(each => each, state.Used),
            state.VirtualHosts().SelectMany(host => resources.Select(resource => (host.Id, Resource: resource)))
                .ToDictionary(key => key, key => state.Used(key.Id, key.Resource)),
            state.VirtualHosts().SelectMany(host => state.TrashOf(host.Id)).Select(entry => entry.Removal)
                .Where(removal => removal.IsOfWholeQueue).DistinctBy(removal => removal.Queue)
                .Where(removal => removal.Cause == TrashCause.QueueExpired).Select(removal => removal.Queue).ToHashSet());
    }

    /// <summary>
    /// The session's virtual host, with the default queue type that this node knows now. The read waits for no sync, because the
    /// declaration that follows does.
    /// </summary>
    internal async ValueTask<VirtualHostInfo> RefreshedAsync()
    {
        VirtualHostInfo own = session.VirtualHost;
        ReadResult<VirtualHostInfo?> read =
            await session.Node.ReadUncommittedAsync(state => state.FindVirtualHost(own.Name), session.Aborted);
        return read.Value is { } current ? own with { DefaultQueueType = current.DefaultQueueType } : own;
    }

    /// <summary>
    /// What is declared now, without what is deleted before its step. The bindings come last, so each listed binding has its
    /// exchange and its queue in the list.
    /// </summary>
    private static IEnumerable<object> DeclaredIn(QueueEngine state) => state.VirtualHosts().Cast<object>()
        .Concat(state.Policies().ToArray()).Concat(state.Queues()).Concat(state.Exchanges()).Concat(state.Bindings());

    private static DefinitionSet DefinitionsOf(List<object> items) => new(
        [.. items.OfType<VirtualHostInfo>()], [.. items.OfType<Policy>()], [.. items.OfType<QueueInfo>()],
        [.. items.OfType<ExchangeInfo>()], [.. items.OfType<BindingInfo>()]);

    private Explain OfVirtualHost(string name) => (in result) => result.Reply.Refusal switch
    {
        Refusal.NoSuchVirtualHost => Outcomes.NoSuchVirtualHost(name),
        Refusal.NotEmpty => new Problem(Reason.VirtualHostNotEmpty, $"\"{name}\""),
        Refusal.Locked => new Problem(Reason.VirtualHostProtected, $"\"{name}\""),
        Refusal.Reserved =>
            Problem.Of(Reason.BadValue, $"the virtual host \"{name}\" always exists", "delete its queues instead") with
            {
                Field = "vhost",
            },
        _ => session.Usual(name)(result),
    };
}

/// <summary>Changes of a virtual host. A null member keeps its value.</summary>
public sealed record VirtualHostChanges(
    QueueType? DefaultQueueType = null, string? Description = null, string? Tags = null, bool? IsProtected = null);

/// <summary>One limit of a virtual host or of a user.</summary>
/// <param name="Name">For example <c>maxQueues</c>.</param>
/// <param name="Used">The amount in use on all nodes.</param>
/// <param name="Limit">Null if no limit is set.</param>
/// <param name="Share">The maximum amount that the virtual host may now use under the cluster's limit; null if the cluster has no
/// limit for the resource.</param>
public readonly record struct LimitUsage(string Name, long Used, long? Limit, long? Share);

/// <summary>Everything that is declared in some virtual hosts.</summary>
public sealed record DefinitionSet(
    VirtualHostInfo[] VirtualHosts, Policy[] Policies, QueueInfo[] Queues, ExchangeInfo[] Exchanges, BindingInfo[] Bindings);

/// <summary>The state of the cluster before an import.</summary>
/// <param name="Definitions">Includes the virtual hosts that are being deleted.</param>
/// <param name="Used">The amount of each resource that the cluster uses.</param>
/// <param name="UsedByHost">The amount of each resource that each virtual host uses.</param>
/// <param name="Expired">The queues whose last deletion was their expiry, as far as the trash remembers.</param>
public sealed record ImportState(
    DefinitionSet Definitions, Accounts Accounts, EngineLimits Limits, IReadOnlyDictionary<Resource, long> Used,
    IReadOnlyDictionary<(uint VirtualHost, Resource Resource), long> UsedByHost, IReadOnlySet<QueueName> Expired);
