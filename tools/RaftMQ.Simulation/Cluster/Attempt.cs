using RaftMQ.Consensus;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Cluster;

/// <summary>One attempt of a client at one operation, at one node.</summary>
internal sealed class Attempt(Operation operation, SimulatedClient client, int node)
{
    public Operation Operation { get; } = operation;

    public SimulatedClient Client { get; } = client;

    public int Node { get; } = node;

    /// <summary>
    /// A copy of <see cref="ClientRequest.LeaseEndsMs"/>. Set only if the lease was still valid when the request was sent.
    /// </summary>
    public long? LeaseEndsMs { get; init; }

    /// <summary>The last committed index when the request was sent.</summary>
    public ulong CommittedBefore { get; init; }

    /// <summary>The leader that the node knew when the request was sent, and the term of this leader.</summary>
    public (ServerId Server, Term Term)? LeaderBefore { get; init; }

    /// <summary>Whether the client still waits for the response.</summary>
    public bool IsAwaited { get; set; } = true;

    /// <summary>Whether the node has completed the request.</summary>
    public bool HasEnded { get; set; }
}
