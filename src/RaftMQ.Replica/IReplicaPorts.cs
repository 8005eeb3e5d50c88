namespace RaftMQ.Replica;

/// <summary>
/// The outputs of a replica, which its owner implements. The methods must not block, and must not call the replica.
/// </summary>
public interface IReplicaPorts
{
    /// <summary>Sends a message if there is a connection to the receiver, and its send buffer has space.</summary>
    /// <returns>False if the message was certainly not sent.</returns>
    bool Send(PeerMessage message);

    /// <summary>Gives work to the disk. The reply comes back as an input of the replica.</summary>
    void AskDisk(DiskWork work);

    /// <summary>Called when a request has ended and has its result.</summary>
    void Complete(PendingRequest request);

    /// <summary>Passes a direct reply to a client of this node, if the client is still connected.</summary>
    /// <param name="reply">The reply. It is valid only during the call.</param>
    void Reply(in DirectReply reply);

    /// <summary>The id of the session that gets the direct replies with this name; 0 for none.</summary>
    uint SessionAwaiting(Utf8Text replyName);

    /// <summary>
    /// Called when this node has created or joined a cluster. From now on its messages and handshakes must name the cluster,
    /// because peers drop messages of an uninitialised node.
    /// </summary>
    void Identify(ServerIdentity identity);

    void Report(ReplicaEvent happened);
}
