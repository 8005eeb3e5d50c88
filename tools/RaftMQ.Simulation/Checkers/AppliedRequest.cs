using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Model;

namespace RaftMQ.Simulation.Checkers;

/// <summary>A request of the committed log, and the model's result for the request.</summary>
/// <param name="Index">The log index of the request's entry.</param>
/// <param name="TimeMs">The log time of the request's entry.</param>
internal sealed record AppliedRequest(
    ulong Index, long TimeMs, RequestIdentity Identity, IOperation Operation, RequestResult Reply)
{
    /// <summary>The messages that were returned, if the request is a receive request.</summary>
    public IReadOnlyList<ModelDelivery> Deliveries { get; init; } = [];

    public IReadOnlyList<SettleResult> Settled { get; init; } = [];

    /// <summary>The results of the publishes of a transaction.</summary>
    public IReadOnlyList<RequestResult> Published { get; init; } = [];

    public bool HasKey { get; init; }

    /// <summary>The client attempt that received this reply, or null if no client received the reply.</summary>
    public Operation? Attempt { get; set; }

    /// <summary>Whether a node sent the request itself, to return messages that reached no client.</summary>
    public bool IsOfNode => Operation is Settle { Outcome: SettleOutcome.Unseen };
}
