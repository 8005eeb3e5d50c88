using RaftMQ.Replica.Requests;

namespace RaftMQ.Simulation.Histories;

/// <summary>How an operation ended for its client.</summary>
public enum Ending : byte
{
    /// <summary>
    /// No result: the client gave up, its node failed, or the run was over. The request may take
    /// effect at any later time, or never.
    /// </summary>
    Open,

    /// <summary>The queues replied, at <see cref="Operation.Index"/>.</summary>
    Replied,

    /// <summary>It was refused and never takes effect.</summary>
    NotDone,

    /// <summary>
    /// The server said that the result is unknown. This means the same as <see cref="Open"/>.
    /// </summary>
    Unknown,
}

/// <summary>
/// One attempt of a client at one request. Message bodies are unique in a run, except in
/// repetitions.
/// </summary>
public sealed class Operation
{
    /// <summary>A unique number, ascending in order of invocation.</summary>
    public required int Number { get; init; }

    /// <summary>The client. It has one operation at a time.</summary>
    public required int Client { get; init; }

    /// <summary>The node that was asked, and which of its processes; the default if that is not known.</summary>
    public (int Node, ulong Number) Process { get; init; }

    /// <summary>What was asked; null for a read of the names of all queues.</summary>
    public QueueRequest? Request { get; init; }

    /// <summary>
    /// When it was sent. Every invocation and every end in a run has a different number.
    /// </summary>
    public required long InvokedAt { get; init; }

    /// <summary>When it ended; <see cref="long.MaxValue"/> if it has not.</summary>
    public long EndedAt { get; set; } = long.MaxValue;

    /// <summary>How it ended.</summary>
    public Ending Ending { get; set; }

    /// <summary>
    /// The log index of the reply: of the entry with the request, or of the state that was read.
    /// </summary>
    public ulong Index { get; set; }

    /// <summary>The result of a request, if there was a reply.</summary>
    public OperationResult Result { get; set; }

    /// <summary>The names that were read, or null.</summary>
    public IReadOnlyList<string>? Queues { get; set; }
}
