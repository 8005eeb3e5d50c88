namespace RaftMQ.Http.Management;

/// <summary>Queues, exchanges and bindings as RabbitMQ shows them.</summary>
internal static class QueueJson
{
    /// <summary>The name of the default exchange in paths.</summary>
    public const string DefaultExchange = "amq.default";

    public static JsonObject Of(QueueInfo queue, string host, string node)
    {
        var json = new JsonObject
        {
            ["name"] = queue.Name.ToString(),
            ["vhost"] = host,
            ["node"] = node,
            ["type"] = QueueDeclaration.NameOf(queue.Declaration.Type),
            ["state"] = "running",
            ["durable"] = queue.Declaration.Durable,
            ["auto_delete"] = queue.Declaration.AutoDelete,
            ["exclusive"] = queue.Owner != 0,
            ["arguments"] = FieldJson.ToNode(queue.Declaration.Arguments),
            ["policy"] = queue.Policy?.ToString(),
            ["operator_policy"] = queue.OperatorPolicy?.ToString(),
            ["effective_policy_definition"] = FieldJson.ToNode(queue.Layers.ToPolicyDefinition()),
            ["delivery_limit"] = queue.Settings.MaxFailures - 1,
        };
        if (!queue.Layers.Overrides.IsEmpty)
        {
            json[DefinitionJson.Overrides] = new JsonObject(SettingValues.Of(queue.Layers.Overrides));
        }

        return json;
    }

    public static JsonObject Of(ExchangeInfo exchange, string host) => new()
    {
        ["name"] = exchange.Name.ToString(),
        ["vhost"] = host,
        ["type"] = ExchangeArguments.TypeOf(exchange.Settings),
        ["durable"] = exchange.Settings.Durable ?? true,
        ["auto_delete"] = exchange.Settings.AutoDelete,
        ["internal"] = exchange.Settings.IsInternal,
        ["arguments"] = FieldJson.ToNode(exchange.Settings.Arguments),
        ["policy"] = exchange.Policy?.ToString(),
    };

    public static JsonObject Of(BindingInfo binding, string host) => new()
    {
        ["source"] = binding.Exchange.ToString(),
        ["vhost"] = host,
        ["destination"] = binding.Target.ToString(),
        ["destination_type"] = binding.ToExchange ? "exchange" : "queue",
        ["routing_key"] = binding.RoutingKey.ToString(),
        ["arguments"] = FieldJson.ToNode(binding.Arguments),
        ["properties_key"] = KeyOf(binding),
    };

    /// <summary>
    /// Identifies a binding among those with the same source and target: its routing key, plus its id if it has arguments.
    /// </summary>
    public static string KeyOf(BindingInfo binding)
    {
        // RabbitMQ encodes the routing key like a field of a form. The tilde is encoded, because it separates the two parts.
        string key = Uri.EscapeDataString(binding.RoutingKey.ToString())
            .Replace("~", "%7E", StringComparison.Ordinal).Replace("%20", "+", StringComparison.Ordinal);
        return binding.Arguments.IsEmpty ? (key.Length == 0 ? "~" : key) : $"{key}~{binding.Id}";
    }
}
