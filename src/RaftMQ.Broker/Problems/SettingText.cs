namespace RaftMQ.Broker.Problems;

public static class SettingText
{
    /// <summary>The name of a setting, for example <c>maxFailures</c>; <c>none</c> for no setting.</summary>
    public static string NameOf(QueueSetting setting) => setting == QueueSetting.None ? "none" : SettingTable.Of(setting).Name;

    public static string ValueOf(QueueSetting setting, long value) => setting switch
    {
        QueueSetting.None => $"{value}",
        _ when SettingTable.Of(setting) is { Words.IsEmpty: false } choice => choice.Words[(int)value],
        _ when SettingTable.Of(setting).IsFlag => value == 0 ? "false" : "true",
        _ => value < 0 ? "null" : value.ToString(CultureInfo.InvariantCulture),
    };
}
