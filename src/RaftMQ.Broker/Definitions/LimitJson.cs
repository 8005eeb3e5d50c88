using System.Text.Json.Nodes;

namespace RaftMQ.Broker.Definitions;

/// <summary>The limits of virtual hosts and users in RabbitMQ's JSON format.</summary>
public static class LimitJson
{
    /// <summary>The value of the field <c>component</c> that marks a parameter as the limits of a virtual host.</summary>
    public const string Component = "vhost-limits";

    /// <summary>
    /// The field of an exported parameter for the limits that only RaftMQ has. RabbitMQ ignores this field, but would refuse an
    /// unknown limit in the field <c>value</c>.
    /// </summary>
    public const string OwnValue = "raftmq_value";

    private static readonly Resource[] OfRabbitMq = [Resource.Queues, Resource.Connections];

    /// <summary>Returns limits as a JSON object, for example <c>{"max-queues": 10}</c>.</summary>
    public static JsonObject Describe(ResourceLimits limits, IEnumerable<Resource>? only = null) => new(
        limits.Resources.Intersect(only ?? limits.Resources)
            .Select(resource => KeyValuePair.Create(NameOf(ResourceRow.Of(resource)), (JsonNode?)limits[resource])));

    /// <summary>Returns the limits of a virtual host as an entry of the list <c>parameters</c> in a definitions file.</summary>
    public static JsonObject ParameterOf(VirtualHostInfo host, string hostName)
    {
        var parameter = new JsonObject
        {
            ["value"] = Describe(host.Limits, OfRabbitMq),
            ["vhost"] = hostName,
            ["component"] = Component,
            ["name"] = "limits",
        };
        if (Describe(host.Limits, host.Limits.Resources.Except(OfRabbitMq)) is { Count: > 0 } own)
        {
            parameter[OwnValue] = own;
        }

        return parameter;
    }

    /// <summary>Whether a parameter of a definition file has the limits of a virtual host.</summary>
    public static bool IsParameter(ManagementFields parameter) => parameter.Text("component") == Component;

    /// <summary>
    /// Reads the limits of a virtual host from a parameter of a definitions file. As in RabbitMQ, the queue limit and the
    /// connection limit are removed if the parameter does not name them.
    /// </summary>
    public static ResourceLimits ReadParameter(ManagementFields parameter)
    {
        ResourceLimits changes = OfRabbitMq.Aggregate(ResourceLimits.None, (all, resource) => all.With(resource, null));
        foreach (ManagementFields values in (ManagementFields[])[parameter.Object("value"), parameter.Object(OwnValue)])
        {
            foreach (string name in values.Names())
            {
                changes = changes.With(RowOf(ResourceRow.OfVirtualHost, name).Resource, ValueOf(values, name));
            }
        }

        return changes;
    }

    /// <summary>Reads the field <c>limits</c> of a user. As in RabbitMQ, limits that it does not name stay.</summary>
    public static ResourceLimits ReadOfUser(ManagementFields limits) => limits.Names().Aggregate(
        ResourceLimits.None, (all, name) => all.With(RowOf(ResourceRow.OfUser, name).Resource, ValueOf(limits, name)));

    public static string NameOf(ResourceRow row) => JsonNamingPolicy.KebabCaseLower.ConvertName(row.LimitName);

    public static ResourceRow RowOf(IReadOnlyList<ResourceRow> rows, string name) =>
        rows.FirstOrDefault(row => NameOf(row) == name) ?? throw new ProblemException(Problem.Of(
            Reason.BadValue, $"there is no limit \"{name}\"", $"the limits are {string.Join(", ", rows.Select(NameOf))}"));

    /// <summary>Reads the value of a limit. Returns null for a negative value, which means no limit.</summary>
    public static long? ValueOf(ManagementFields fields, string name) => fields.Number(name) switch
    {
        < 0 => null,
        <= EngineLimits.Highest and var value => value,
        _ => throw new ProblemException(Problem.Of(
            Reason.BadValue, $"the field \"{name}\" is missing or too large",
            $"send a whole number up to {EngineLimits.Highest}, or -1 for no limit")),
    };
}
