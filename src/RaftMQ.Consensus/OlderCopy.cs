namespace RaftMQ.Consensus;

/// <summary>
/// The evidence that a data folder was restored from an old copy (docs/decisions/0004): another server remembers more than the
/// folder contains.
/// </summary>
/// <param name="ReportedBy">The server that remembers more.</param>
/// <param name="ConfirmedTerm">The latest term that this server has confirmed to the reporting server.</param>
/// <param name="ConfirmedIndex">
/// The last entry that this server has confirmed to the reporting server in that term; zero if there is none.
/// </param>
/// <param name="Term">The term in the folder.</param>
/// <param name="LastIndex">The last entry in the folder.</param>
public sealed record OlderCopy(NodeId ReportedBy, Term ConfirmedTerm, LogIndex ConfirmedIndex, Term Term, LogIndex LastIndex)
{
    /// <summary>
    /// Whether the evidence is that a newer process of this server exists, which must use another copy of the folder. If true,
    /// the other properties describe this folder.
    /// </summary>
    public bool IsReplaced { get; init; }
}
