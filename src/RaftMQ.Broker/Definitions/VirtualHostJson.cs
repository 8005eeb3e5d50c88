using System.Text.Json.Nodes;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>A virtual host in RabbitMQ's JSON format.</summary>
public static class VirtualHostJson
{
    private const string DefaultQueueType = "default_queue_type";
    private const string Protected = "protected_from_deletion";
    private const string Tracing = "tracing";

    /// <summary>
    /// Reads the default queue type from a request or a definitions file; null for none. An exported file has the type in the
    /// metadata of the virtual host.
    /// </summary>
    public static QueueType? ReadQueueType(ManagementFields fields)
    {
        string? type = fields.Text(DefaultQueueType) ?? fields.Object("metadata").Text(DefaultQueueType);
        return type is null or "undefined" ? null : QueueArguments.TypeOf(type, DefaultQueueType);
    }

    /// <summary>
    /// Reads and validates a virtual host of a request or a definitions file. Changes nothing. As in RabbitMQ, a missing
    /// description or missing tags remove the former ones, and only the route for the protection removes a protection.
    /// </summary>
    /// <param name="warn">Gets a text for each value that has no effect.</param>
    /// <exception cref="ProblemException">The virtual host cannot be stored.</exception>
    public static VirtualHostChanges Read(string name, ManagementFields fields, Action<string> warn)
    {
        if (!QueueName.Of(name).IsValid)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the name of the vhost is not allowed",
                $"use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters"));
        }

        ManagementFields metadata = fields.Object("metadata");
        string description = fields.Text("description") ?? metadata.Text("description") ?? "";
        if (Encoding.UTF8.GetByteCount(description) > VirtualHostInfo.MaxDescriptionBytes)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the description is too long", $"use at most {VirtualHostInfo.MaxDescriptionBytes} bytes"));
        }

        if (fields.Flag(Tracing) || metadata.Flag(Tracing))
        {
            warn($"{Tracing} has no effect");
        }

        return new VirtualHostChanges(
            ReadQueueType(fields), description, UserJson.JoinTags(fields.Words("tags") ?? metadata.Words("tags") ?? []),
            IsProtected: AsksForProtection(fields) ? true : null);
    }

    public static bool AsksForProtection(ManagementFields fields) =>
        fields.Flag(Protected) || fields.Object("metadata").Flag(Protected);

    public static JsonObject Describe(VirtualHostInfo host, BrokerSession session)
    {
        JsonObject described = MetadataOf(host, session);
        described.Insert(0, "name", host.Name.ToString());
        JsonObject metadata = MetadataOf(host, session);
        if (host.IsProtected)
        {
            metadata[Protected] = true;
        }

        described[Protected] = host.IsProtected;
        described["metadata"] = metadata;
        described[Tracing] = false;
        return described;
    }

    private static JsonObject MetadataOf(VirtualHostInfo host, BrokerSession session) => new()
    {
        ["description"] = host.Description,
        ["tags"] = new JsonArray([.. host.Tags.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(tag => (JsonNode)tag)]),
        [DefaultQueueType] = QueueDeclaration.NameOf(session.VirtualHosts.DefaultQueueTypeOf(host)),
    };
}
