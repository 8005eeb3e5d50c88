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
                string nearest = Nearest(property.Name, known);
                throw new ConfigurationException(
                    place, $"the key \"{property.Name}\" is not known; the nearest is \"{nearest}\"");
            }

            if (!seen.Add(property.Name))
            {
                throw new ConfigurationException(place, $"the key \"{property.Name}\" occurs twice");
            }
        }
    }

    /// <summary>Returns the candidate with the smallest edit distance to <paramref name="name"/>, ignoring case.</summary>
    public static string Nearest(string name, IEnumerable<string> candidates) =>
        candidates.MinBy(candidate => Distance(name.ToUpperInvariant(), candidate.ToUpperInvariant()))!;

    /// <summary>Whether a name may be a typing error: at most a third of its characters differ.</summary>
    public static bool IsNear(string name, string known) =>
        3 * Distance(name.ToUpperInvariant(), known.ToUpperInvariant()) <= Math.Max(name.Length, known.Length);

    // The Levenshtein distance, with one row of the table at a time.
    private static int Distance(string a, string b)
    {
        int[] row = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int above = row[j];
                int replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
                row[j] = Math.Min(replaced, 1 + Math.Min(above, row[j - 1]));
                diagonal = above;
            }
        }

        return row[b.Length];
    }
}
