namespace RaftMQ.Broker.Problems;

/// <summary>Ends the handling of a request. The client gets the problem as its response.</summary>
public sealed class ProblemException(Problem problem) : Exception(problem.Text)
{
    public Problem Problem => problem;
}
