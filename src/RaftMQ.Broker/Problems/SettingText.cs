namespace RaftMQ.Broker;

/// <summary>The settings of a queue as users write them.</summary>
public static class SettingText
{
    /// <summary>The name of a setting, for example <c>maxFailures</c>; <c>none</c> for no setting.</summary>
    public static string NameOf(QueueSetting setting) => setting == QueueSetting.None ? "none" : SettingTable.Of(setting).Name;

    /// <summary>The value of a setting as text.</summary>
    /// <param name="value">−1 stands for null.</param>
    public static string ValueOf(QueueSetting setting, long value) => setting == QueueSetting.None ? $"{value}"
        : SettingTable.Of(setting) is { Words.IsEmpty: false } choice ? choice.Words[(int)value]
        : SettingTable.Of(setting).IsFlag ? value == 0 ? "false" : "true"
        : value < 0 ? "null"
        : value.ToString(CultureInfo.InvariantCulture);
}
