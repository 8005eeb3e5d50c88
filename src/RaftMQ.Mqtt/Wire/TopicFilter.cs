namespace RaftMQ.Mqtt.Wire;

/// <summary>The syntax of topic filters (§4.7), and the filters of shared subscriptions (§4.8.2).</summary>
internal static class TopicFilter
{
    private const string SharePrefix = "$share/";

    /// <returns>What is wrong with the filter, or null if the filter is valid.</returns>
    public static string? Problem(string filter)
    {
        if (!IsShared(filter))
        {
            return filter.Length == 0 ? "the topic filter is empty; use at least one character" : WildcardProblem(filter);
        }

        return TrySplitShared(filter, out _, out string innerFilter) ? WildcardProblem(innerFilter)
            : "a shared subscription must have the form $share/NAME/FILTER, without + or # in the name";
    }

    public static bool IsShared(string filter) => filter.StartsWith(SharePrefix, StringComparison.Ordinal);

    public static bool HasWildcard(ReadOnlySpan<byte> topic) => topic.ContainsAny((byte)'+', (byte)'#');

    /// <returns>False unless the filter has the form <c>$share/NAME/FILTER</c> [MQTT-4.8.2-1] [MQTT-4.8.2-2].</returns>
    public static bool TrySplitShared(string filter, out string name, out string innerFilter)
    {
        ReadOnlySpan<char> rest = IsShared(filter) ? filter.AsSpan(SharePrefix.Length) : [];
        int end = rest.IndexOf('/');
        bool isValid = end > 0 && end < rest.Length - 1 && !rest[..end].ContainsAny('+', '#');
        name = isValid ? rest[..end].ToString() : "";
        innerFilter = isValid ? rest[(end + 1)..].ToString() : "";
        return isValid;
    }

    private static string? WildcardProblem(ReadOnlySpan<char> filter)
    {
        foreach (Range range in filter.Split('/'))
        {
            ReadOnlySpan<char> level = filter[range];
            if (level.Contains('#') && (level.Length > 1 || range.End.Value != filter.Length))
            {
                return "the wildcard # must be the whole last level of the topic filter, as in a/#";
            }

            if (level.Contains('+') && level.Length > 1)
            {
                return "the wildcard + must be a whole level of the topic filter, as in a/+/b";
            }
        }

        return null;
    }
}
