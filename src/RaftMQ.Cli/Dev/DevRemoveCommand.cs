namespace RaftMQ.Cli.Dev;

/// <summary>
/// <c>raftmq dev remove</c>: removes a node from a running <c>dev</c> cluster. First the cluster removes the member. Then the
/// node is deleted from the plan, and the supervisor ends its process and deletes its folder.
/// </summary>
internal static class DevRemoveCommand
{
    /// <summary>
    /// The maximum time to wait for the node's process to end. The supervisor kills the process after seven seconds.
    /// </summary>
    private const int MaxProcessEndSeconds = 15;
    private const int MinProcessEndSeconds = 1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public static Command Build()
    {
        Option<string> data = DevCommand.Data();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "The node to remove. [default: the node with the highest id]");
        node.Arity = ArgumentArity.ZeroOrOne;
        var command = new CommandWithExample(
            "remove", "Remove a node from the running cluster, and delete its data.", "raftmq dev remove\nraftmq dev remove 2")
        {
            node, data, wait,
        };
        command.SetAction((arguments, cancellation) => RemoveAsync(
            arguments.GetRequiredValue(data),
            arguments.GetResult(node) is { Tokens.Count: > 0 } ? arguments.GetValue(node) : null,
            new Deadline(arguments.GetValue(wait)), cancellation));
        return command;
    }

    private static async Task<int> RemoveAsync(string data, uint? asked, Deadline deadline, CancellationToken cancellation)
    {
        using DevFolder folder = DevFolder.OpenRunning(data);
        DevPlan plan = folder.ReadRunningPlan();
        uint node = asked ?? (uint)plan.Nodes[^1].Id;
        using ClusterCall cluster = plan.Connect();
        ClusterReport before = await cluster.Api.GetClusterAsync(deadline, cancellation);
        bool isSupervised = plan.Nodes.Any(known => known.Id == node);
        if (!isSupervised && before.Members.Any(member => member.Node == node))
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"`raftmq dev` runs no node {node} in {folder.Path}; it runs the nodes "
                + $"{string.Join(", ", plan.Nodes.Select(known => known.Id))}; "
                + $"`raftmq cluster remove {node}` removes nodes that run elsewhere");
        }

        await cluster.Api.RemoveMemberAsync(node, deadline, cancellation);
        if (asked is null)
        {
            await CommandConsole.Error.WriteLineAsync($"node {node} leaves", cancellation);
        }

        await cluster.UntilAsync(
            report => ClusterText.Departure(report, node), deadline, cancellation, ClusterText.Removed(before, node));
        string path = folder.FolderOf((int)node);
        if (isSupervised)
        {
            await File.WriteAllBytesAsync(folder.RemovalMarkOf((int)node), [], cancellation);
            folder.Save(plan.Without((int)node));
        }
        else if (!Directory.Exists(path))
        {
            return ExitCode.Ok.Value;
        }

        double left = Math.Clamp(deadline.SecondsLeft, MinProcessEndSeconds, MaxProcessEndSeconds);
        await CommandConsole.Out.WriteLineAsync(
            await IsDeletedAsync(path, TimeSpan.FromSeconds(left), cancellation)
                ? $"node {node} has stopped, and its data is deleted"
                : $"node {node} was removed; when its process has ended, delete its folder {path}",
            cancellation);
        return ExitCode.Ok.Value;
    }

    private static async Task<bool> IsDeletedAsync(string path, TimeSpan timeout, CancellationToken cancellation)
    {
        long began = TimeProvider.System.GetTimestamp();
        while (Directory.Exists(path) && TimeProvider.System.GetElapsedTime(began) < timeout)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellation);
        }

        return !Directory.Exists(path);
    }
}
