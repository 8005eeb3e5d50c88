using System.CommandLine;
using System.Diagnostics;
using RaftMQ.Cli.Cluster;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// <c>raftmq dev remove</c>: removes a node from a running <c>dev</c> cluster. First the cluster
/// removes it. Then it is deleted from the plan, and the supervisor ends its process and deletes
/// its folder.
/// </summary>
internal static class DevRemoveCommand
{
    /// <summary>
    /// How long to wait for the end of the process. The supervisor kills it after seven seconds.
    /// </summary>
    private const int MaxProcessEndSeconds = 15;
    private const int MinProcessEndSeconds = 1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public static Command Build()
    {
        Option<string> data = DevCommand.Data();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "The node to remove. Without it, the one with the highest number.");
        node.Arity = ArgumentArity.ZeroOrOne;
        var command = new CommandWithExample(
            "remove", "Remove a node from the running cluster, and delete its data.", "raftmq dev remove\nraftmq dev remove 2")
        {
            node, data, wait,
        };
        command.SetAction((arguments, cancellation) => RunAsync(
            arguments.GetRequiredValue(data), arguments.GetResult(node) is { Tokens.Count: > 0 } ? arguments.GetValue(node)
            : null, arguments.GetValue(wait), cancellation));
        return command;
    }

    private static async Task<int> RunAsync(string data, uint? asked, int seconds, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        using DevFolder folder = DevFolder.OpenRunning(data);
        DevPlan plan = DevCluster.PlanOf(folder);
        uint node = asked ?? (uint)plan.Nodes[^1].Number;
        using ClusterClient cluster = DevCluster.ClientOf(plan);
        ClusterReport before = await cluster.ReportAsync(seconds, cancellation);
        bool runs = plan.Nodes.Any(known => known.Number == node);
        if (!runs && before.Members.Any(member => member.Node == node))
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"`raftmq dev` runs no node {node} in {folder.Path}, but the nodes "
                + $"{string.Join(", ", plan.Nodes.Select(known => known.Number))}; "
                + $"`raftmq cluster remove {node}` removes nodes that run elsewhere");
        }

        await cluster.SendAsync(HttpMethod.Delete, $"members/{node}", null, seconds, cancellation);
        if (asked is null)
        {
            await Console.Error.WriteLineAsync($"node {node} leaves");
        }

        await cluster.UntilAsync(
            report => ClusterText.Departure(report, node), seconds, cancellation, ClusterText.Removed(before, node));
        string path = folder.FolderOf((int)node);
        if (runs)
        {
            await File.WriteAllBytesAsync(folder.RemovalMarkOf((int)node), [], cancellation);
            folder.Save(plan.Without((int)node));
        }
        else if (!Directory.Exists(path))
        {
            return ExitCode.Ok.Value;
        }

        double left = Math.Clamp(
            seconds - Stopwatch.GetElapsedTime(began).TotalSeconds, MinProcessEndSeconds, MaxProcessEndSeconds);
        await Console.Out.WriteLineAsync(
            await HasGoneAsync(path, TimeSpan.FromSeconds(left), cancellation)
                ? $"node {node} has stopped, and its data is deleted"
                : $"node {node} was removed; when its process has ended, delete its folder {path}");
        return ExitCode.Ok.Value;
    }

    private static async Task<bool> HasGoneAsync(string path, TimeSpan timeout, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        while (Directory.Exists(path) && Stopwatch.GetElapsedTime(began) < timeout)
        {
            await Task.Delay(PollInterval, cancellation);
        }

        return !Directory.Exists(path);
    }
}
