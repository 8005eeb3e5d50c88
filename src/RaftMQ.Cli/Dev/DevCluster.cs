using RaftMQ.Cli.Cluster;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Dev;

/// <summary>A running <c>dev</c> cluster, for commands in a second terminal.</summary>
internal static class DevCluster
{
    /// <exception cref="CommandFailedException">There is no plan, or it cannot be read.</exception>
    public static DevPlan PlanOf(DevFolder folder) => folder.ReadPlan()
        ?? throw new CommandFailedException(
            ExitCode.ClusterRefused, $"`raftmq dev` is still starting in {folder.Path}; try again in a moment");

    /// <summary>A client for the cluster. It works while any of the nodes runs.</summary>
    public static ClusterClient ClientOf(DevPlan plan) =>
        new([.. plan.Nodes.Select(node => plan.ClientUrl(node.Number))], "see what `raftmq dev` says, and try again");
}
