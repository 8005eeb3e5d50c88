namespace RaftMQ.Http.Management;

/// <summary>
/// Writes a definitions file that RabbitMQ and RaftMQ can both import. Whatever RabbitMQ would refuse is in fields named
/// <c>raftmq_*</c>, which RabbitMQ ignores.
/// </summary>
internal sealed class DefinitionExport(HttpContext context, DefinitionSet definitions, bool isWhole)
{
    private static readonly string[] KeysThatRabbitMqRefuses =
    [
        .. SettingTable.Rows.SelectMany(row => row.Keys).Concat(SettingTable.KeysWithoutEffect.Add(SettingTable.MuteWarnings))
            .Where(key => (key.Use & (KeyUse.Extension | KeyUse.Removed)) != 0).Select(key => key.Name),
    ];

    /// <summary>The fields of <see cref="QueueJson"/> that describe a definition, and not its state.</summary>
    private static readonly string[] DefinitionFields =
    [
        "name", "vhost", "type", "durable", "auto_delete", "internal", "arguments", "source", "destination", "destination_type",
        "routing_key",
        DefinitionJson.Overrides,
    ];

    private readonly Dictionary<uint, string> _hosts =
        definitions.VirtualHosts.ToDictionary(host => host.Id, host => $"{host.Name}");

    /// <param name="accounts">Null for the export of a single virtual host, which has no users.</param>
    public async Task WriteAsync(Accounts? accounts, string version)
    {
        foreach (string[] names in accounts?.Users.Where(UserJson.HasOwnHash).Select(user => user.Name).Chunk(10) ?? [])
        {
            ManagementResponse.Warn(context,
                "these users will have no password in RabbitMQ, which cannot read their password hashes: "
                + string.Join(", ", names));
        }

        await using Utf8JsonWriter writer = ManagementResponse.Begin(context);
        writer.WriteStartObject();
        writer.WriteString("rabbit_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("rabbitmq_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("product_name", "RaftMQ");
        writer.WriteString("product_version", version);
        writer.WriteString(DefinitionJson.FormatField, isWhole ? "cluster" : DefinitionJson.SingleHostFormat);
        writer.WriteBoolean(DefinitionJson.Exact, true);
        if (!isWhole && definitions.VirtualHosts is [var only])
        {
            writer.WriteString("original_vhost_name", $"{only.Name}");
            writer.WritePropertyName("metadata");
            VirtualHostJson.Describe(only, context.Session())["metadata"]!.WriteTo(writer);
        }

        foreach ((string name, IEnumerable<JsonObject> items) in ListsOf(accounts).Concat(ListsOfHosts()))
        {
            writer.WritePropertyName(name);
            await ManagementResponse.WriteListAsync(context, writer, items);
        }

        writer.WriteEndObject();
    }

    private static JsonObject DefinitionOf(JsonObject described, FieldTable arguments)
    {
        var definition = new JsonObject(described.Where(field => DefinitionFields.Contains(field.Key))
            .Select(field => KeyValuePair.Create(field.Key, DefinitionJson.Importable(field.Value))));
        if (FieldJson.IsTooDeep(arguments))
        {
            definition[DefinitionJson.DeepArguments] = Convert.ToBase64String(arguments.Encoded.Span);
        }

        return definition;
    }

    private static bool HasKeyOfRabbitMq(Policy policy) =>
        ((List<Field>)[.. policy.Definition]).Exists(key => !KeysThatRabbitMqRefuses.Contains($"{new Utf8Text(key.Name)}"));

    private static JsonObject KeysOfRabbitMq(Policy policy)
    {
        JsonObject keys = FieldJson.ToNode(policy.Definition);
        Array.ForEach(KeysThatRabbitMqRefuses, name => keys.Remove(name));
        return keys;
    }

    private static JsonObject DescribePolicy(Policy policy, string host)
    {
        JsonObject keys = KeysOfRabbitMq(policy);
        bool isParameter = policy.IsOperator && keys.Count > 0;
        JsonObject described = isParameter ? PolicyJson.ParameterOf(policy, host) : PolicyJson.Describe(policy, host);
        JsonNode owner = isParameter ? described["value"]! : described;
        if (keys.Count > 0 && keys.Count < owner["definition"]!.AsObject().Count)
        {
            described[DefinitionJson.OwnDefinition] = FieldJson.ToNode(policy.Definition);
            owner["definition"] = keys;
        }

        if (policy.IsOperator && !isParameter)
        {
            described[DefinitionJson.OperatorField] = true;
        }

        return described;
    }

    private static JsonObject DescribePermission(Permission permission, string host, Accounts accounts)
    {
        JsonObject described = PermissionJson.Describe(permission, host);
        if (accounts.FindPermission(permission.User, permission.VirtualHost) is null)
        {
            described[DefinitionJson.Implied] = true;
        }

        return described;
    }

    private static JsonObject DescribeQueue(QueueInfo queue, string host)
    {
        JsonObject described = DefinitionOf(QueueJson.Of(queue, host, node: ""), queue.Declaration.Arguments);
        described.Remove("type");
        if (queue.Declaration.HasPresets)
        {
            described[DefinitionJson.Presets] = true;
        }

        return described;
    }

    private IEnumerable<(string, IEnumerable<JsonObject>)> ListsOf(Accounts? accounts) => accounts is null ? [] :
    [
        ("users", accounts.Users.Select(UserJson.Export)),
        ("vhosts", definitions.VirtualHosts.Select(host => VirtualHostJson.Describe(host, context.Session()))),
        ("permissions",
            Describe(PermissionJson.ToExport(accounts, _hosts.Keys), each => each.VirtualHost,
            (each, host) => DescribePermission(each, host, accounts))),
        ("topic_permissions",
            Describe(accounts.TopicPermissions, each => each.VirtualHost, (each, _) => PermissionJson.Describe(each))),
        ("global_parameters", []),
    ];

    private IEnumerable<(string, IEnumerable<JsonObject>)> ListsOfHosts()
    {
        // An exclusive queue ends with its connection, so neither the queue nor its bindings are definitions.
        // The same holds for the queues of MQTT, which only MQTT clients can create.
        ILookup<bool, QueueInfo> isDefinition =
            definitions.Queues.ToLookup(queue => queue is { Owner: 0, Role: QueueRole.Ordinary });
        HashSet<QueueName> omitted = [.. isDefinition[false].Select(queue => queue.Name)];
        ILookup<string, Policy> policies = definitions.Policies.ToLookup(policy =>
            !HasKeyOfRabbitMq(policy) ? DefinitionJson.OwnPolicies : policy.IsOperator ? "parameters" : "policies");
        IEnumerable<VirtualHostInfo> limited = definitions.VirtualHosts.Where(host => host.Limits.Resources.Any());
        return
        [
            ("parameters", Describe(limited, host => host.Id, LimitJson.ParameterOf).Concat(Policies("parameters"))),
            ("policies", Policies("policies")),
            (DefinitionJson.OwnPolicies, Policies(DefinitionJson.OwnPolicies)),
            ("queues", Describe(isDefinition[true], each => each.Name.VirtualHost, DescribeQueue)),
            ("exchanges", Describe(
                definitions.Exchanges.Where(each => !each.Name.Bytes.Span.StartsWith("amq."u8)),
                each => each.VirtualHost, (each, host) => DefinitionOf(QueueJson.Of(each, host), each.Settings.Arguments))),
            ("bindings", Describe(
                definitions.Bindings.Where(each =>
                    each.ToExchange || !omitted.Contains(new(each.Target.Bytes, each.VirtualHost))),
                each => each.VirtualHost, (each, host) => DefinitionOf(QueueJson.Of(each, host), each.Arguments))),
        ];

        IEnumerable<JsonObject> Policies(string list) => Describe(policies[list], policy => policy.VirtualHost, DescribePolicy);
    }

    private IEnumerable<JsonObject> Describe<T>(IEnumerable<T> items, Func<T, uint> hostOf, Func<T, string, JsonObject> describe)
    {
        foreach (T item in items.Where(item => _hosts.ContainsKey(hostOf(item))))
        {
            JsonObject described = describe(item, _hosts[hostOf(item)]);
            if (!isWhole)
            {
                described.Remove("vhost");
            }

            yield return described;
        }
    }
}
