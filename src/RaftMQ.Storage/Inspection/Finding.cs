namespace RaftMQ.Storage.Inspection;

/// <summary>The severity of a finding.</summary>
public enum FindingKind
{
    /// <summary>A write that a crash interrupted. This is normal, and the next start removes the incomplete write.</summary>
    TornTail,

    /// <summary>Damage in a file that the node does not need and ignores at startup.</summary>
    IgnoredDamage,

    /// <summary>Durable data is missing or damaged. The node does not start, or needs a repair when it reads the data.</summary>
    Damage,

    /// <summary>A snapshot has the right checksums, but its state cannot be restored. The cause is a bug.</summary>
    UndecodableState,
}

/// <summary>A damaged or unexpected place in a data folder.</summary>
/// <param name="What">The description of the problem, as a sentence fragment.</param>
public sealed record Finding(FindingKind Kind, string File, long Offset, string What);
