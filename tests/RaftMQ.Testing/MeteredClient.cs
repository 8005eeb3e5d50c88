using RaftMQ.Node.Limits;

namespace RaftMQ.Testing;

/// <summary>A client of a <see cref="ByteBudget"/> whose progress a test decides.</summary>
public sealed class MeteredClient : IMeteredClient
{
    public bool WaitsForClient { get; set; }

    public long TransferredBytes { get; set; }

    public void OnEvicted()
    {
    }
}
