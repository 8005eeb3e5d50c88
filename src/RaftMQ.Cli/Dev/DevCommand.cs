namespace RaftMQ.Cli.Dev;

/// <summary><c>raftmq dev</c>: runs a whole cluster on this machine. Each node is a process of a supervisor.</summary>
internal static class DevCommand
{
    private const int DefaultNodes = 3;
    private const int DefaultPort = 8080;
    private const string DefaultFolder = ".raftmq";

    public static Command Build()
    {
        Option<int?> nodes = SharedOptions.Number(
            "--nodes", $"Number of nodes of a new cluster, 1 to {Membership.MaxVoters}. [default: {DefaultNodes}]", "N",
            Membership.MaxVoters);
        Option<int?> port = SharedOptions.Number(
            "--port",
            $"Client port of the first node of a new cluster. The other nodes use the next ports. [default: {DefaultPort}]",
            "PORT", DevPlan.LargestPort);
        Dictionary<DevPort, Option<int?>> firstPorts = DevPort.All.ToDictionary(each => each, each => SharedOptions.Number(
            each.Option,
            $"Port of the first node for {each.Purpose}. The other nodes use the next ports. If a port is in use, a free port is "
                + $"chosen. [default: {each.Usual}]",
            "PORT", DevPlan.LargestPort));
        var demo = new Option<bool>("--demo")
        {
            Description = "Also run a small shop with three faults, so that the web console has something to show.",
        };
        Option<string> data = Data();
        Option<LogLevel?> logLevel = SharedOptions.LogLevel();

        var command = new CommandWithExample(
            "dev", "Run a cluster on this machine. If the data folder already has a cluster, that cluster starts again.",
            "raftmq dev\nraftmq dev --demo\nraftmq dev --nodes 5 --port 9000 --data /tmp/five\nraftmq dev add");
        foreach (Option option in (Option[])[nodes, port, .. firstPorts.Values, demo, data, logLevel])
        {
            command.Add(option);
        }

        command.Add(DevAddCommand.Build());
        command.Add(DevRemoveCommand.Build());
        command.SetAction(
            (arguments, _) => RunAsync(
                arguments.GetValue(nodes),
                arguments.GetValue(port),
                each => arguments.GetValue(firstPorts[each]) ?? each.Usual,
                arguments.GetRequiredValue(data),
                arguments.GetResult(logLevel)?.Tokens[0].Value,
                arguments.GetValue(demo)));
        return command;
    }

    public static Option<string> Data() => new("--data")
    {
        Description = "Data folder of the cluster.",
        DefaultValueFactory = _ => DefaultFolder,
        HelpName = "DIR",
    };

    /// <summary>
    /// Returns the text of a <c>raftmq dev</c> subcommand for the cluster in a folder, ready to paste into the shell.
    /// </summary>
    public static string InShell(string change, string folder)
    {
        string data = ThisProgram.PathInShell(folder);
        return $"{ThisProgram.InShell} dev {change}{(data == DefaultFolder ? "" : $" --data {data}")}";
    }

    private static async Task<int> RunAsync(
        int? nodes, int? port, Func<DevPort, int> firstPort, string data, string? logLevel, bool hasDemo)
    {
        int count = nodes ?? DefaultNodes;
        if (port + count - 1 > DevPlan.LargestPort)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"--port must be 1 to {DevPlan.LargestPort - count + 1}, so that {count} nodes have a port each, not {port}");
        }

        // Refuse a variable before anything is created.
        ChildProcess.FirstUserVariables(EnvironmentOverrides.OfProcess());
        OutputQueue.ReplaceStandardError(OnSeparateLine);
        var stop = new SupervisorStop();
        using DevFolder folder = DevFolder.Open(data);
        DevPlan? last = folder.ReadPlanOrBegin();
        if (last is not null)
        {
            RequireSameOptions(last, nodes, port, folder.Path);
            last.RequireFreePorts("stop that process, or begin a new cluster with --port and another folder (--data)");
        }

        DevPlan plan = (last ?? DevPlan.Create(port ?? DefaultPort, count)).WithRabbitPorts(firstPort);
        folder.Save(plan);
        var screen = new DevScreen(OutputQueue.ToStandardOutput(OnSeparateLine), isTerminal: !CommandConsole.IsOutputRedirected);
        screen.IgnoredSettings([.. Environment.GetEnvironmentVariables().Keys.Cast<string>()]);
        foreach (DevNode node in plan.Nodes)
        {
            foreach (DevPort each in DevPort.All)
            {
                // The usual management port of node 4 is the WebSocket port of node 1. No other program is involved.
                int usual = firstPort(each) + node.Id - 1;
                if (firstPort(each) != each.Usual || plan.Nodes.All(other => other.WebMqttPort != usual))
                {
                    screen.Port(node, each.Purpose, each.Of(node), usual, each.Option);
                }
            }
        }

        return await new Supervisor(folder, plan, screen, logLevel, hasDemo).RunAsync(stop);
    }

    private static string OnSeparateLine(string sentence) => sentence + Environment.NewLine;

    /// <summary>
    /// Refuses <c>--nodes</c> and <c>--port</c> if they differ from the existing cluster. The ports cannot change, because the
    /// nodes know each other by these ports.
    /// </summary>
    private static void RequireSameOptions(DevPlan last, int? nodes, int? port, string folder)
    {
        if (nodes is { } count && count != last.Nodes.Count)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"the cluster in {folder} has {Plural.Of(last.Nodes.Count, "node")}, not {count}; "
                + $"leave --nodes out, start it, and use "
                + $"`{InShell("add", folder)}` or `{InShell("remove", folder)}`; or begin a new one with --data");
        }

        if (port is { } first && first != last.FirstClientPort)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"the cluster in {folder} was created with the first client port {last.FirstClientPort}, not {first}; "
                + "leave --port out, or begin a new one in another folder with --data");
        }
    }
}
