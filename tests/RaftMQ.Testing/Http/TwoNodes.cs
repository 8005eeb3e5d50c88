using RaftMQ.Queues.Limits;
using RaftMQ.Testing.InProcess;

namespace RaftMQ.Testing.Http;

/// <summary>The HTTP APIs of a cluster of two nodes.</summary>
internal sealed record TwoNodes(Service Leader, Service Follower) : IAsyncDisposable
{
    public static async Task<TwoNodes> StartAsync()
    {
        TestCluster cluster = await Service.StartClusterAsync(2, new EngineLimits());
        return new TwoNodes(new Service(cluster, 1), new Service(cluster, 2));
    }

    public async ValueTask DisposeAsync()
    {
        await Leader.DisposeAsync();
        await Follower.DisposeAsync();
    }
}
