using RaftMQ.Queues.Results;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica;

/// <summary>What a replica needs from its owner. No method may block, or call the replica.</summary>
public interface IReplicaPorts
{
    /// <summary>Sends a message if there is a connection to the receiver, and room in it.</summary>
    /// <returns>False if the message was certainly not sent.</returns>
    bool Send(PeerMessage message);

    /// <summary>Gives the disk some work. The reply is an input.</summary>
    void AskDisk(DiskWork work);

    /// <summary>A request has ended, and has its result.</summary>
    void Complete(PendingRequest request);

    /// <summary>A client of this node, if it is still there, gets a reply.</summary>
    /// <param name="reply">The reply. It is valid during the call.</param>
    void Reply(in DirectReply reply);

    /// <summary>
    /// This node has created or joined a cluster. Its messages and handshakes must name the cluster from now on, because peers
    /// drop messages of an uninitialised node.
    /// </summary>
    void Identify(ServerIdentity identity);

    /// <summary>Reports something that an operator may want to know.</summary>
    void Report(ReplicaEvent happened);
}
