using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>The checks of a finished simulation.</summary>
public enum HistoryCheck
{
    /// <summary>The order of the log: <see cref="LogCheck"/>.</summary>
    LogOrder,

    /// <summary>The first-in-first-out order of each topic: <see cref="FifoCheck"/>.</summary>
    Fifo,

    /// <summary>The search for a linearization of each topic: <see cref="WglCheck"/>.</summary>
    Wgl,
}

/// <summary>The result of all checks.</summary>
/// <param name="Findings">The first problem that each check found; empty if all checks passed.</param>
/// <param name="Messages">How many publishes were confirmed.</param>
/// <param name="CheckedByWgl">
/// The number of topics that the linearizability search checked. Topics without a publish are not counted.
/// </param>
/// <param name="SkippedByWgl">
/// The number of topics that were not checked, because of <see cref="Replay.IsBeyondModel"/>.
/// </param>
public sealed record HistoryResult(
    IReadOnlyList<(HistoryCheck Check, Finding Finding)> Findings, long Messages, int CheckedByWgl, int SkippedByWgl)
{
    /// <summary>
    /// The first problem, with the names of all checks that failed; null if all checks passed. The checks overlap, so a problem
    /// that only one check finds may point to a bug in another check.
    /// </summary>
    public Finding? Finding =>
        Findings.Count == 0 ? null
        : new Finding(
            Findings[0].Finding.Invariant,
            $"{Findings[0].Finding.Message} (refused by {string.Join(", ", Findings.Select(found => found.Check))})");
}
