namespace RaftMQ.Node.Telemetry;

/// <summary>
/// A stage of a publish. <see cref="Sync"/>, <see cref="Replicate"/> and <see cref="Commit"/> begin together. The others follow
/// one after the other.
/// </summary>
internal enum Stage
{
    /// <summary>From the arrival until the replica's thread takes the request.</summary>
    Queue,

    /// <summary>From the end of the previous stage until the request's batch is appended to the log of this node.</summary>
    Append,

    /// <summary>From the append until the entry is on the disk of this node.</summary>
    Sync,

    /// <summary>From the append until enough followers have the entry for a majority.</summary>
    Replicate,

    /// <summary>From the append until this node knows that the entry is committed.</summary>
    Commit,

    /// <summary>From the commit until the queues have applied the entry.</summary>
    Apply,

    /// <summary>From applying the entry until a thread picks up the result to reply to the client.</summary>
    Confirm,
}
