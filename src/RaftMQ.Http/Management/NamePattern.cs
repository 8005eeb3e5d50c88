using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Management;

/// <summary>
/// The regular expression by which a client filters one list. Any user may send one, so its time
/// and memory are limited. <see cref="RegexOptions.NonBacktracking"/> cannot do that: it may take
/// seconds and hundreds of megabytes to build its automaton.
/// </summary>
internal sealed partial class NamePattern
{
    private const int MaxCharacters = 512;
    private const int MaxRepetitions = 100;

    /// <summary>No match begins after this time, and no match takes longer.</summary>
    private static readonly TimeSpan _time = TimeSpan.FromMilliseconds(250);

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
                + "lazy loops only as .*? or .+?, and (? only as (?: or (?i)");
        }

        try
        {
            _regex = new Regex(text, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant, _time);
        }
        catch (ArgumentException)
        {
            throw Refused("is not a regular expression", "correct it, or leave out use_regex");
        }
    }

    /// <exception cref="ProblemException">The time for this list is over.</exception>
    public bool Matches(string name)
    {
        _began ??= Stopwatch.GetTimestamp();
        try
        {
            return Stopwatch.GetElapsedTime(_began.Value) < _time ? _regex.IsMatch(name) : throw TooSlow();
        }
        catch (RegexMatchTimeoutException)
        {
            throw TooSlow();
        }
    }

    /// <summary>The product of all counts, because loops may be nested.</summary>
    private static double RepetitionsIn(string text) => Count().Matches(text).Aggregate(
        1.0, (product, count) => product * Math.Max(1, double.Parse(count.Groups[1].ValueSpan, CultureInfo.InvariantCulture)));

    private static ProblemException TooSlow() =>
        Refused($"needs more than {_time.TotalMilliseconds} ms for this list", "use a simpler one");

    private static ProblemException Refused(string why, string advice) =>
        new(Problem.Of(Reason.BadValue, $"the pattern in the parameter name {why}", advice));

    /// <summary>
    /// The engine looks at the clock only when it backtracks. A counted or lazy loop over an empty
    /// match can fill the memory without that. Options and comments could hide such a loop.
    /// </summary>
    [GeneratedRegex(@"(?<!\.)[*+]\?|\}\?|\(\?(?!:|i\))")]
    private static partial Regex Forbidden();

    /// <summary>Finds <c>{n}</c> and <c>{n,}</c>, and the larger number of <c>{n,m}</c>.</summary>
    [GeneratedRegex(@"\{(?:[0-9]+,)?([0-9]+),?\}")]
    private static partial Regex Count();
}
