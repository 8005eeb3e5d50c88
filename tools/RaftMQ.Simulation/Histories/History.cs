using RaftMQ.Queues;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Simulation.Histories;

/// <summary>What clients saw and what the cluster committed: the only input of the checks after a simulation.</summary>
/// <param name="Operations">All attempts, in order of invocation.</param>
/// <param name="Entries">
/// The committed entries that the queue engine applies, in order of index. The first element holds the settings from the
/// bootstrap entry.
/// </param>
public sealed record History(IReadOnlyList<Operation> Operations, IReadOnlyList<CommittedEntry> Entries)
{
    /// <summary>The committed configuration entries, in order of index. Without any, the newest version applies.</summary>
    public IReadOnlyList<(ulong Index, ClusterFeatures Features)> Versions { get; init; } = [];

    /// <summary>The cluster version with which an entry is applied.</summary>
    public ClusterFeatures FeaturesAt(ulong index) =>
        Versions.Count == 0 ? ClusterFeatures.Newest : Versions.Last(version => version.Index <= index).Features;
}

/// <summary>A problem that a check found.</summary>
/// <param name="Invariant">The invariant, for example "I13".</param>
/// <param name="Message">What is wrong, with operations, messages and indexes.</param>
public sealed record Finding(string Invariant, string Message);
