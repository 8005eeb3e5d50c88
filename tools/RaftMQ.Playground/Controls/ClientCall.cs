using RaftMQ.Playground.Views;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Controls;

/// <summary>One request of a client to one process.</summary>
internal sealed class ClientCall
{
    /// <summary>The timeout of a client request, in microseconds.</summary>
    public const long PatienceUs = 1_000_000;

    /// <summary>The name of the client in the picture.</summary>
    public required string Client { get; init; }

    public required SimulatedProcess Process { get; init; }

    public required QueueRequest Request { get; init; }

    public required string Label { get; init; }

    public required Func<OperationResult, string> LabelOfReply { get; init; }

    /// <summary>Called with the result, or with null if no reply arrives.</summary>
    public required Action<OperationResult?> OnEnded { get; init; }

    /// <summary>The time at which the request times out, in simulated microseconds.</summary>
    public required long GivesUpAt { get; init; }

    /// <summary>The reply as a message in the picture; null until the node has sent the reply.</summary>
    public Flight? Reply { get; set; }

    public bool IsConnected => Process.Node.Process == Process;
}
