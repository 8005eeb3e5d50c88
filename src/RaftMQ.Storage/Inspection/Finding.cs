namespace RaftMQ.Storage.Inspection;

/// <summary>The meaning of a finding.</summary>
public enum FindingKind
{
    /// <summary>
    /// A write that a crash interrupted. This is normal, and the next start removes it.
    /// </summary>
    TornTail,

    /// <summary>Damage in a file that a start ignores, because it does not need it.</summary>
    IgnoredDamage,

    /// <summary>
    /// Durable data is missing or damaged. A node does not start with it, or needs a repair when
    /// it reads the data.
    /// </summary>
    Damage,
}

/// <summary>A damaged or unexpected place in a data folder.</summary>
/// <param name="Kind">What it means.</param>
/// <param name="File">The file.</param>
/// <param name="Offset">The offset in the file in bytes.</param>
/// <param name="What">What is wrong there, as a part of a sentence.</param>
public sealed record Finding(FindingKind Kind, string File, long Offset, string What);
