using RaftMQ.Consensus;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests;

/// <summary>The nodes of a cluster find each other after all of them have moved, because addresses are hints.</summary>
[Collection("loopback")]
public sealed class MovedNodeTests
{
    /// <summary>
    /// The addresses in the log are out of date. Only the configuration file of node 1 has all new ones. The other files have
    /// only their own new address, and old ones or none for the rest.
    /// </summary>
    [Theory]
    [InlineData(3, false)]
    [InlineData(5, true)]
    public async Task One_configuration_file_with_the_new_addresses_is_enough_for_all_nodes(int size, bool haveOldFiles)
    {
        uint[] ids = [.. Enumerable.Range(1, size).Select(id => (uint)id)];
        IReadOnlyDictionary<uint, int> before = TestNode.FreePorts(ids);
        IReadOnlyDictionary<uint, int> after = TestNode.FreePorts(ids);
        TestNode[] nodes = [.. ids.Select(Start)];

        try
        {
            foreach (TestNode node in nodes)
            {
                foreach (TestNode other in nodes.Where(other => other != node))
                {
                    await node.Events.UntilUp(other.Server);
                }
            }
        }
        finally
        {
            foreach (TestNode node in nodes)
            {
                await node.DisposeAsync();
            }
        }

        TestNode Start(uint node)
        {
            Dictionary<NodeId, string> old = ids.Where(other => other != node)
                .ToDictionary(other => new NodeId(other), other => $"127.0.0.1:{before[other]}");
            TestNode started = TestNode.Start(
                new ServerIdentity(new ClusterId(42), TestNode.Id(node)), after,
                options => options with
                {
                    Address = $"127.0.0.1:{after[node]}",
                    Peers = node == 1 ? options.Peers : haveOldFiles ? old : new Dictionary<NodeId, string>(),
                });
            started.Network.SetPeers(old);
            return started;
        }
    }
}
