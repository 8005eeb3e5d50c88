using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace RaftMQ.Simulator.Plans;

/// <summary>A range of seeds, written as <c>1..300</c>.</summary>
/// <param name="Last">The last seed. The range has at most <see cref="MaxSeeds"/> seeds.</param>
internal readonly record struct SeedRange(ulong First, ulong Last)
{
    public const int MaxSeeds = 1_000_000;

    public int Count => (int)(Last - First) + 1;

    /// <summary>Returns a range with this number of seeds. The range never wraps around to 0.</summary>
    public static SeedRange From(ulong first, int count)
    {
        ulong begin = Math.Min(first, ulong.MaxValue - (ulong)(count - 1));
        return new SeedRange(begin, begin + (ulong)(count - 1));
    }

    /// <summary>Parses <c>A..B</c>.</summary>
    /// <param name="wrong">The error message if the text is not a valid range.</param>
    public static bool TryParse(string text, out SeedRange range, [NotNullWhen(false)] out string? wrong)
    {
        range = default;
        string[] ends = text.Split("..");
        bool isRange = ends.Length == 2 & TryParseSeed(ends[0], out ulong first) & TryParseSeed(ends[^1], out ulong last);
        wrong = !isRange ? $"\"{text}\" is not a range of seeds; write it as 1..300"
            : last < first ? $"the range {text} ends before it starts"
            : last - first >= MaxSeeds ? $"the range {text} has more than {MaxSeeds:N0} seeds"
            : null;
        range = wrong is null ? new SeedRange(first, last) : default;
        return wrong is null;
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{First}..{Last}");

    private static bool TryParseSeed(string text, out ulong seed) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out seed);
}
