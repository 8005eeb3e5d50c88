using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Fields;

/// <summary>The settings of a queue in JSON, for example <c>{"maxFailures": 5}</c>.</summary>
internal static class QueueFields
{
    /// <summary>A correct body.</summary>
    public const string Example = """{"maxFailures": 5, "retryDelayMs": 1000}""";

    /// <summary>The settings that are one field each: all but the dead-letter target.</summary>
    private static readonly SettingRow[] _rows = [.. SettingTable.Rows.Where(row => row.Setting != QueueSetting.DeadLetters)];

    /// <summary>The names of all settings.</summary>
    public static IReadOnlyList<string> Names { get; } = [.. _rows.Select(row => row.Name), .. DeadLetterFields.Names];

    /// <summary>Reads the settings that a request has.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static SettingChanges Read(JsonFields fields)
    {
        var changes = new SettingChanges();
        foreach (SettingRow row in _rows.Where(row => fields.Has(row.Name)))
        {
            changes.Set(
                row.Setting,
                row.IsFlag ? fields.Flag(row.Name) ? 1 : 0
                : row.Words.IsEmpty ? fields.Number(row.Name, row.Range)
                : row.Words.IndexOf(fields.Word(row.Name, row.Words)!));
        }

        DeadLetterFields.Read(fields, changes);
        return changes;
    }

    /// <summary>Writes a queue with its counts and settings.</summary>
    public static void Write(Utf8JsonWriter writer, QueueInfo queue)
    {
        writer.WriteString("queue", queue.Name.ToString());
        writer.WriteNumber("ready", queue.Ready + queue.Isolated);
        writer.WriteNumber("held", queue.Held);
        writer.WriteNumber("delayed", queue.Delayed);
        writer.WriteNumber("parked", queue.Parked);
        writer.WriteNumber("bytes", queue.Bytes);
        writer.WriteNumber("consumers", queue.Subscribed);
        writer.WriteNumber("published", queue.Counters.Published);
        writer.WriteNumber("accepted", queue.Counters.Accepted);
        writer.WriteNumber("expired", queue.Counters.Expired);
        writer.WriteNumber("dropped", queue.Counters.Dropped);
        writer.WriteNumber("moved", queue.Counters.Moved);
        writer.WriteString("policy", queue.Policy?.ToString());
        writer.WriteStartObject("settings");
        WriteSettings(writer, queue.Settings, _ => true);
        writer.WriteEndObject();
    }

    /// <summary>Writes the settings that a policy names.</summary>
    public static void Write(Utf8JsonWriter writer, Policy policy) => WriteSettings(
        writer, EffectiveSettings.Of(QueueDeclaration.Default, policy, null), policy.Settings.Names);

    /// <summary>Writes the settings that a queue has set itself.</summary>
    public static void Write(Utf8JsonWriter writer, QueueDeclaration queue) => WriteSettings(writer, queue.Settings, queue.Sets);

    private static void WriteSettings(Utf8JsonWriter writer, QueueSettings settings, Func<QueueSetting, bool> isWanted)
    {
        foreach (SettingRow row in _rows.Where(row => isWanted(row.Setting)))
        {
            string value = SettingText.ValueOf(row.Setting, row.Get(settings) ?? -1);
            writer.WritePropertyName(row.Name);
            writer.WriteRawValue(row.Words.IsEmpty ? value : $"\"{value}\"", skipInputValidation: true);
        }

        if (isWanted(QueueSetting.DeadLetters))
        {
            DeadLetterFields.Write(writer, settings.DeadLetters);
        }
    }
}
