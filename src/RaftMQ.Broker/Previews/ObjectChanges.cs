using RaftMQ.Broker.Definitions;
using RaftMQ.Queues.Previews;
using Values = System.Collections.Generic.IEnumerable<(string Name, string? Value)>;

namespace RaftMQ.Broker.Previews;

/// <summary>In the order of increasing risk.</summary>
internal enum ChangeAction
{
    Create,
    Change,
    Delete,
}

/// <summary>See <see cref="PreviewChange"/>.</summary>
/// <param name="Fields">A function, because only the listed changes need their values.</param>
internal sealed record ObjectChange(ChangeAction Action, string Kind, string Name, Func<IEnumerable<PreviewField>> Fields)
{
    public string? Host { get; init; }

    /// <summary>Tells the object apart from others of its name.</summary>
    public string? Qualifier { get; init; }

    public long? Messages { get; init; }

    public long Dropped { get; init; }

    /// <inheritdoc cref="QueueEffect.Permanent"/>
    public long Permanent { get; init; }

    /// <summary>Whether the object is deleted, is meant to last, and cannot be restored from the trash.</summary>
    public bool IsLost { get; init; }

    /// <summary>What the trash will not bring back of an object that is not <see cref="IsLost"/> now; null for nothing.</summary>
    public string? PartialLoss { get; init; }

    public bool IsFinal => IsLost || Permanent > 0 || PartialLoss is not null;

    /// <inheritdoc cref="QueueEffect.RefusesPublishes"/>
    public bool RefusesPublishes { get; init; }

    /// <inheritdoc cref="QueueEffect.OverdueWaitMs"/>
    public long? OverdueWaitMs { get; init; }

    public bool IsHarmful =>
        Dropped + Expiring > 0 || ReplacesPassword || NarrowsRights || IsFinal || RefusesPublishes || OverdueWaitMs is not null;

    public long DeadLettered { get; init; }

    /// <inheritdoc cref="QueueEffect.Expiring"/>
    public long Expiring { get; init; }

    public bool ReplacesPassword { get; init; }

    public bool NarrowsRights { get; init; }
}

/// <summary>Describes each object that differs, if the client may see it. No description has a secret or a hash.</summary>
internal sealed class ObjectChanges(Effects effects, BrokerSession session)
{
    public const string Cluster = "cluster";

    private const string AllNames = ".*";

    private static readonly string[] TagsWithRights = [UserRules.Impersonator, UserRules.Policymaker, UserRules.Management];

    private readonly Dictionary<uint, string> _visibleHosts = effects.VirtualHosts.After.Concat(effects.VirtualHosts.Before)
        .DistinctBy(host => host.Id).Where(host => session.Caller.MaySee(host.Id))
        .ToDictionary(host => host.Id, host => $"{host.Name}");

    public IEnumerable<ObjectChange> All() =>
        OfHosts().Concat(OfCluster()).Concat(session.Caller.Role == UserRole.Admin ? OfAccounts() : []).OfType<ObjectChange>()
            .Select(WithLoss);

    private static ObjectChange Of<T>(Difference<T> difference, string kind, string name, Func<T, Values>? valuesOf = null)
        where T : class => difference switch
        {
            { Before: { } before, After: { } after } =>
                new(ChangeAction.Change, kind, name, () => valuesOf is null ? [] : Compare(valuesOf(before), valuesOf(after))),
            _ => new(difference.Before is null ? ChangeAction.Create : ChangeAction.Delete, kind, name, () => []),
        };

    private static IEnumerable<PreviewField> Compare(Values before, Values after) => before.Zip(after)
        .Where(pair => pair.First.Value != pair.Second.Value)
        .Select(pair => new PreviewField(pair.First.Name, pair.First.Value, pair.Second.Value));

    private static Values ValuesOf(QueueInfo queue) =>
    [
        .. SettingValues.Of(queue.Settings, _ => true).Select(each => (each.Key, each.Value?.ToString())),
        ("policy", queue.Policy?.ToString()),
        ("operatorPolicy", queue.OperatorPolicy?.ToString()),
        ("overrides", queue.Layers.Overrides.IsEmpty ? null : string.Join(
            ", ", SettingValues.Of(queue.Layers.Overrides).Select(each => $"{each.Key}={each.Value?.ToString() ?? "none"}"))),
    ];

    private static Values ValuesOf(Policy policy) =>
    [
        ("pattern", $"{policy.Pattern}"), ("applyTo", PolicyJson.NameOf(policy.Scope)), ("priority", $"{policy.Priority}"),
        ("definition", FieldJson.ToNode(policy.Definition).ToJsonString()),
    ];

    private static Values ValuesOf(ResourceLimits limits) =>
        ResourceRow.All.Select(row => (row.LimitName, limits[row.Resource]?.ToString(CultureInfo.InvariantCulture)));

    private static Values ValuesOf(User user) =>
        [("role", UserRules.NameOf(user.Role)), ("tags", user.Tags), .. ValuesOf(user.Limits)];

    /// <summary>
    /// Whether the new pattern may permit less. It is too expensive to decide whether one regular expression includes another, so
    /// nearly every change counts.
    /// </summary>
    private static bool MayNarrow(string before, string after) => after != before && after != AllNames && before != "";

    /// <summary>
    /// Whether a user may lose rights. Getting tags counts, too: only a user without tags may publish with just the permission
    /// for a queue, and needs no permissions if it is an administrator.
    /// </summary>
    private static bool Narrows(User before, User after) =>
        after.Role < before.Role || (before.Tags is null && after.Tags is not null)
        || (before.Tags ?? "").Split(',').Intersect(TagsWithRights).Except((after.Tags ?? "").Split(',')).Any();

    /// <summary>The trash takes a binding, a policy or a permission only together with a queue, an exchange or a host.</summary>
    private ObjectChange WithLoss(ObjectChange change) =>
        change is { Action: ChangeAction.Delete, Kind: not ("queue" or "exchange") }
        && effects is { RestorableObjects.Count: 0, RestorableHosts.Count: 0 } ? change with { IsLost = true } : change;

    private ObjectChange? In(uint host, ObjectChange change) =>
        _visibleHosts.TryGetValue(host, out string? name) ? change with { Host = name } : null;

    private IEnumerable<ObjectChange?> OfHosts() =>
    [
        .. effects.VirtualHosts.After.Concat(effects.VirtualHosts.Before).Select(host => host.Id).Distinct().Select(OfHost),
        .. effects.Policies.Select(each => In(
            each.Subject.VirtualHost,
            Of(each, each.Subject.IsOperator ? "operator policy" : "policy", $"{each.Subject.Name}", ValuesOf))),
        .. effects.Queues.Where(each => session.Caller.MaySee(each.Subject.Name, each.Subject.OwningUser)).Select(OfQueue),

        // The predefined exchanges come and go with their virtual host.
        .. effects.Exchanges.Where(each => each is { Before: not null, After: not null }
                || !each.Subject.Name.Bytes.Span.StartsWith("amq."u8))
            .Where(each => session.Caller.MaySee(QueueName.OfExchange(each.Subject.VirtualHost, each.Subject.Name)))
            .Select(OfExchange),
        .. effects.ErasedTrash.Select(OfTrash),
        .. effects.Bindings.Select(OfBinding),
        .. effects.Offsets.Select(each => In(
            each.Subject.Stream.VirtualHost,
            Of(each, "offset", $"{each.Subject.Reader}", stored => [("offset", $"{stored.Offset}")]) with
            {
                Qualifier = $"of stream '{each.Subject.Stream}'",
            })),
    ];

    private ObjectChange? OfExchange(Difference<ExchangeInfo> difference)
    {
        ExchangeInfo exchange = difference.Subject;
        ObjectChange change = Of(difference, "exchange", $"{exchange.Name}", each => [("policy", each.Policy?.ToString())]);
        return In(exchange.VirtualHost, change with
        {
            IsLost = difference.After is null && !exchange.Settings.AutoDelete
                && !IsRestorable(QueueName.OfExchange(exchange.VirtualHost, exchange.Name)),
        });
    }

    /// <summary>An entry that the client may not see still counts, because the client is about to erase it.</summary>
    private ObjectChange? OfTrash(TrashInfo entry)
    {
        bool isVisible = session.Trash.MaySee(entry);
        var change = new ObjectChange(ChangeAction.Delete, "trash entry", isVisible ? $"{entry.Id}" : "", () => [])
        {
            Qualifier = isVisible ? $"({TrashSession.TextOf(entry.Removal)})" : "that this user may not see",
            Messages = entry.Messages,
            Dropped = entry.Messages,
            Permanent = entry.Messages,
            IsLost = true,
        };
        return In(entry.Removal.Queue.VirtualHost, change) ?? change;
    }

    private bool IsRestorable(QueueName name) =>
        effects.RestorableObjects.Contains(name) || effects.RestorableHosts.Contains(name.VirtualHost);

    /// <summary>A binding that the client may not see still counts, because the client is about to delete it.</summary>
    private ObjectChange? OfBinding(Difference<BindingInfo> difference)
    {
        BindingInfo binding = difference.Subject;
        if (!session.Caller.MaySee(binding))
        {
            return In(binding.VirtualHost, Of(difference, "binding", "") with { Qualifier = "that this user may not see" });
        }

        return In(binding.VirtualHost, Of(difference, "binding", $"{binding.Exchange}") with
        {
            Qualifier = $"to {(binding.ToExchange ? "exchange" : "queue")} '{binding.Target}'"
                + (binding.RoutingKey.IsEmpty ? "" : $" with key '{binding.RoutingKey}'"),
        });
    }

    private ObjectChange? OfHost(uint id)
    {
        var host = new Difference<Values>(ValuesIn(effects.VirtualHosts.Before), ValuesIn(effects.VirtualHosts.After));
        bool isSame = host.Before is null ? host.After is null : host.After?.SequenceEqual(host.Before) == true;
        bool becomesFull = host.Before is not null && effects.FullHosts.Contains(id);
        if ((isSame && !becomesFull) || !_visibleHosts.TryGetValue(id, out string? name))
        {
            return null;
        }

        return Of(host, "vhost", name, values => values) with
        {
            IsLost = host.After is null && !effects.RestorableHosts.Contains(id),
            RefusesPublishes = becomesFull,
        };

        Values? ValuesIn(VirtualHostList hosts) => hosts.Find(id) is not { IsDeleted: false } found ? null :
        [
            ("description", found.Description), ("tags", found.Tags),
            ("defaultQueueType", QueueDeclaration.NameOf(session.VirtualHosts.DefaultQueueTypeOf(found))),
            .. ValuesOf(found.Limits),
        ];
    }

    private ObjectChange? OfQueue(QueueEffect effect)
    {
        QueueName name = effect.Subject.Name;
        return name.IsOfExchange && effect.Dropped == 0 ? null : In(
            name.VirtualHost,
            Of(effect, name.IsOfExchange ? "delay queue" : "queue", $"{new Utf8Text(name.Utf8)}", ValuesOf) with
            {
                Messages = effect.Messages,
                Dropped = effect.Dropped,
                Permanent = effect.Permanent,
                IsLost = effect is { After: null, Before.Layers.Declaration.Durable: true } && !IsRestorable(name),
                PartialLoss = effect switch
                {
                    { BecomesAutoDelete: true } => "ends with its last consumer, and then bypasses the trash",
                    { After: null, Before.Role: QueueRole.Session } => "the device must subscribe again after a restore",
                    _ => null,
                },
                RefusesPublishes = effect.RefusesPublishes,
                OverdueWaitMs = effect.OverdueWaitMs,
                DeadLettered = effect.DeadLettered,
                Expiring = effect.Expiring,
            });
    }

    private IEnumerable<ObjectChange?> OfCluster()
    {
        (EngineLimits before, EngineLimits after) = effects.Limits;
        return before == after ? [] :
        [
            Of(new Difference<EngineLimits>(before, after), Cluster, "",
                limits => ClusterLimits.All.Select(limit => (ClusterLimits.NameOf(limit), (string?)$"{limits[limit]}"))),
        ];
    }

    private IEnumerable<ObjectChange?> OfAccounts()
    {
        (Accounts before, Accounts after) = effects.Accounts;
        return before.Version == after.Version ? [] :
        [
            .. Difference.Between(before.Users, after.Users, user => user.Name).Select(OfUser),
            .. Difference.Between(before.Permissions, after.Permissions, each => (each.User, each.VirtualHost))
                .Select(OfPermission),
            .. Difference.Between(
                    before.TopicPermissions, after.TopicPermissions, each => (each.User, each.VirtualHost, each.Exchange))
                .Select(OfTopicPermission),
            .. Difference.Between(before.Tokens, after.Tokens, token => token.Id)
                .Select(each => Of(each, "token", each.Subject.Id) with { Qualifier = $"of user '{each.Subject.User}'" }),
        ];
    }

    private static ObjectChange OfUser(Difference<User> user) => Of(user, "user", user.Subject.Name, ValuesOf) with
    {
        ReplacesPassword = user is { Before.PasswordHash.Length: > 0, After: { } after }
            && after.PasswordVersion != user.Before.PasswordVersion,
        NarrowsRights = user is { Before: { } was, After: { } now } && Narrows(was, now),
    };

    private ObjectChange? OfPermission(Difference<Permission> permission)
    {
        (Permission? before, Permission? after) = permission;
        string user = permission.Subject.User;
        return In(permission.Subject.VirtualHost, Of(permission, "permission", user, PatternsOf) with
        {
            NarrowsRights = before is not null && RemainingUser(user) is { } stored && !UserRules.NeedsNoPermissions(stored)
                && (after is null
                    || PatternsOf(before).Zip(PatternsOf(after), (x, y) => MayNarrow(x.Value!, y.Value!)).Any(x => x)),
        });

        static Values PatternsOf(Permission each) => [("configure", each.Configure), ("write", each.Write), ("read", each.Read)];
    }

    /// <summary>Without a topic permission, a user may use all topics.</summary>
    private ObjectChange? OfTopicPermission(Difference<TopicPermission> topic)
    {
        (TopicPermission? before, TopicPermission? after) = topic;
        string user = topic.Subject.User;
        ObjectChange change = Of(topic, "topic permission", user, each => [("write", each.Write), ("read", each.Read)]);
        return In(topic.Subject.VirtualHost, change with
        {
            Qualifier = $"for exchange '{topic.Subject.Exchange}'",
            NarrowsRights = after is not null && RemainingUser(user) is not null
                && (MayNarrow(before?.Write ?? AllNames, after.Write) || MayNarrow(before?.Read ?? AllNames, after.Read)),
        });
    }

    /// <summary>The user after the change; null if the user is new or deleted.</summary>
    private User? RemainingUser(string user) =>
        effects.Accounts.Before.FindUser(user) is null ? null : effects.Accounts.After.FindUser(user);
}
