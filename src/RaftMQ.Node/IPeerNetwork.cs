using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Node;

/// <summary>Events of the peer network. They are called from its own threads, and must not block.</summary>
public interface IPeerEvents
{
    /// <summary>
    /// A member, or another node of the same cluster, has introduced itself in a handshake. Its connection may still be refused.
    /// </summary>
    /// <param name="peer">Its cluster, node and incarnation.</param>
    /// <param name="address">The peer's own address as host:port, if the peer has connected to this node and sent one.</param>
    void OnPeerMet(ServerIdentity peer, string? address);

    /// <summary>
    /// A node without a cluster that is no known member tried to connect and was refused. It may be added soon.
    /// </summary>
    /// <param name="understands">The cluster versions that the node's program supports.</param>
    void OnStranger(NodeId node, ClusterVersions understands);

    /// <summary>There is a connection to a server, in both directions.</summary>
    /// <param name="understands">The cluster versions that the server's program supports.</param>
    void OnLinkUp(ServerId server, ClusterVersions understands);

    /// <summary>
    /// The connection to a server was closed, and a new one was refused or failed at once. The server is probably dead.
    /// </summary>
    void OnLinkDown(ServerId server);

    /// <summary>
    /// A server has closed its connection, and its machine refused a new one because no process listens there. So its process has
    /// ended, unless a proxy or a firewall has done both.
    /// </summary>
    void OnProcessEnded(ServerId server);

    /// <summary>
    /// A message from a node of the same cluster, or to or from a node without a cluster. The sender is the one of the handshake.
    /// </summary>
    /// <param name="cluster">The cluster of the sender when it sent the message.</param>
    void OnMessage(ClusterId cluster, PeerMessage message);
}

/// <summary>The cluster versions that a node announces in a handshake.</summary>
/// <param name="Understands">The versions that the node's program supports.</param>
/// <param name="Cluster">The version of the node's configuration; 0 if it has none.</param>
public readonly record struct SpokenVersions(ClusterVersions Understands, int Cluster);

/// <summary>The connections to the other nodes.</summary>
public interface IPeerNetwork : IAsyncDisposable
{
    /// <summary>Begins to connect to the members, and to accept their connections.</summary>
    /// <param name="self">Cluster, node and incarnation of this node.</param>
    /// <param name="versions">The cluster versions to announce.</param>
    /// <param name="events">Receives the events.</param>
    void Start(ServerIdentity self, SpokenVersions versions, IPeerEvents events);

    /// <summary>
    /// The node has joined a cluster, or a new replica has begun with an empty folder. Messages and handshakes use this identity
    /// from now on.
    /// </summary>
    void Identify(ServerIdentity self);

    /// <summary>Changes the cluster versions that handshakes announce. Existing connections stay. Never blocks.</summary>
    void SetVersions(SpokenVersions versions);

    /// <summary>
    /// Changes the nodes to connect to. Connections to others are closed. A new address is used for the next connection. Never
    /// blocks.
    /// </summary>
    /// <param name="peers">All other members and their addresses as host:port. A member with an invalid address gets no
    /// connection.</param>
    void SetPeers(IReadOnlyDictionary<NodeId, string> peers);

    /// <summary>
    /// Sends a message if there is a connection to the receiver, and room in it. Otherwise drops it. Messages to the same node
    /// arrive in order. Never blocks.
    /// </summary>
    /// <returns>False if the message was dropped.</returns>
    bool TrySend(PeerMessage message);
}
