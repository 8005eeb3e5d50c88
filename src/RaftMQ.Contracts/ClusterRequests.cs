namespace RaftMQ.Contracts;

/// <summary>A request to transfer the leadership.</summary>
/// <param name="Node">The id of the next leader. The default is the node with the most complete log.</param>
[Example("""{"node": 2}""")]
public sealed record TransferLeadershipRequest([property: Range(1, uint.MaxValue)] uint? Node = null);

/// <summary>A new member.</summary>
/// <param name="Client">The address for clients, as host:port.</param>
/// <param name="Peer">The address for the other nodes, as host:port.</param>
/// <param name="Replaces">The member that leaves when the new member becomes a voter.</param>
/// <param name="Standby">Whether the new member only receives the log, and does not become a voter.</param>
[Example("""{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001"}""")]
public sealed record AddMemberRequest(
    string Client, string Peer, [property: Range(1, uint.MaxValue)] uint? Replaces = null, bool? Standby = null);

/// <summary>The promotion of a standby.</summary>
/// <param name="Replaces">The member that leaves when the standby becomes a voter.</param>
[Example("""{"replaces": 1}""")]
public sealed record PromoteMemberRequest([property: Range(1, uint.MaxValue)] uint? Replaces = null);

/// <summary>The new addresses of a member.</summary>
/// <param name="Client">The address for clients, as host:port.</param>
/// <param name="Peer">The address for the other nodes, as host:port.</param>
[Example("""{"client": "10.0.0.4:8080", "peer": "10.0.0.4:7001"}""")]
public sealed record MoveMemberRequest(string Client, string Peer);
