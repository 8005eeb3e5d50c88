using System.Text.RegularExpressions;

namespace RaftMQ.Http.Management;

/// <summary>
/// The regular expression by which a client filters one list. Any user may send a pattern, so the time and the memory for
/// matching are limited. <see cref="RegexOptions.NonBacktracking"/> is not used, because that engine may take seconds and
/// hundreds of megabytes to build its automaton.
/// </summary>
internal sealed partial class NamePattern
{
    private const int MaxCharacters = 512;
    private const int MaxRepetitions = 100;

    /// <summary>
    /// The time limit for filtering one list. No further match starts after this time, and a single match has the same timeout.
    /// </summary>
    private static readonly TimeSpan Time = TimeSpan.FromMilliseconds(250);

    private readonly Regex _regex;
    private long? _began;

    /// <exception cref="ProblemException">The pattern is wrong or not allowed.</exception>
    public NamePattern(string text)
    {
        if (text.Length > MaxCharacters || Forbidden().IsMatch(text) || RepetitionsIn(text) > MaxRepetitions)
        {
            throw Refused(
                "is not allowed",
                $"use at most {MaxCharacters} characters and {MaxRepetitions} counted repetitions, "
                + "no lazy quantifiers except .*? and .+?, and no special groups except (?:...) and (?i)");
        }

        try
        {
            _regex = new Regex(text, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, Time);
        }
        catch (ArgumentException)
        {
            throw Refused("is not a regular expression", "correct it, or leave out use_regex");
        }
    }

    /// <exception cref="ProblemException">The time for this list is over.</exception>
    public bool Matches(string name)
    {
        _began ??= TimeProvider.System.GetTimestamp();
        try
        {
            return TimeProvider.System.GetElapsedTime(_began.Value) < Time ? _regex.IsMatch(name) : throw TooSlow();
        }
        catch (RegexMatchTimeoutException)
        {
            throw TooSlow();
        }
    }

    /// <summary>
    /// Returns the product of all repetition counts in a pattern, such as <c>{3}</c>. Counts multiply when loops are nested.
    /// </summary>
    private static double RepetitionsIn(string text) => Count().Matches(text).Aggregate(
        1.0, (product, count) => product * Math.Max(1, double.Parse(count.Groups[1].ValueSpan, CultureInfo.InvariantCulture)));

    private static ProblemException TooSlow() =>
        Refused($"needs more than {Time.TotalMilliseconds} ms for this list", "use a simpler one");

    private static ProblemException Refused(string why, string advice) =>
        new(Problem.Of(Reason.BadValue, $"the pattern in the parameter \"name\" {why}", advice));

    /// <summary>
    /// Matches the syntax that a pattern must not use, such as most lazy loops. The regex engine checks its timeout only when it
    /// backtracks. A counted or lazy loop over an empty match can fill the memory without any backtracking. Inline options and
    /// comments are forbidden because they could hide such a loop.
    /// </summary>
    [GeneratedRegex(@"(?<!\.)[*+]\?|\}\?|\(\?(?!:|i\))")]
    private static partial Regex Forbidden();

    /// <summary>Finds <c>{n}</c> and <c>{n,}</c>, and the larger number of <c>{n,m}</c>.</summary>
    [GeneratedRegex(@"\{(?:[0-9]+,)?([0-9]+),?\}")]
    private static partial Regex Count();
}
