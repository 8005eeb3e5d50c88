namespace RaftMQ.Server.Configuration;

/// <summary>Finds unknown keys. Without this check, a limit with a typing error would silently have its default value.</summary>
internal static class ConfigurationKeys
{
    /// <summary>Requires that an object has only known keys, and each only once.</summary>
    /// <exception cref="ConfigurationException">A key is unknown or repeated.</exception>
    public static void Check(JsonElement element, string place, IReadOnlyCollection<string> known)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (JsonProperty property in element.EnumerateObject())
        {
            if (!known.Contains(property.Name))
            {
                string advice = Spelling.Closest(property.Name, known) is { } closest
                    ? $"did you mean \"{closest}\"?"
                    : $"the keys are {string.Join(", ", known)}";
                throw new ConfigurationException(place, $"the key \"{property.Name}\" is not known; {advice}");
            }

            if (!seen.Add(property.Name))
            {
                throw new ConfigurationException(place, $"the key \"{property.Name}\" occurs twice");
            }
        }
    }
}
