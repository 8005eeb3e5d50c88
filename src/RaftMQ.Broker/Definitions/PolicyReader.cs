namespace RaftMQ.Broker.Definitions;

/// <summary>Plans the policies and the parameters of a definitions file. Limits and operator policies are parameters.</summary>
internal sealed class PolicyReader(ImportPlan plan)
{
    /// <summary>The policy keys of RabbitMQ's plugins for federation and sharding.</summary>
    private static readonly string[] PluginKeys =
        ["federation-upstream", "federation-upstream-set", "federation-upstream-pattern", "shards-per-node", "routing-key"];

    private static readonly string[] PolicyFields =
        ["name", "pattern", "apply-to", "definition", "priority", DefinitionJson.OwnDefinition, DefinitionJson.OperatorField];

    private static readonly string[] ParameterFields =
        ["name", "component", "value", LimitJson.OwnValue, DefinitionJson.OwnDefinition];

    private readonly ILookup<uint, Policy> _existing = plan.State.Definitions.Policies.ToLookup(policy => policy.VirtualHost);
    private readonly Dictionary<(uint Host, Utf8Text Name, bool IsOperator), Policy> _byName =
        plan.State.Definitions.Policies.ToDictionary(policy => (policy.VirtualHost, policy.Name, policy.IsOperator));

    /// <summary>For each virtual host, the steps of work that matching a name against all its policies may take.</summary>
    private readonly Dictionary<PlannedHost, long> _work = [];

    public void Read()
    {
        plan.ForEach("parameters", "parameter", ParameterFields, ReadParameter);
        foreach (PlannedHost host in plan.HostsOfFile.Where(host => !host.HasLimitsParameter))
        {
            RemoveLimits(host);
        }

        foreach (string list in (string[])["policies", DefinitionJson.OwnPolicies])
        {
            plan.ForEach(
                list, "policy", PolicyFields,
                (item, fields) => ReadPolicy(item, fields, fields, fields.Flag(DefinitionJson.OperatorField)));
        }
    }

    private void ReadParameter(ImportItem item, ManagementFields fields)
    {
        string component = fields.Required("component");
        if (component == PolicyJson.OperatorComponent)
        {
            ReadPolicy(item, fields, fields.Object("value"), isOperator: true);
        }
        else if (LimitJson.IsParameter(fields))
        {
            PlannedHost host = plan.HostOf(item);
            ResourceLimits changes = plan.Completed(LimitJson.ReadParameter(fields), host.Limits);
            (host.Limits, host.HasLimitsParameter) = (host.Limits.After(changes), true);
            plan.Set(new ImportStep(
                ImportStage.Limits, item with { Kind = "limit", Name = "" },
                session => session.VirtualHosts.ChangeLimitsAsync(host.Id, changes)));
        }
        else
        {
            plan.Notes.Unsupported(item, $"the component {component} is not supported; keep it on a RabbitMQ node, or remove it");
        }
    }

    private void RemoveLimits(PlannedHost host)
    {
        ResourceLimits changes = plan.Completed(ResourceLimits.None, host.Limits);
        if (changes.Resources.Any())
        {
            host.Limits = host.Limits.After(changes);
            plan.Add(new ImportStep(
                ImportStage.Limits, new ImportItem("limit", "", host.Name),
                session => session.VirtualHosts.ChangeLimitsAsync(host.Id, changes)));
        }
    }

    /// <param name="entry">The entry of the list, which may have RaftMQ's own fields.</param>
    /// <param name="fields">The pattern, the priority and the definition.</param>
    private void ReadPolicy(ImportItem item, ManagementFields entry, ManagementFields fields, bool isOperator)
    {
        item = item with { Kind = isOperator ? "operator policy" : "policy" };
        PlannedHost host = plan.HostOf(item);
        ImportPlan.RequireName(item);
        if (SupportedKeys(item, entry, fields) is not { } definition)
        {
            return;
        }

        Policy policy = PolicyJson.Read(host.Id, item.Name, fields, definition, isOperator);
        foreach (string warning in PolicyJson.WarningsOf(policy))
        {
            plan.Notes.Warn(item, warning);
        }

        plan.PoliciesOf(host)[(policy.Name, isOperator)] = policy;

        // The highest priority starts first, so that a policy of lower priority never applies to a queue temporarily.
        var step = new ImportStep(
            ImportStage.Policies, item, session => session.Policies.SetAsync(policy with { VirtualHost = host.Id }),
            policy.Priority);
        if (plan.Set(step))
        {
            CheckLimits(item, host, policy);
        }
    }

    /// <summary>
    /// Returns the definition without the keys of plugins; null if no other key remains. The other keys stay, because they may
    /// protect messages, and because another policy would apply in the place of this policy.
    /// </summary>
    private FieldTable? SupportedKeys(ImportItem item, ManagementFields entry, ManagementFields fields)
    {
        FieldTable definition = entry.HasContent(DefinitionJson.OwnDefinition) ? entry.Table(DefinitionJson.OwnDefinition)
            : fields.Table("definition");
        List<Field> keys = [.. definition];
        string[] unsupported = [.. keys.Select(NameOf).Intersect(PluginKeys)];
        if (unsupported.Length == 0)
        {
            return definition;
        }

        keys.RemoveAll(key => unsupported.Contains(NameOf(key)));
        plan.Notes.Unsupported(
            keys.Count == 0 ? item : item with { Kind = $"key of {item.Kind}" },
            $"{string.Join(", ", unsupported)} is not supported, as there is no federation or sharding; remove it");
        return keys.Count == 0 ? null : FieldTable.Join(keys);

        static string NameOf(Field key) => $"{new Utf8Text(key.Name)}";
    }

    private void CheckLimits(ImportItem item, PlannedHost host, Policy policy)
    {
        Policy? former = _byName.GetValueOrDefault((host.Id, policy.Name, policy.IsOperator));
        if (former is null)
        {
            plan.Limits.Add(item, host, DefinitionSize.Of(policy));
        }

        long before = _work.TryGetValue(host, out long known) ? known : _existing[host.Id].Sum(DefinitionSize.WorkToMatch);
        _work[host] = before + DefinitionSize.WorkToMatch(policy) - (former is null ? 0 : DefinitionSize.WorkToMatch(former));
        if (_work[host] > plan.State.Limits.MaxWorkPerRequest)
        {
            plan.Limits.Refuse(item, "the patterns need too much work; simplify them, or raise limits.maxWorkPerRequest");
        }
    }
}
