namespace RaftMQ.Client;

/// <summary>What became of a request.</summary>
internal enum ReplyKind
{
    /// <summary>It was carried out.</summary>
    Done,

    /// <summary>It was refused, and had no effect. Sending it again does not help.</summary>
    Refused,

    /// <summary>
    /// It had no effect, because the cluster was not ready. Sending it again helps.
    /// </summary>
    Unavailable,

    /// <summary>It may have been carried out, or may still be.</summary>
    Unknown,
}
