namespace RaftMQ.Simulation.Checkers;

/// <summary>The result of the search.</summary>
public enum WglOutcome
{
    /// <summary>There is an order that explains everything.</summary>
    Linearizable,

    /// <summary>There is no such order.</summary>
    NotLinearizable,

    /// <summary>
    /// Not decided, because the steps are used up or the history is invalid. This is not a success.
    /// </summary>
    Unknown,
}

/// <summary>The result for one topic.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Outcome">The result of the search.</param>
/// <param name="Explanation">Why, if it is not linearizable or not decided; otherwise
/// empty.</param>
/// <param name="Operations">How many operations there were.</param>
/// <param name="Publishes">How many of them were publishes. Without any there is nothing to
/// check.</param>
/// <param name="Steps">How many steps the search took.</param>
public sealed record WglVerdict(string Topic, WglOutcome Outcome, string Explanation, int Operations, int Publishes, long Steps);
