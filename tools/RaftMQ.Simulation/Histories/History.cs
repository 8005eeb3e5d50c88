using RaftMQ.Queues;

namespace RaftMQ.Simulation.Histories;

/// <summary>What clients saw and what the cluster committed: the only input of the checks after a simulation.</summary>
/// <param name="Operations">All attempts, in order of invocation.</param>
/// <param name="Entries">
/// The committed entries that the queue engine applies, in order of index. The first element holds the settings from the
/// bootstrap entry.
/// </param>
public sealed record History(IReadOnlyList<Operation> Operations, IReadOnlyList<CommittedEntry> Entries);

/// <summary>A problem that a check found.</summary>
/// <param name="Invariant">The invariant, for example "I13".</param>
/// <param name="Message">What is wrong, with operations, messages and indexes.</param>
public sealed record Finding(string Invariant, string Message);
