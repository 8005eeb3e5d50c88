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

    private const string Overflow = "overflow";

    private static readonly (string Name, QueueSetting Setting)[] _numbers = Named(
        QueueSetting.MaxFailures, QueueSetting.RetryDelayMs, QueueSetting.RetryFactor, QueueSetting.MaxRetryDelayMs,
        QueueSetting.TimeToLiveMs, QueueSetting.MaxPriority, QueueSetting.ExpiresUnusedMs,
        QueueSetting.DeduplicationWindowMs, QueueSetting.MaxMessages, QueueSetting.MaxBytes);

    private static readonly (string Name, QueueSetting Setting)[] _flags =
        Named(QueueSetting.SingleActiveConsumer, QueueSetting.AutoDelete);

    /// <summary>The names of all settings.</summary>
    public static IReadOnlyList<string> Names { get; } =
        [.. _numbers.Select(pair => pair.Name), Overflow, .. _flags.Select(pair => pair.Name), .. DeadLetterFields.Names];

    /// <summary>Reads the settings that a request has.</summary>
    /// <exception cref="ProblemException">A value is not allowed.</exception>
    public static SettingChanges Read(JsonFields fields)
    {
        var changes = new SettingChanges();
        foreach ((string name, QueueSetting setting) in _numbers.Where(pair => fields.Has(pair.Name)))
        {
            changes.Set(setting, fields.Number(name, QueueSettings.RangeOf(setting)));
        }

        foreach ((string name, QueueSetting setting) in _flags.Where(pair => fields.Has(pair.Name)))
        {
            changes.Set(setting, fields.Flag(name) ? 1 : 0);
        }

        if (fields.Word(Overflow, SettingText.Overflows) is { } overflow)
        {
            changes.Set(QueueSetting.Overflow, SettingText.Overflows.IndexOf(overflow));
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

    /// <summary>Writes the settings that have another value than the default one.</summary>
    public static void WriteChanged(Utf8JsonWriter writer, QueueSettings settings) =>
        WriteSettings(writer, settings, setting => settings[setting] != QueueSettings.Default[setting]);

    private static void WriteSettings(Utf8JsonWriter writer, QueueSettings settings, Func<QueueSetting, bool> isWanted)
    {
        foreach ((string name, QueueSetting setting) in _numbers.Where(pair => isWanted(pair.Setting)))
        {
            if (settings[setting] is { } value)
            {
                writer.WriteNumber(name, value);
            }
            else
            {
                writer.WriteNull(name);
            }
        }

        if (isWanted(QueueSetting.Overflow))
        {
            writer.WriteString(Overflow, SettingText.Overflows[(int)settings.Overflow]);
        }

        foreach ((string name, QueueSetting setting) in _flags.Where(pair => isWanted(pair.Setting)))
        {
            writer.WriteBoolean(name, settings[setting] == 1);
        }

        if (settings.DeadLetters is not null || isWanted(QueueSetting.DeadLetters))
        {
            DeadLetterFields.Write(writer, settings.DeadLetters);
        }
    }

    private static (string Name, QueueSetting Setting)[] Named(params QueueSetting[] settings) =>
        [.. settings.Select(setting => (SettingText.NameOf(setting), setting))];
}
