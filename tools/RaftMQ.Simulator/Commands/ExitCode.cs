namespace RaftMQ.Simulator.Commands;

internal static class ExitCode
{
    /// <summary>No simulation failed.</summary>
    public const int Success = 0;

    /// <summary>
    /// A simulation failed, two processes gave different results, or with <c>--minimums</c> a situation was reached too rarely.
    /// </summary>
    public const int Failed = 1;

    /// <summary>The command line is not valid, or names a file that cannot be used.</summary>
    public const int InvalidArguments = 2;

    /// <summary>
    /// The program was interrupted, and no simulation had failed so far. The value is 128 + SIGINT, as in shells.
    /// </summary>
    public const int Interrupted = 130;
}
