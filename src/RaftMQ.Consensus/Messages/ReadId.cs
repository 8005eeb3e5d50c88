namespace RaftMQ.Consensus.Messages;

/// <summary>The id of a linearizable read. The ids are unique only within one process.</summary>
public readonly record struct ReadId(ulong Value);
