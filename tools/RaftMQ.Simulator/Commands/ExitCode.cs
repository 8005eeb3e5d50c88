namespace RaftMQ.Simulator.Commands;

/// <summary>The exit codes of the program.</summary>
internal static class ExitCode
{
    /// <summary>No run failed.</summary>
    public const int Success = 0;

    /// <summary>
    /// A run failed, two processes gave different results, or with <c>--minimums</c> a situation
    /// was reached too rarely.
    /// </summary>
    public const int Failed = 1;

    /// <summary>The command line is wrong, or a file in it cannot be used.</summary>
    public const int InvalidArguments = 2;

    /// <summary>
    /// Interrupted before all runs were made, and none had failed: 128 + SIGINT, as in shells.
    /// </summary>
    public const int Interrupted = 130;
}
