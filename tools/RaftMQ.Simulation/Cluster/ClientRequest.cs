using RaftMQ.Queues.Apply;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Cluster;

/// <summary>The content of a client's request, the same for every attempt.</summary>
/// <param name="Request">The request; null for a read of the names of all queues.</param>
internal sealed record ClientRequest(QueueRequest? Request)
{
    /// <summary>Reads the names of all queues.</summary>
    public static ClientRequest Names { get; } = new((QueueRequest?)null);

    /// <summary>For a settle request: the latest log time at which the lease of its messages ends, in milliseconds.</summary>
    public long? LeaseEndsMs { get; init; }

    /// <summary>The consumer that the request subscribes or cancels.</summary>
    public SimulatedConsumer? Consumer { get; init; }

    public bool HasKey => Request is { Key.IsEmpty: false };

    public static ClientRequest Of<T>(in T operation, ReadOnlyMemory<byte> key = default)
        where T : IOperation => new(QueueRequest.Of(operation, key));
}
