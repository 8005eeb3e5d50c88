using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using RaftMQ.Queues;

namespace RaftMQ.Broker;

/// <summary>The settings of a queue as users write them.</summary>
public static class SettingText
{
    /// <summary>The values of <see cref="QueueSetting.Overflow"/>, in the order of
    /// <see cref="QueueOverflow"/>.</summary>
    public static ImmutableArray<string> Overflows { get; } = ["reject", "drop-oldest", "dead-letter-oldest"];

    /// <summary>The name of a setting, for example <c>maxFailures</c>.</summary>
    public static string NameOf(QueueSetting setting) => JsonNamingPolicy.CamelCase.ConvertName(setting.ToString());

    /// <summary>The value of a setting.</summary>
    /// <param name="setting">Which.</param>
    /// <param name="value">Its value; −1 if that is null.</param>
    public static string ValueOf(QueueSetting setting, long value) =>
        setting == QueueSetting.Overflow ? Overflows[(int)value]
        : setting is QueueSetting.SingleActiveConsumer or QueueSetting.AutoDelete or QueueSetting.Durable or QueueSetting.Quorum
            ? value == 0 ? "false" : "true"
        : value < 0 ? "null"
        : value.ToString(CultureInfo.InvariantCulture);
}
