using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>
/// Validates a definitions file against the state of the cluster, and builds the steps that import it. Changes nothing, so a dry
/// run and an import share all checks. This class reads the virtual hosts, and has what the readers of the other items share.
/// </summary>
internal sealed class ImportPlan(BrokerSession session, ImportState state, ManagementFields file, ImportOptions options)
{
    /// <summary>A list may have this many items, or as many as the cluster may have queues or bindings.</summary>
    private const int MinListLimit = 100_000;

    /// <summary>The top-level fields that say where a file comes from.</summary>
    private static readonly string[] Origin =
    [
        "rabbit_version", "rabbitmq_version", "product_name", "product_version", DefinitionJson.FormatField, "explanation",
        "original_cluster_name", "original_vhost_name", DefinitionJson.Exact,
    ];

    /// <summary>
    /// The only unknown fields that may be ignored: comments, and the state that RabbitMQ's lists add to a definition. Any other
    /// may be a misspelled field that protects something. A name that does not begin with a letter is a comment, too.
    /// </summary>
    private static readonly string[] HarmlessFields =
    [
        "comment", "comments", "description", "note", "notes", "version", "node", "state", "policy", "cluster_state",
        "user_who_performed_action",
    ];

    /// <summary>The only global parameters that may be ignored.</summary>
    private static readonly string[] HarmlessParameters =
        ["cluster_name", "cluster_tags", "internal_cluster_id", "imported_definition_hash"];

    /// <summary>The lists that an import into a single virtual host leaves out, as in RabbitMQ.</summary>
    private static readonly string[] ClusterLists = ["users", "vhosts", "permissions", "topic_permissions", "global_parameters"];

    private static readonly string[] Metadata = ["description", "tags", "default_queue_type"];

    private static readonly string[] HostFields =
        ["name", "metadata", "limits", "tracing", "protected_from_deletion", .. Metadata];

    /// <summary>The top-level fields that were read. Each other field with content is checked.</summary>
    private readonly HashSet<string> _read = [.. Origin];

    private readonly Dictionary<string, PlannedHost> _hosts = state.Definitions.VirtualHosts.ToDictionary(
        host => $"{host.Name}", host => new PlannedHost($"{host.Name}", host));

    private readonly HashSet<ImportItem> _seen = [];
    private readonly OrderedDictionary<object, ImportStep> _steps = [];

    /// <summary>The virtual host that gets all items; null if each item names its virtual host.</summary>
    private PlannedHost? _only;

    public BrokerSession Session => session;

    public ImportState State => state;

    public ImportNotes Notes { get; } = new(options);

    /// <summary>Chooses the items at the start of a node; null for all items.</summary>
    public ChangedDefinitions? Changes { get; init; }

    /// <summary>See <see cref="DefinitionJson.Exact"/>.</summary>
    public bool IsExact { get; private set; }

    /// <summary>The virtual hosts that the file describes.</summary>
    public HashSet<PlannedHost> HostsOfFile { get; } = [];

    public ImportLimits Limits => field ??= new ImportLimits(state, Notes);

    /// <summary>The steps in the order of their execution. The steps of one stage are independent of each other.</summary>
    public IEnumerable<IGrouping<ImportStage, ImportStep>> Stages =>
        _steps.Values.OrderBy(step => step.Stage).ThenByDescending(step => step.Priority).GroupBy(step => step.Stage);

    /// <param name="virtualHost">The virtual host that gets all items; null for a file of a whole cluster.</param>
    /// <exception cref="ProblemException">The virtual host does not exist.</exception>
    public void Read(string? virtualHost)
    {
        _only = virtualHost is null ? null
            : _hosts.GetValueOrDefault(virtualHost)
                ?? throw new ProblemException(Problem.Of(Reason.NotFound, $"no vhost '{virtualHost}'"));
        Check(ImportItem.File, () => IsExact = file.Flag(DefinitionJson.Exact));
        Check(ImportItem.File, ReadHosts);
        new PolicyReader(this).Read();
        new TopologyReader(this).Read();
        if (_only is null)
        {
            Check(ImportItem.File, () => new AccountReader(this, file.Text("rabbit_version")).Read());
            ForEach("global_parameters", "global parameter", ["name", "value"], CheckGlobalParameter, isInHost: false);
        }

        foreach (PlannedHost host in _hosts.Values.Where(host => host is { HasLimitsField: true, HasLimitsParameter: false }))
        {
            Notes.Warn(new("vhost", host.Name), "the field limits has no effect, as in RabbitMQ; use a parameter vhost-limits");
        }

        foreach (string name in file.NamesWithContent().Except(_read))
        {
            if (_only is not null && ClusterLists.Contains(name))
            {
                Notes.Warn(new("field", name), "not imported into a single vhost, as in RabbitMQ");
            }
            else if (IsHarmless(name))
            {
                Notes.Warn(new("field", name), "it has no effect");
            }
            else
            {
                Unknown(new("field", name), $"it is unknown; {AdviceFor(name, _read)}");
            }
        }
    }

    /// <summary>Reads each item of a list. An item that throws <see cref="ProblemException"/> becomes a problem.</summary>
    /// <param name="known">The fields that the items may have. See <see cref="HarmlessFields"/> for others.</param>
    /// <param name="nameOf">The name of an item in the report; null for the field <c>name</c>.</param>
    /// <param name="deletesItself">Whether an item can end without a request; null for the field <c>auto_delete</c>.</param>
    public void ForEach(
        string list, string kind, string[] known, Action<ImportItem, ManagementFields> read,
        Func<ManagementFields, string>? nameOf = null, bool isInHost = true,
        Func<ImportItem, ManagementFields, bool>? deletesItself = null)
    {
        _read.Add(list);
        IEnumerable<ManagementFields> items = [];
        Check(ImportItem.File, () => items = ItemsOf(list));
        foreach ((int index, ManagementFields fields) in items.Index())
        {
            var item = new ImportItem(kind, $"#{index + 1}");
            try
            {
                item = item with { Name = nameOf is null ? fields.Required("name") : nameOf(fields) };
                item = item with { Host = isInHost ? _only?.Name ?? fields.Text("vhost") ?? "/" : null };
                bool DeletesItself() => deletesItself?.Invoke(item, fields) ?? fields.Flag("auto_delete");
                if (Changes?.Includes(item, fields, Notes, DeletesItself) == false)
                {
                    OnUnchanged(item, fields);
                    continue;
                }

                read(item, fields);
                CheckOtherFields(item, fields, known);
            }
            catch (ProblemException invalid)
            {
                Notes.Refuse(item, invalid.Problem.Text);
            }
        }
    }

    /// <exception cref="ProblemException">The virtual host is neither in the file nor in the cluster.</exception>
    public PlannedHost HostOf(ImportItem item) => _hosts.GetValueOrDefault(item.Host!) is { IsDeleted: false } host ? host
        : throw Invalid("the vhost does not exist", "add it to the list vhosts, or create it first");

    /// <summary>The policies that a virtual host has after the items that were read so far.</summary>
    public Dictionary<(Utf8Text Name, bool IsOperator), Policy> PoliciesOf(PlannedHost host) =>
        host.Policies ??= FormerPoliciesOf(host).ToDictionary(policy => (policy.Name, policy.IsOperator));

    public IEnumerable<Policy> FormerPoliciesOf(PlannedHost host) =>
        state.Definitions.Policies.Where(policy => policy.VirtualHost == host.ExistingId);

    /// <summary>Plans an item that replaces the item of its name. If the file has two, the last is used.</summary>
    /// <returns>Whether this is the first item of its name in the file.</returns>
    public bool Set(ImportStep step)
    {
        bool isFirst = _seen.Add(step.Item);
        if (isFirst)
        {
            Notes.Count(step.Item);
        }
        else
        {
            Notes.Warn(step.Item, "it is in the file more than once; the last is used");
        }

        Keep(step.Item, step);
        return isFirst;
    }

    /// <summary>Plans an item that does not exist yet, or a step that is no item of its own.</summary>
    public void Add(ImportStep step) => Keep(new object(), step);

    /// <summary>Extends a change of limits, so that an exact file also removes the limits that it does not name.</summary>
    public ResourceLimits Completed(ResourceLimits changes, ResourceLimits? current) =>
        (IsExact ? current?.Resources ?? [] : []).Except(changes.Resources)
            .Aggregate(changes, (all, resource) => all.With(resource, null));

    /// <exception cref="ProblemException">The name is not allowed.</exception>
    public static void RequireName(ImportItem item)
    {
        if (!QueueName.Of(item.Name).IsValid)
        {
            throw Invalid("the name is not allowed", $"use 1 to {QueueName.MaxBytes} bytes without control characters");
        }
    }

    public static ProblemException Invalid(string what, string? advice = null) => new(Problem.Of(Reason.BadValue, what, advice));

    /// <summary>Keeps a step, unless the file is refused already. So the limits of the cluster bound the steps.</summary>
    private void Keep(object key, ImportStep step)
    {
        if (!Notes.HasProblems)
        {
            _steps[key] = step;
        }
    }

    /// <summary>The items of a list. Their number is bounded, because an item needs more memory than its JSON.</summary>
    private IEnumerable<ManagementFields> ItemsOf(string list)
    {
        int max = Math.Max(MinListLimit, Math.Max(state.Limits.MaxQueues, state.Limits.MaxBindings));
        IEnumerable<ManagementFields> items = file.HasContent(list) ? file.List(list) : [];
        return items.Count() <= max ? items : throw Invalid($"the list {list} has more than {max} items", "split the file");
    }

    private void Check(ImportItem item, Action read)
    {
        try
        {
            read();
        }
        catch (ProblemException invalid)
        {
            Notes.Refuse(item, invalid.Problem.Text);
        }
    }

    private static bool IsHarmless(string field) => field is not [>= 'A' and <= 'Z' or >= 'a' and <= 'z', ..]
        || HarmlessFields.Contains(field);

    private static string AdviceFor(string field, IEnumerable<string> known) =>
        Spelling.Closest(field, known) is { } closest ? $"did you mean {closest}?" : "remove it";

    private void CheckOtherFields(ImportItem item, ManagementFields fields, string[] known)
    {
        ILookup<bool, string> isHarmless = fields.NamesWithContent().Except([.. known, "vhost"]).ToLookup(IsHarmless);
        if (isHarmless[true].Any())
        {
            Notes.Warn(item, $"these fields have no effect: {string.Join(", ", isHarmless[true])}");
        }

        if (isHarmless[false].FirstOrDefault() is { } name)
        {
            string text = $"{name} is unknown; {AdviceFor(name, known)}";
            Unknown(item with { Kind = $"field of {item.Kind}" }, text, wasAccepted: Changes?.IsItemKnown == true);
        }
    }

    /// <summary>Refuses the file, unless an earlier start has accepted the same field.</summary>
    private void Unknown(ImportItem item, string text, bool wasAccepted = false)
    {
        if (wasAccepted || Changes?.IsFileInherited == true)
        {
            Notes.Warn(item, $"{text} (it has no effect now, but may stop a start after the file has changed)");
        }
        else
        {
            Notes.Unsupported(item, text);
        }
    }

    private void OnUnchanged(ImportItem item, ManagementFields fields)
    {
        // An older release has ignored the protection.
        if (item.Kind == "vhost" && Changes!.IsUpgrade && VirtualHostJson.AsksForProtection(fields))
        {
            Changes.HostsToProtect.Add(item.Name);
        }

        // The file still has these limits, so a changed virtual host must not remove them.
        if (item.Kind == "parameter" && LimitJson.IsParameter(fields) && _hosts.TryGetValue(item.Host!, out PlannedHost? host))
        {
            host.HasLimitsParameter = true;
        }
    }

    private void ReadHosts()
    {
        if (_only is null)
        {
            ForEach("vhosts", "vhost", HostFields, ReadHost, isInHost: false);
            if (file.Text(DefinitionJson.FormatField) == DefinitionJson.SingleHostFormat)
            {
                throw Invalid("the file is the export of a single vhost", "name the vhost to import it into");
            }
        }
        else if (file.HasContent("metadata"))
        {
            _read.UnionWith(["metadata", "limits", .. Metadata]);
            ReadHost(new("vhost", _only.Name), file);
        }
    }

    private void ReadHost(ImportItem item, ManagementFields fields)
    {
        RequireName(item);
        bool isNew = _hosts.TryAdd(item.Name, new PlannedHost(item.Name, existing: null));
        PlannedHost host = _hosts[item.Name];
        if (host.IsDeleted)
        {
            throw Invalid("it is being deleted", "repeat the import when it is gone");
        }

        HostsOfFile.Add(host);
        host.HasLimitsField = fields.HasContent("limits");
        ManagementFields metadata = fields.Object("metadata");
        VirtualHostChanges changes = VirtualHostJson.Read(item.Name, fields, warning => Notes.Warn(item, warning));
        CheckOtherFields(item, metadata, HostFields);
        host.DefaultQueueType = changes.DefaultQueueType ?? host.DefaultQueueType;
        if (isNew)
        {
            Limits.AddVirtualHost(item);
        }

        Set(new ImportStep(ImportStage.VirtualHosts, item, async session =>
        {
            await session.VirtualHosts.SetAsync(host.Name, changes);
            host.Id = (await session.VirtualHosts.GetAsync(host.Name)).Id;
        }));
    }

    private void CheckGlobalParameter(ImportItem item, ManagementFields fields)
    {
        if (!HarmlessParameters.Contains(item.Name))
        {
            Unknown(item, "RaftMQ has no global parameters; remove it", wasAccepted: Changes?.IsItemKnown == true);
        }
        else if (item.Name != "cluster_tags" || fields.HasContent("value"))
        {
            Notes.Warn(item, "not imported, because RaftMQ has no global parameters");
        }
    }
}

/// <summary>The order of an import. Whatever restricts comes before what it restricts.</summary>
internal enum ImportStage
{
    /// <summary>Steps that change nothing. They read what the plan does not know, and may refuse the file.</summary>
    Checks,
    VirtualHosts,
    Limits,
    Policies,
    Queues,
    Exchanges,
    Bindings,
    Users,
    TopicPermissions,
    Permissions,

    /// <summary>The importing user comes last, so that its login can still repeat an import that has stopped halfway.</summary>
    OwnUser,

    /// <summary>An administrator loses a permission only when it has got back the right to do without.</summary>
    ImpliedPermissions,
}

/// <summary>One change of an import. Executing a step twice has the same effect as executing it once.</summary>
/// <param name="ExecuteAsync">Must use only the session that it gets. In a dry run, that is the session of a preview.</param>
/// <param name="Priority">Within a stage, the highest priority starts first.</param>
/// <param name="IsAlone">Whether no other step may run at the same time.</param>
internal sealed record ImportStep(
    ImportStage Stage, ImportItem Item, Func<BrokerSession, Task> ExecuteAsync, long Priority = 0, bool IsAlone = false);

/// <summary>A virtual host as it will be after the import.</summary>
/// <param name="existing">Null if the import creates the virtual host.</param>
internal sealed class PlannedHost(string name, VirtualHostInfo? existing)
{
    public string Name => name;

    /// <summary>The id before the import; null for a new virtual host.</summary>
    public uint? ExistingId => existing?.Id;

    /// <summary>The id for the steps. A new virtual host gets it in the stage <see cref="ImportStage.VirtualHosts"/>.</summary>
    public uint Id { get; set; } = existing?.Id ?? uint.MaxValue;

    public bool IsDeleted => existing?.IsDeleted == true;

    public QueueType? DefaultQueueType { get; set; } = existing?.DefaultQueueType;

    public ResourceLimits Limits { get; set; } = existing?.Limits ?? ResourceLimits.None;

    /// <summary>Use <see cref="ImportPlan.PoliciesOf"/>.</summary>
    public Dictionary<(Utf8Text Name, bool IsOperator), Policy>? Policies { get; set; }

    /// <summary>Whether the file has limits in the virtual host itself. RabbitMQ exports them there, too.</summary>
    public bool HasLimitsField { get; set; }

    /// <summary>Whether the file has limits in the list <c>parameters</c>.</summary>
    public bool HasLimitsParameter { get; set; }
}
