namespace RaftMQ.Bench.Clusters;

/// <summary>What the benchmark started and ends.</summary>
internal interface IStarted : IDisposable
{
    /// <summary>Whether one of its processes has ended unexpectedly.</summary>
    bool HasExited { get; }

    /// <summary>Its last lines of output.</summary>
    string LastLines { get; }
}
