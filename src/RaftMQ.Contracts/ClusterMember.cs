namespace RaftMQ.Contracts;

/// <summary>A member in a <see cref="ClusterReport"/>.</summary>
/// <param name="Node">Its number.</param>
/// <param name="Client">Where clients reach it.</param>
/// <param name="Peer">Where the other nodes reach it.</param>
/// <param name="Suffrage">voter, learner, incoming or outgoing.</param>
/// <param name="Replaces">The voter that leaves when this learner becomes one; null for
/// none.</param>
/// <param name="MatchIndex">The last entry that it has stored. Null unless the leader reports on
/// another member that has answered.</param>
/// <param name="NewestClusterVersion">The newest cluster version that its program supports. Null if
/// it has no link with the reporting node.</param>
/// <param name="SnapshotBytes">How many bytes of a snapshot it has stored. Null unless the
/// reporting leader is sending it one.</param>
/// <param name="SilentMs">For how many milliseconds it has not answered the reporting leader. Null
/// if that is less than an election timeout, or on another node.</param>
/// <param name="AcceptsPublishes">Whether it last reported space for publishes. Only the leader
/// knows it of other members; otherwise null.</param>
/// <param name="OlderCopy">Whether it takes no part because its data folder is an older copy. Null
/// unless the leader reports on another member.</param>
public sealed record ClusterMember(
    uint Node, string Client, string Peer, string Suffrage, uint? Replaces, ulong? MatchIndex, int? NewestClusterVersion,
    long? SnapshotBytes, long? SilentMs, bool? AcceptsPublishes,
    bool? OlderCopy = null)
{
    /// <summary>A member that receives the log and does not vote.</summary>
    public const string Learner = "learner";

    /// <summary>A member that votes only in the next configuration.</summary>
    public const string Incoming = "incoming";

    /// <summary>A member that votes only in the previous configuration.</summary>
    public const string Outgoing = "outgoing";
}
