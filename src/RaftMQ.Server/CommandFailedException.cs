namespace RaftMQ.Server;

/// <summary>Ends a command of <c>raftmq</c> with one line on standard error and a documented exit code.</summary>
/// <param name="message">What happened, why, and what to do; one line, without the leading <c>raftmq:</c>.</param>
public class CommandFailedException(ExitCode exitCode, string message) : Exception(message)
{
    /// <summary>The exit code of the process.</summary>
    public ExitCode ExitCode { get; } = exitCode;

    /// <summary>The error of the API that has caused the failure; null if the command itself has found the fault.</summary>
    public ProblemResponse? Problem { get; init; }
}
