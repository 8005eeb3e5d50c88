namespace RaftMQ.Storage.Bodies;

/// <summary>
/// Names a body file by the log range that it replaces, for example <c>00000000000000000001-00000000000000000042.bodies</c>. So
/// the file of an entry can be found without reading any file.
/// </summary>
internal static class BodyFileName
{
    /// <summary>The name of a body file while it is being written. A file with this name is deleted at startup.</summary>
    public const string Temporary = "bodies.tmp";

    private const string Ending = ".bodies";
    private const int Digits = 20;

    public static string Of(LogIndex first, LogIndex last) =>
        string.Create(CultureInfo.InvariantCulture, $"{first.Value:D20}-{last.Value:D20}{Ending}");

    public static bool IsBodyFile(string name) => TryRead(name, out _, out _);

    /// <summary>
    /// Returns the body files of a folder, ordered by range. Two ranges are either disjoint or nested. If they are nested, the
    /// file with the larger range is valid and has replaced the other file.
    /// </summary>
    public static IReadOnlyList<NamedBodies> FindIn(IReadOnlyList<string> names)
    {
        var found = new List<NamedBodies>();
        foreach (string name in names)
        {
            if (TryRead(name, out LogIndex first, out LogIndex last))
            {
                found.Add(new NamedBodies(name, first, last, null));
            }
        }

        // Sort by first index, longest range first. If a range lies inside an earlier range, its file was already copied into the
        // file of the earlier range.
        found.Sort((a, b) => a.First != b.First ? a.First.CompareTo(b.First) : b.Last.CompareTo(a.Last));
        NamedBodies? outermost = null;
        for (int i = 0; i < found.Count; i++)
        {
            if (outermost is { } outer && found[i].Last <= outer.Last)
            {
                found[i] = found[i] with { Within = outer.Name };
            }
            else
            {
                outermost = found[i];
            }
        }

        return found;
    }

    public static bool TryRead(string name, out LogIndex first, out LogIndex last)
    {
        first = last = default;
        bool matches = name.Length == (2 * Digits) + 1 + Ending.Length
            && name[Digits] == '-'
            && name.EndsWith(Ending, StringComparison.Ordinal);
        if (!matches || !TryRead(name.AsSpan(0, Digits), out first) || !TryRead(name.AsSpan(Digits + 1, Digits), out last))
        {
            return false;
        }

        return first > LogIndex.Zero && first <= last;
    }

    private static bool TryRead(ReadOnlySpan<char> digits, out LogIndex index)
    {
        bool isNumber = ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value);
        index = new LogIndex(value);
        return isNumber;
    }
}

/// <summary>A body file, as far as it is known from the file names in its folder.</summary>
/// <param name="Within">
/// The name of the file that replaced this file, or null if this file is valid. A replaced file is deleted at startup.
/// </param>
internal readonly record struct NamedBodies(string Name, LogIndex First, LogIndex Last, string? Within);
