using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Cli.Serve;
using RaftMQ.Consensus;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Hosting;

namespace RaftMQ.Cluster.Tests;

/// <summary>
/// A node of a future program that supports one more cluster version. It runs the same code with the same configuration in the
/// test process.
/// </summary>
internal sealed class NewerProgram : IAsyncDisposable
{
    private readonly StopSignal _stop = new();
    private readonly Task _running;
    private readonly ServeCluster _cluster;
    private readonly int _id;

    private NewerProgram(ServeCluster cluster, int id, NodePlan plan)
    {
        (_cluster, _id) = (cluster, id);
        plan = plan with { Node = plan.Node with { Replica = plan.Node.Replica with { Understands = Understands } } };
        _running = NodeProcess.RunAsync(plan, NullLoggerFactory.Instance, _stop);
        cluster.InThisProcess.Add(id);
    }

    public static ClusterVersions Understands { get; } =
        ClusterVersions.OfThisProgram with { Newest = ClusterVersions.OfThisProgram.Newest + 1 };

    public static async Task<NewerProgram> StartAsync(ServeCluster cluster, int id) =>
        new(cluster, id, await ServeCommand.PlanAsync(
            ServeConfigurationLoader.Load(cluster.ConfigurationOf(id), new Dictionary<string, string>()).Configuration));

    /// <summary>Stops the node regularly, like SIGTERM.</summary>
    public async ValueTask DisposeAsync()
    {
        _cluster.InThisProcess.Remove(_id);
        _stop.Request(new StopRequest("SIGTERM", HandsOver: true));
        await _running;
    }
}
