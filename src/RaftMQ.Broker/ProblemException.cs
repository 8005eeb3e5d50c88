namespace RaftMQ.Broker;

/// <summary>Ends the handling of a request. The client gets the problem as its answer.</summary>
/// <param name="problem">Why it was not executed.</param>
public sealed class ProblemException(Problem problem) : Exception(problem.Text)
{
    /// <summary>Why it was not executed.</summary>
    public Problem Problem => problem;
}
