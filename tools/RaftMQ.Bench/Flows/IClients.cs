namespace RaftMQ.Bench.Flows;

/// <summary>The clients of one phase. Each <see cref="Pattern"/> has a class.</summary>
internal interface IClients : IDisposable
{
    /// <summary>May be read by another thread during <see cref="Run"/>.</summary>
    string Progress { get; }

    TrafficResult Run();

    /// <summary>Closes the connections in order, so that the broker has no work left for the next phase.</summary>
    void Close();
}
