using RaftMQ.Broker;
using RaftMQ.Node;
using RaftMQ.Storage.Files;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// The owner of a node that shares its process with a test. Such a node never stops in an orderly way: a request to stop ends it
/// as a crash would.
/// </summary>
internal interface IEmbedding
{
    /// <summary>The disk of the node; null for <see cref="NodePlan.DataFolder"/>.</summary>
    IFileSystem? Disk { get; }

    /// <summary>Returns the network that the node uses, so that the owner can drop messages.</summary>
    IPeerNetwork Wrap(IPeerNetwork network);

    /// <summary>Called when the ports are open, and the node reads its disk.</summary>
    void OnStarted(RaftNode node, MessageBroker broker);
}
