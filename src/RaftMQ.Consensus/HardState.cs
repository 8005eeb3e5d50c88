namespace RaftMQ.Consensus;

/// <summary>
/// The term and the vote (Figure 2, "persistent state on all servers"). A message that depends on them is sent only after they
/// are durable.
/// </summary>
/// <param name="CurrentTerm">The latest term this server has seen. It never decreases.</param>
/// <param name="VotedFor">The server for which this server voted in the current term, or null.</param>
public readonly record struct HardState(Term CurrentTerm, ServerId? VotedFor);
