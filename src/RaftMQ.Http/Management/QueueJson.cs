using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Management;

/// <summary>Queues, exchanges, bindings and policies as RabbitMQ shows them.</summary>
internal static class QueueJson
{
    /// <summary>The name of the default exchange in paths.</summary>
    public const string DefaultExchange = "amq.default";

    /// <summary>A queue with its counts.</summary>
    /// <param name="queue">The queue.</param>
    /// <param name="host">Its virtual host.</param>
    /// <param name="node">The name of this node.</param>
    public static JsonObject Of(QueueInfo queue, string host, string node)
    {
        long ready = queue.Ready + queue.Isolated;
        return new JsonObject
        {
            ["name"] = queue.Name.ToString(),
            ["vhost"] = host,
            ["node"] = node,
            ["type"] = QueueArguments.TypeOf(queue.Declared),
            ["state"] = "running",
            ["durable"] = queue.Declared.Durable ?? true,
            ["auto_delete"] = queue.Declared.AutoDelete,
            ["exclusive"] = queue.Owner != 0,
            ["arguments"] = ArgumentsOf(queue.Declared),
            ["policy"] = queue.Policy?.ToString(),
            ["operator_policy"] = null,
            ["effective_policy_definition"] = queue.Policy is null ? new JsonObject() : DefinitionOf(Replaced(queue)),
            ["delivery_limit"] = QueueArguments.DeliveryLimitOf(queue.Settings),
            ["consumers"] = queue.Subscribed,
            ["messages"] = ready + queue.Held,
            ["messages_ready"] = ready,
            ["messages_unacknowledged"] = queue.Held,
            ["messages_delayed"] = queue.Delayed,
            ["messages_parked"] = queue.Parked,
            ["message_bytes"] = queue.Bytes,
            ["message_stats"] = new JsonObject
            {
                ["publish"] = queue.Counters.Published,
                ["ack"] = queue.Counters.Accepted,
            },
        };
    }

    /// <summary>An exchange.</summary>
    public static JsonObject Of(ExchangeInfo exchange, string host) => new()
    {
        ["name"] = exchange.Name.ToString(),
        ["vhost"] = host,
        ["type"] = ExchangeArguments.NameOf(exchange.Settings.Type),
        ["durable"] = exchange.Settings.Durable ?? true,
        ["auto_delete"] = exchange.Settings.AutoDelete,
        ["internal"] = exchange.Settings.IsInternal,
        ["arguments"] = exchange.Settings.Alternate.IsEmpty ? new JsonObject()
            : new JsonObject { [ExchangeArguments.Alternate] = exchange.Settings.Alternate.ToString() },
    };

    /// <summary>A binding.</summary>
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

    /// <summary>A policy.</summary>
    public static JsonObject Of(Policy policy, string host) => new()
    {
        ["vhost"] = host,
        ["name"] = policy.Name.ToString(),
        ["pattern"] = PolicyPattern.ToRegex(policy.Pattern.ToString()),
        ["apply-to"] = "queues",
        ["definition"] = DefinitionOf(policy.Settings.ApplyTo(QueueSettings.Default)),
        ["priority"] = policy.Priority,
    };

    /// <summary>Settings as the arguments of a declaration.</summary>
    public static JsonObject ArgumentsOf(QueueSettings settings) =>
        FieldJson.ToNode(FieldTable.Of(QueueArguments.Write(settings)));

    /// <summary>
    /// What names a binding among those between the same two: its routing key, and its number if it
    /// has arguments.
    /// </summary>
    public static string KeyOf(BindingInfo binding)
    {
        string key = Uri.EscapeDataString(binding.RoutingKey.ToString());
        return binding.Arguments.IsEmpty ? (key.Length == 0 ? "~" : key) : $"{key}~{binding.Number}";
    }

    /// <summary>As arguments, but without the prefix.</summary>
    private static JsonObject DefinitionOf(QueueSettings settings) => FieldJson.ToNode(FieldTable.Of(
        QueueArguments.Write(settings).Select(argument => KeyValuePair.Create(argument.Key["x-".Length..], argument.Value))));

    /// <summary>The settings that come from the policy.</summary>
    private static QueueSettings Replaced(QueueInfo queue)
    {
        var changes = new SettingChanges();
        for (QueueSetting setting = QueueSetting.None + 1; setting < QueueSetting.DeadLetters; setting++)
        {
            if (queue.Settings[setting] != queue.Declared[setting])
            {
                changes.Set(setting, queue.Settings[setting]);
            }
        }

        DeadLetterTarget? deadLetters = queue.Settings.DeadLetters;
        return (deadLetters == queue.Declared.DeadLetters ? changes : changes.SetDeadLetters(deadLetters))
            .ApplyTo(QueueSettings.Default);
    }
}
