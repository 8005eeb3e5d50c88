namespace RaftMQ.Node.Telemetry;

/// <summary>
/// A stage of a publish. <see cref="Sync"/>, <see cref="Replicate"/> and <see cref="Commit"/> begin together. The others follow
/// one after the other.
/// </summary>
internal enum Stage
{
    /// <summary>From the arrival until the replica's thread takes the request.</summary>
    Queue,

    /// <summary>Until its batch is in the log of this node.</summary>
    Append,

    /// <summary>From the append until the entry is on the disk of this node.</summary>
    Sync,

    /// <summary>From the append until enough followers have the entry for a majority.</summary>
    Replicate,

    /// <summary>From the append until this node knows that the entry is committed.</summary>
    Commit,

    /// <summary>Until the queues have applied the entry.</summary>
    Apply,

    /// <summary>Until a thread takes the result to reply to the client.</summary>
    Confirm,
}
