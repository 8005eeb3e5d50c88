namespace RaftMQ.Consensus.Messages;

/// <summary>The id of a read, counted separately by each process.</summary>
public readonly record struct ReadId(ulong Value);
