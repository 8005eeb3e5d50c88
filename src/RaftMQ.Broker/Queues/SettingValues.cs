using System.Text.Json.Nodes;
using RaftMQ.Broker.Input;

namespace RaftMQ.Broker.Queues;

/// <summary>
/// The settings of a queue in JSON. Each row of <see cref="SettingTable"/> is one field, except the dead-letter target, which has
/// three fields.
/// </summary>
public static class SettingValues
{
    private const string Type = "type";
    private const string Stream = "stream";
    private const string Queue = "deadLetterQueue";
    private const string Exchange = "deadLetterExchange";
    private const string RoutingKey = "deadLetterRoutingKey";

    private static readonly SettingRow[] Rows = [.. SettingTable.Rows.Where(row => row.Setting != QueueSetting.DeadLetters)];

    public static IEnumerable<string> Names => [.. Rows.Select(row => row.Name), Queue, Exchange, RoutingKey];

    public static FieldRule[] Rules() =>
    [
        new(Type, FieldKind.Text)
        {
            Words = [.. Enum.GetValues<QueueType>().Select(QueueDeclaration.NameOf)],
            Description = "The type of a new queue. The default is that of the virtual host.",
        },
        new(Stream, FieldKind.Flag) { Description = "Short for the type stream." },
        .. Rows.Select(RuleOf),
        DeadLetterRule(Queue, "The queue that gets the dead letters."),
        DeadLetterRule(Exchange, "The exchange that gets the dead letters, instead of a queue."),
        DeadLetterRule(
            RoutingKey,
            $"The new routing key of the dead letters; only with {Exchange}. The three fields are one setting, so a change "
                + "clears those that it omits."),
    ];

    /// <summary>Removes the type from the validated values of a new queue; null if they name none.</summary>
    public static QueueType? TakeType(QueueSettingValues values)
    {
        QueueType? type = values.Remove(Type, out JsonNode? name) ? QueueDeclaration.TypeNamed((string?)name) : null;
        bool? isStream = values.Remove(Stream, out JsonNode? flag) ? (bool?)flag : null;
        return (isStream, type) is (false, null or QueueType.Stream) or (true, QueueType.Classic or QueueType.Quorum)
            ? throw Refused(Stream,
                $"the field {Stream} contradicts the field {Type}, or is false while {Type} is missing",
                $"send only the field {Type}")
            : isStream == true ? QueueType.Stream : type;
    }

    /// <exception cref="ProblemException">No setting has this name.</exception>
    public static QueueSetting SettingNamed(string name) => name is Queue or Exchange or RoutingKey ? QueueSetting.DeadLetters
        : Array.Find(Rows, row => row.Name == name)?.Setting
            ?? throw Refused("settings", $"there is no setting \"{name}\"", $"use {string.Join(", ", Names)}");

    /// <param name="values">The values, already validated against the <see cref="Rules"/>.</param>
    /// <exception cref="ProblemException">The values have a type, or the dead-letter fields are not allowed.</exception>
    public static SettingChanges ToChanges(QueueSettingValues values)
    {
        if (values.Keys.FirstOrDefault(name => name is Type or Stream) is { } field)
        {
            throw Refused(field, "the type is fixed when a queue is created", "create another queue");
        }

        var changes = new SettingChanges();
        foreach (SettingRow row in Rows.Where(row => values.ContainsKey(row.Name)))
        {
            changes.Set(row.Setting, values[row.Name] switch
            {
                null => null,
                JsonNode flag when row.IsFlag => (bool)flag ? 1 : 0,
                JsonNode word when !row.Words.IsEmpty => row.Words.IndexOf((string)word!),
                JsonNode number => (long)number,
            });
        }

        if (values.ContainsKey(Queue) || values.ContainsKey(Exchange) || values.ContainsKey(RoutingKey))
        {
            changes.SetDeadLetters(DeadLettersOf(values));
        }

        return changes;
    }

    public static QueueSettingValues Of(SettingChanges changes) => Of(changes.ApplyTo(QueueSettings.Default), changes.Names);

    public static QueueSettingValues Of(QueueSettings settings, Func<QueueSetting, bool> isWanted)
    {
        var values = new QueueSettingValues();
        foreach (SettingRow row in Rows.Where(row => isWanted(row.Setting)))
        {
            values[row.Name] = ValueOf(row, settings) switch
            {
                bool flag => flag,
                string word => word,
                object number => (long)number,
                null => (JsonNode?)null,
            };
        }

        if (isWanted(QueueSetting.DeadLetters))
        {
            DeadLetterTarget? target = settings.DeadLetters;
            bool isQueue = target?.Exchange.IsEmpty == true;
            values[Queue] = isQueue ? target!.RoutingKey?.ToString() : null;
            values[Exchange] = isQueue ? null : target?.Exchange.ToString();
            values[RoutingKey] = isQueue ? null : target?.RoutingKey?.ToString();
        }

        return values;
    }

    private static object? ValueOf(SettingRow row, QueueSettings settings) => row.Get(settings) switch
    {
        null => null,
        long flag when row.IsFlag => flag != 0,
        long word when !row.Words.IsEmpty => row.Words[(int)word],
        long number => number,
    };

    private static FieldRule RuleOf(SettingRow row)
    {
        FieldRule rule = row.IsFlag ? new FieldRule(row.Name, FieldKind.Flag)
            : row.Words.IsEmpty ? FieldRule.Number(row.Name, row.Range)
            : new FieldRule(row.Name, FieldKind.Text) { Words = row.Words };
        return rule with { Description = row.Help, Default = ValueOf(row, QueueSettings.Default) };
    }

    private static FieldRule DeadLetterRule(string name, string description) =>
        new(name, FieldKind.Text) { AcceptsNull = true, Description = $"{description} At most 255 bytes." };

    private static DeadLetterTarget? DeadLettersOf(QueueSettingValues values)
    {
        string? queue = NameOf(values, Queue);
        string? exchange = NameOf(values, Exchange);
        string? routingKey = TextOf(values, RoutingKey);
        if (queue is not null && (exchange ?? routingKey) is not null)
        {
            throw Refused(Queue, $"{Queue} conflicts with {(exchange is null ? RoutingKey : Exchange)}", "send one of them");
        }

        // Refuse a routing key without an exchange, even a null key. The three fields are one setting, so a null key alone would
        // remove the whole dead-letter target, and expired messages would be deleted.
        bool isKeyAlone = !values.ContainsKey(Queue) && !values.ContainsKey(Exchange);
        if (isKeyAlone || (exchange is null && routingKey is not null))
        {
            throw Refused(
                RoutingKey, $"{RoutingKey} needs a {Exchange}, because they are one setting",
                $"send both, or only {Exchange} to remove the key");
        }

        return queue is not null ? DeadLetterTarget.Queue(queue)
            : exchange is null ? null
            : new DeadLetterTarget(Utf8Text.Of(exchange), routingKey is null ? null : Utf8Text.Of(routingKey));
    }

    /// <summary>
    /// Reads the name of a queue or an exchange from a field. Slashes are allowed, because AMQP clients can create such names.
    /// </summary>
    private static string? NameOf(QueueSettingValues values, string field)
    {
        string? text = TextOf(values, field);
        return text is null || QueueName.Of(text).IsValid ? text
            : throw Refused(field, $"the {field} has a control character", "use a name without control characters");
    }

    private static string? TextOf(QueueSettingValues values, string field)
    {
        if (values.GetValueOrDefault(field) is not { } node)
        {
            return null;
        }

        var text = new Utf8String(BoundedJson.Utf8Of(node.GetValue<JsonElement>()));
        int bytes = text.Bytes.Length;
        return bytes is > 0 and <= FieldBounds.MaxTextBytes ? text.ToString()
            : throw Refused(field, $"the {field} has {bytes} bytes", $"1 to {FieldBounds.MaxTextBytes} are allowed");
    }

    private static ProblemException Refused(string field, string what, string advice) =>
        FieldRule.Refused(field, Reason.BadValue, what, advice);
}
