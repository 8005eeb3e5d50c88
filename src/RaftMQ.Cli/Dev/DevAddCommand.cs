namespace RaftMQ.Cli.Dev;

/// <summary>
/// <c>raftmq dev add</c>: adds a node to a running <c>dev</c> cluster. First the cluster adds the node as a learner, so that a
/// refusal changes nothing. Then the node is added to the plan, and the supervisor starts its process. If the command is
/// interrupted, running the command again continues the work.
/// </summary>
internal static class DevAddCommand
{
    public static Command Build()
    {
        Option<string> data = DevCommand.Data();
        Option<int> wait = SharedOptions.Wait();
        var command = new CommandWithExample("add", "Add a node to the running cluster.", "raftmq dev add") { data, wait };
        command.SetAction((arguments, cancellation) =>
            AddAsync(arguments.GetRequiredValue(data), new Deadline(arguments.GetValue(wait)), cancellation));
        return command;
    }

    private static async Task<int> AddAsync(string data, Deadline deadline, CancellationToken cancellation)
    {
        using DevFolder folder = DevFolder.OpenRunning(data);
        DevPlan plan = folder.ReadRunningPlan();
        using ClusterCall cluster = plan.Connect();
        ClusterReport report = await cluster.Api.GetClusterAsync(deadline, cancellation);
        DevNode node = StartedBefore(plan, report) ?? Choose(folder, plan, report);
        var addresses = new AddMemberRequest(plan.ClientAddress(node.Id), node.PeerAddress);
        await cluster.Api.AddMemberAsync((uint)node.Id, addresses, deadline, cancellation);
        folder.Save(plan.With(node));
        await cluster.UntilAsync(
            next => ClusterText.Arrival(next, (uint)node.Id, "`raftmq dev` starts it"), deadline, cancellation);
        await CommandConsole.Out.WriteLineAsync(
            $"node {node.Id} accepts requests at http://{plan.ClientAddress(node.Id)}", cancellation);
        return ExitCode.Ok.Value;
    }

    /// <summary>
    /// Returns the node that an interrupted <c>dev add</c> has begun to add and that is not a voter yet, or null.
    /// </summary>
    private static DevNode? StartedBefore(DevPlan plan, ClusterReport report)
    {
        ClusterMember? begun = report.Members.FirstOrDefault(
            member =>
                member is { Standby: false, Suffrage: ClusterMember.Learner or ClusterMember.Incoming }
                && member.Client == plan.ClientAddress((int)member.Node));
        return begun is null ? null : plan.Find((int)begun.Node)
            ?? plan.WithRabbitPorts(new DevNode((int)begun.Node, new Uri($"tcp://{begun.Peer}").Port, Joins: true));
    }

    private static DevNode Choose(DevFolder folder, DevPlan plan, ClusterReport report)
    {
        // Skip any id whose folder exists already, so that the new node never uses old data.
        int? id = plan.FreeId(
            taken => report.Members.Any(member => member.Node == taken) || Directory.Exists(folder.FolderOf(taken)));
        return id is { } free
            ? plan.WithRabbitPorts(new DevNode(free, plan.ChoosePeerPort(free), Joins: true))
            : throw new CommandFailedException(
                ExitCode.AddressUnavailable,
                $"there is no free port for a further node above {plan.FirstClientPort}; stop what listens there");
    }
}
