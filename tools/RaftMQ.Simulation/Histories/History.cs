using RaftMQ.Queues;

namespace RaftMQ.Simulation.Histories;

/// <summary>What clients saw and what the cluster committed: the only input of the checks after a simulation.</summary>
/// <param name="Operations">All attempts, in order of invocation.</param>
/// <param name="Entries">
/// The committed entries for the queues, in order of index. The settings of the first entry come first.
/// </param>
public sealed record History(IReadOnlyList<Operation> Operations, IReadOnlyList<CommittedEntry> Entries);

/// <summary>A problem that a check found.</summary>
/// <param name="Invariant">The invariant, for example "I13".</param>
/// <param name="Message">What is wrong, with operations, messages and indexes.</param>
public sealed record Finding(string Invariant, string Message);
