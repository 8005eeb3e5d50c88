using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Definitions;

/// <summary>What the export and the import of definitions must agree on: the fields that RaftMQ adds to the file.</summary>
public static class DefinitionJson
{
    /// <summary>The field that holds the overrides of a queue, in the format of <c>/v1</c>.</summary>
    public const string Overrides = "raftmq_overrides";

    /// <summary>The flag of a queue that has the presets.</summary>
    public const string Presets = "raftmq_presets";

    /// <summary>The field that holds all keys of a policy, if RabbitMQ would refuse some of them.</summary>
    public const string OwnDefinition = "raftmq_definition";

    /// <summary>The list of the policies that have no key of RabbitMQ.</summary>
    public const string OwnPolicies = "raftmq_policies";

    /// <summary>The field that marks an operator policy in <see cref="OwnPolicies"/>.</summary>
    public const string OperatorField = "operator";

    /// <summary>Marks a file whose items are complete: the import removes the limits and overrides that they lack.</summary>
    public const string Exact = "raftmq_exact";

    /// <summary>The flag of a permission that only RabbitMQ needs; see <see cref="PermissionJson.ToExport"/>.</summary>
    public const string Implied = "raftmq_implied";

    /// <summary>All arguments as a table of AMQP in Base64, if they are nested too deeply for JSON.</summary>
    public const string DeepArguments = "raftmq_arguments";

    public const string FormatField = "rabbitmq_definition_format";
    public const string SingleHostFormat = "single_virtual_host";

    public static JsonNode? Importable(JsonNode? value) => value switch
    {
        JsonObject fields => new JsonObject(
            fields.Select(field => KeyValuePair.Create(Importable(field.Key), Importable(field.Value)))
                .DistinctBy(field => field.Key)),
        JsonArray items => new JsonArray([.. items.Select(Importable)]),
        _ when value?.GetValueKind() == JsonValueKind.String => Importable(value.GetValue<string>()),
        _ => value?.DeepClone(),
    };

    /// <summary>
    /// AMQP allows any bytes in a name or a key, and JSON does not. An invalid byte becomes a character of three bytes, so a key
    /// could outgrow its 255 bytes. One client could then make the export of a whole cluster useless.
    /// </summary>
    private static string Importable(string text)
    {
        string shorter = text.Replace('\uFFFD', '?');
        bool hasOutgrown = Encoding.UTF8.GetByteCount(text) > byte.MaxValue;
        return hasOutgrown && Encoding.UTF8.GetByteCount(shorter) <= byte.MaxValue ? shorter : text;
    }
}
