namespace RaftMQ.Cli.Messages;

/// <summary>Numbers of lines in words.</summary>
internal static class LineRanges
{
    /// <summary>All lines from the first to the last.</summary>
    public static string Of(long first, long last) => first == last ? $"line {first}" : $"lines {first} to {last}";

    /// <summary>For example <c>line 4, lines 7 to 9</c>.</summary>
    /// <param name="lines">The numbers, ascending.</param>
    public static string Of(IEnumerable<long> lines)
    {
        var ranges = new List<(long First, long Last)>();
        foreach (long line in lines)
        {
            if (ranges.Count > 0 && ranges[^1].Last == line - 1)
            {
                ranges[^1] = (ranges[^1].First, line);
            }
            else
            {
                ranges.Add((line, line));
            }
        }

        return string.Join(", ", ranges.Select(range => Of(range.First, range.Last)));
    }
}
