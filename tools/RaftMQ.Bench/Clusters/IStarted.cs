namespace RaftMQ.Bench.Clusters;

/// <summary>Processes that the benchmark has started and must stop.</summary>
internal interface IStarted : IDisposable
{
    /// <summary>Whether a process has exited unexpectedly.</summary>
    bool HasExited { get; }

    /// <summary>The last lines of the processes' output.</summary>
    string LastLines { get; }
}
