namespace RaftMQ.Consensus;

/// <summary>
/// The range of cluster versions that a program supports (src/RaftMQ.Replica/README.md#cluster-version). The cluster version is
/// part of the configuration. The version rises only when every member supports the new version, and new formats are used only
/// after the version has risen. A program refuses to work in a cluster whose version it does not support.
/// </summary>
/// <param name="Oldest">The oldest supported version, 1 or more.</param>
/// <param name="Newest">The newest supported version, at most 65,535; 0 if the versions are unknown.</param>
public readonly record struct ClusterVersions(int Oldest, int Newest)
{
    public static ClusterVersions OfThisProgram { get; } = new(Oldest: 1, Newest: 5);

    /// <summary>
    /// The oldest version in which the program works with peers and serves clients: that of the last release. The program only
    /// replays the entries of an older version, and then raises the version. That stays so if an operator holds the version back.
    /// </summary>
    public int OldestServed => IsHeldBack ? Newest : Math.Max(Oldest, Newest - 1);

    /// <summary>Whether the setting <c>maxClusterVersion</c> has lowered <see cref="Newest"/>. Peers do not learn that.</summary>
    public bool IsHeldBack { get; init; }

    public bool Include(int version) => version >= Oldest && version <= Newest && version != 0;

    public ClusterVersions And(ClusterVersions other) => new(Math.Max(Oldest, other.Oldest), Math.Min(Newest, other.Newest));

    /// <summary>
    /// Returns null if the cluster version is supported, otherwise an error message that tells the user what to do.
    /// </summary>
    public string? Validate(int version) => Include(version)
        ? null
        : $"the cluster is at version {version}, and this program understands {this}: "
            + (IsHeldBack ? "remove the setting maxClusterVersion"
                : $"run {(version > Newest ? "a newer" : "an older")} raftmq on this node");

    /// <summary>These versions without those above a given one, so that the cluster does not raise its version.</summary>
    public ClusterVersions UpTo(int newest) => newest < Newest ? this with { Newest = newest, IsHeldBack = true } : this;

    /// <summary>
    /// Reads the cluster version from a configuration entry; null for any other entry. The rest of the entry is not read, because
    /// this program may not know its format.
    /// </summary>
    public static int? StatedIn(in LogEntry entry) => entry.Kind switch
    {
        EntryKind.Bootstrap => BootstrapEntry.ClusterVersionIn(entry.Payload.Span),
        EntryKind.Membership => Membership.ClusterVersionIn(entry.Payload.Span),
        _ => null,
    };

    public override string ToString() => Oldest == Newest ? $"version {Newest}" : $"versions {Oldest} to {Newest}";
}
