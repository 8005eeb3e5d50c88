using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>A delivered message, in its state at the time of delivery.</summary>
internal readonly record struct ModelDelivery(uint Queue, ModelMessage Message);

/// <summary>The model's results for one entry.</summary>
internal sealed class ModelResults
{
    public bool IsSkipped { get; set; }

    /// <summary>The operations of the requests.</summary>
    public List<IOperation> Operations { get; } = [];

    public List<RequestResult> Requests { get; } = [];

    public List<ModelDelivery> Deliveries { get; } = [];

    public List<SettleResult> Settled { get; } = [];

    /// <summary>The results of the publishes of transactions.</summary>
    public List<RequestResult> Published { get; } = [];

    /// <summary>How many attempts to send a dead letter were made.</summary>
    public int DeadLetters { get; set; }

    /// <summary>How many messages were settled with notes.</summary>
    public int Noted { get; set; }

    /// <summary>How many entries for routine drops were needed.</summary>
    public int RoutineEntries { get; set; }

    public List<ConsumerEnd> EndedConsumers { get; } = [];

    /// <summary>
    /// Events that the engine does not report, for example "drops" and "Publish drops". Random histories must reach every event.
    /// </summary>
    public HashSet<string> Events { get; } = [];
}
