using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Fields;

/// <summary>
/// Where a queue sends messages that it gives up: to a queue, or to an exchange with a routing key.
/// The three fields are one setting.
/// </summary>
internal static class DeadLetterFields
{
    private const string Queue = "deadLetterQueue";
    private const string Exchange = "deadLetterExchange";
    private const string RoutingKey = "deadLetterRoutingKey";
    private const int MaxBytes = 255;

    /// <summary>The names of the fields.</summary>
    public static IReadOnlyList<string> Names { get; } = [Queue, Exchange, RoutingKey];

    /// <summary>Reads the fields, if the request has one of them.</summary>
    /// <exception cref="ProblemException">They do not fit together.</exception>
    public static void Read(JsonFields fields, SettingChanges changes)
    {
        if (!Names.Any(fields.Has))
        {
            return;
        }

        string? queue = NameOf(fields, Queue);
        string? exchange = NameOf(fields, Exchange);
        string? routingKey = TextOf(fields, RoutingKey);
        if (queue is not null && (exchange ?? routingKey) is not null)
        {
            throw Refused(Queue, $"{Queue} conflicts with {(exchange is null ? RoutingKey : Exchange)}", "send one of them");
        }

        // A null key alone would remove the whole target, and expired messages would be deleted.
        bool isKeyAlone = !fields.Has(Queue) && !fields.Has(Exchange);
        if (isKeyAlone || (exchange is null && routingKey is not null))
        {
            throw Refused(
                RoutingKey, $"{RoutingKey} needs a {Exchange}, because they are one setting",
                $"send both, or only {Exchange} to remove the key");
        }

        changes.SetDeadLetters(
            queue is not null ? DeadLetterTarget.Queue(queue)
            : exchange is null ? null
            : new DeadLetterTarget(Utf8Text.Of(exchange), routingKey is null ? null : Utf8Text.Of(routingKey)));
    }

    /// <summary>Writes the fields.</summary>
    public static void Write(Utf8JsonWriter writer, DeadLetterTarget? target)
    {
        bool isQueue = target?.Exchange.IsEmpty == true;
        writer.WriteString(Queue, isQueue ? target!.RoutingKey?.ToString() : null);
        writer.WriteString(Exchange, isQueue ? null : target?.Exchange.ToString());
        writer.WriteString(RoutingKey, isQueue ? null : target?.RoutingKey?.ToString());
    }

    /// <summary>Slashes are allowed, because AMQP clients can create names with them.</summary>
    private static string? NameOf(JsonFields fields, string name)
    {
        string? text = TextOf(fields, name);
        return text is null || QueueName.Of(text).IsValid ? text
            : throw Refused(name, $"the {name} has a control character", "use a name without control characters");
    }

    private static string? TextOf(JsonFields fields, string name)
    {
        string? text = fields.Has(name) ? fields.TextOrNull(name) : null;
        int bytes = text is null ? 1 : Encoding.UTF8.GetByteCount(text);
        return bytes is > 0 and <= MaxBytes ? text
            : throw Refused(name, $"the {name} has {bytes} bytes", $"1 to {MaxBytes} are allowed");
    }

    private static ProblemException Refused(string field, string what, string advice) =>
        new(Problem.Of(Reason.BadValue, what, advice) with { Field = field });
}
