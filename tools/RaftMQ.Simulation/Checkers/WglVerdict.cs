namespace RaftMQ.Simulation.Checkers;

/// <summary>The result of the search.</summary>
public enum WglOutcome
{
    /// <summary>An order of the operations explains the history.</summary>
    Linearizable,

    /// <summary>No order of the operations explains the history.</summary>
    NotLinearizable,

    /// <summary>
    /// Undecided, because the step limit was reached or the history is invalid. Unknown does not count as a success.
    /// </summary>
    Unknown,
}

/// <summary>The result for one topic.</summary>
/// <param name="Explanation">The reason if the history is not linearizable or the search is undecided; otherwise empty.</param>
/// <param name="Operations">The number of operations.</param>
/// <param name="Publishes">The number of publishes. A topic without publishes has nothing to check.</param>
/// <param name="Steps">How many steps the search took.</param>
public sealed record WglVerdict(string Topic, WglOutcome Outcome, string Explanation, int Operations, int Publishes, long Steps);
