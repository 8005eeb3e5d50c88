using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Histories;

/// <summary>How an operation ended for its client.</summary>
public enum Ending : byte
{
    /// <summary>
    /// No result: the client gave up, its node failed, or the simulation ended. The request may take effect at any later time, or
    /// never.
    /// </summary>
    Open,

    /// <summary>
    /// The client received a reply from the queue engine. <see cref="Operation.Index"/> is the log index of the reply.
    /// </summary>
    Replied,

    /// <summary>The request was refused and never takes effect.</summary>
    NotDone,

    /// <summary>The server responded that the result is unknown. Checks treat this ending like <see cref="Open"/>.</summary>
    Unknown,
}

/// <summary>One attempt of a client at one request. Message bodies are unique in a simulation, except in retries.</summary>
public sealed class Operation
{
    /// <summary>A unique id, ascending in order of invocation.</summary>
    public required int Number { get; init; }

    /// <summary>The client id. A client has one operation at a time.</summary>
    public required int Client { get; init; }

    /// <summary>The node and the process that received the request; the default if unknown.</summary>
    public (int Node, ulong Number) Process { get; init; }

    /// <summary>The request; null for a read of the names of all queues.</summary>
    public QueueRequest? Request { get; init; }

    /// <summary>The logical time of sending. Every invocation and every end in a simulation has a different time.</summary>
    public required long InvokedAt { get; init; }

    /// <summary>The logical time of the end; <see cref="long.MaxValue"/> if the operation has not ended.</summary>
    public long EndedAt { get; set; } = long.MaxValue;

    public Ending Ending { get; set; }

    /// <summary>The log index of the reply: the index of the entry with the request, or of the state that was read.</summary>
    public ulong Index { get; set; }

    /// <summary>The result of a request, if there was a reply.</summary>
    public OperationResult Result { get; set; }

    /// <summary>The queue names that were read, or null.</summary>
    public IReadOnlyList<string>? Queues { get; set; }
}
