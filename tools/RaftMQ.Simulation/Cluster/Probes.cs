using System.Diagnostics.CodeAnalysis;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Cluster;

/// <summary>A request to which a node must respond.</summary>
/// <param name="Node">The node, or <see cref="Leader"/>.</param>
/// <param name="Draw">Creates the request. Called for every attempt, so that no message is published twice.</param>
internal sealed record Probe(int Node, Func<ClientRequest> Draw)
{
    /// <summary>A placeholder for the node that is the leader when the request is sent.</summary>
    public const int Leader = 0;
}

/// <summary>
/// The probes: requests that test whether the cluster works. Each probe must get a reply from the queue engine. A probe is
/// retried if it is refused or its result is unknown.
/// </summary>
internal sealed class Probes
{
    private readonly Queue<Probe> _waiting = new();

    /// <summary>The number of probes without a reply.</summary>
    public int Left { get; private set; }

    public void Add(Probe probe)
    {
        _waiting.Enqueue(probe);
        Left++;
    }

    public bool TryTake([NotNullWhen(true)] out Probe? probe) => _waiting.TryDequeue(out probe);

    public void OnEnded(Probe probe, Ending ending)
    {
        if (ending == Ending.Replied)
        {
            Left--;
        }
        else
        {
            _waiting.Enqueue(probe);
        }
    }
}
