namespace RaftMQ.Consensus;

/// <summary>
/// The cluster versions that a program supports (docs/decisions/0014). A cluster's version is part
/// of its configuration. It rises only when every member supports the new version. New formats are
/// used only after that. A program refuses to work with a version that it does not support.
/// </summary>
/// <param name="Oldest">The oldest supported version, 1 or more. This program creates clusters with
/// it.</param>
/// <param name="Newest">The newest supported version, at most 65,535. It is 0 if the versions are
/// not known.</param>
public readonly record struct ClusterVersions(int Oldest, int Newest)
{
    /// <summary>The versions that this program supports.</summary>
    public static ClusterVersions OfThisProgram { get; } = new(Oldest: 1, Newest: 1);

    /// <summary>Whether a version is supported.</summary>
    public bool Include(int version) => version >= Oldest && version <= Newest && version != 0;

    /// <summary>The versions that both programs support.</summary>
    public ClusterVersions And(ClusterVersions other) => new(Math.Max(Oldest, other.Oldest), Math.Min(Newest, other.Newest));

    /// <summary>
    /// Returns null if a cluster's version is supported. Otherwise returns a line for the user that
    /// says what is wrong and what to do.
    /// </summary>
    public string? Validate(int version) => Include(version)
        ? null
        : $"the cluster is at version {version}, and this program understands {this}: "
            + $"run {(version > Newest ? "a newer" : "an older")} raftmq on this node";

    /// <summary>
    /// The cluster's version in an entry that contains a configuration, otherwise null. The rest of
    /// the entry may have a format that this program does not know.
    /// </summary>
    public static int? StatedIn(in LogEntry entry) => entry.Kind switch
    {
        EntryKind.Bootstrap => BootstrapEntry.ClusterVersionIn(entry.Payload.Span),
        EntryKind.Membership => Membership.ClusterVersionIn(entry.Payload.Span),
        _ => null,
    };

    /// <inheritdoc/>
    public override string ToString() => Oldest == Newest ? $"version {Newest}" : $"versions {Oldest} to {Newest}";
}
