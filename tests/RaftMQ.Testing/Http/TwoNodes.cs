using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Testing.Http;

/// <summary>Two fake nodes that respond to each other's inquiries. They share no queues.</summary>
internal sealed record TwoNodes(Service Leader, Service Follower) : IAsyncDisposable
{
    public static async Task<TwoNodes> StartAsync()
    {
        var nodes = new TwoNodes(await StartAsync(1), await StartAsync(2));
        nodes.Leader.Broker.Peers.Connect(async (_, question, _) => await nodes.Follower.Broker.Peers.RespondAsync(question));
        nodes.Follower.Broker.Peers.Connect(async (_, question, _) => await nodes.Leader.Broker.Peers.RespondAsync(question));
        nodes.Follower.Node.ChangeEnds = new ChangeResult(ChangeOutcome.NotLeader, null, new NodeId(1));
        return nodes;
    }

    public async ValueTask DisposeAsync()
    {
        await Leader.DisposeAsync();
        await Follower.DisposeAsync();
    }

    private static async Task<Service> StartAsync(uint id)
    {
        Service service = await Service.StartAsync(new EngineLimits(), null, Service.CreateBroker, id);
        service.Node.Status = service.Node.Status with
        {
            Role = id == 1 ? Role.Leader : Role.Follower,
            Identity = new ServerIdentity(service.Node.Status.Cluster, new ServerId(new NodeId(id), 1)),
            IsCaughtUp = true,
            UnderstoodByLinked = new Dictionary<NodeId, ClusterVersions> { [new(3 - id)] = ClusterVersions.OfThisProgram },
        };
        return service;
    }
}
