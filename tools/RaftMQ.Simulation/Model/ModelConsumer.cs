namespace RaftMQ.Simulation.Model;

/// <summary>How a consumer ended.</summary>
internal enum ModelEnd
{
    None,
    Closed,

    /// <summary>
    /// The client went without closing: each message that it held counts a failure.
    /// </summary>
    Lost,
}

/// <summary>A consumer of a queue. The messages say which of them it holds.</summary>
internal sealed class ModelConsumer
{
    public ulong Id { get; init; }

    /// <summary>The session that it belongs to, or 0.</summary>
    public ulong Session { get; init; }

    /// <summary>
    /// Consumers are numbered in the order in which they came. The oldest has the lowest number.
    /// </summary>
    public int Since { get; init; }

    /// <summary>The tag of its user, or 0.</summary>
    public ulong User { get; init; }

    public long Priority { get; init; }

    public bool IsExclusive { get; init; }

    /// <summary>In a quorum queue, the credit with which it subscribed; otherwise 0.</summary>
    public int FirstPrefetch { get; init; }

    /// <summary>Its place in the line of the round robin.</summary>
    public int Turn { get; set; }

    public int Prefetch { get; set; }

    public bool IsMetered { get; set; }

    public bool IsCancelled { get; set; }

    public ModelEnd End { get; set; }

    /// <summary>Whether it is neither cancelled nor ended.</summary>
    public bool IsActive => !IsCancelled && End == ModelEnd.None;
}
