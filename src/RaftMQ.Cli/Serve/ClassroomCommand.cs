using RaftMQ.Queues.Limits;
using RaftMQ.Replica;

namespace RaftMQ.Cli.Serve;

/// <summary>
/// <c>raftmq classroom</c>: runs one node by the rules of the course assignment (<c>docs/course.md</c>). Followers refuse
/// requests instead of forwarding them. An orderly stop deletes the data. A majority without data creates a new cluster.
/// </summary>
internal static class ClassroomCommand
{
    public static Command Build()
    {
        var config = new Argument<string>("CONFIG")
        {
            Description = """The assignment's configuration file: {"addresses":[{"ip":…,"port":…,"internal_port":…},…]}""",
        };
        var index = new Argument<int>("INDEX")
        {
            Description = "Position of this node in the list of addresses, from 0.",
            CustomParser = result =>
            {
                if (!int.TryParse(
                    result.Tokens[0].Value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int place))
                {
                    result.AddError(
                        $"INDEX is a position in the list of addresses, 0 for the first, not \"{result.Tokens[0].Value}\"");
                }

                return place;
            },
        };
        Option<LogFormat> logFormat = SharedOptions.LogFormat();
        Option<bool> allowInsecure = SharedOptions.AllowInsecure();

        var command = new CommandWithExample(
            "classroom", "Run one node for a course's Raft assignment, with the assignment's configuration file and REST API.",
            "raftmq classroom config.json 0")
        {
            config, index, logFormat, allowInsecure,
        };
        command.SetAction((arguments, _) => RunAsync(
            arguments.GetRequiredValue(config), arguments.GetRequiredValue(index), arguments.GetValue(logFormat),
            arguments.GetValue(allowInsecure)));
        return command;
    }

    private static async Task<int> RunAsync(string config, int index, LogFormat logFormat, bool allowInsecure)
    {
        using ILoggerFactory logs = Logs.Create(logFormat);
        var stop = StopSignal.OfProcess(supervised: false, logs.CreateLogger("RaftMQ.Server"));
        var configuration = ClassroomConfiguration.Load(config);
        int count = configuration.Addresses.Count;
        if (index < 0 || index >= count)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"INDEX {index} is not a place in the list of addresses; it has {count}, from 0 to {count - 1}");
        }

        NodePlan plan = await PlanAsync(configuration, index, allowInsecure);
        plan = plan with
        {
            Http = OpenFileLimit.LimitConnections(plan.Http, OpenFileLimit.OfProcess(), logs.CreateLogger("RaftMQ.Server")),
        };
        await NodeProcess.RunAsync(plan, logs, stop);
        return ExitCode.Ok.Value;
    }

    private static async Task<NodePlan> PlanAsync(ClassroomConfiguration configuration, int index, bool allowInsecure)
    {
        ClassroomAddress self = configuration.Addresses[index];
        IPEndPoint clients = await ListenAddress.ResolveAsync(self.Client, $"addresses[{index}].ip", allowInsecure);
        Member[] members =
        [
            .. configuration.Addresses.Select(
                (address, i) => new Member(Number(i), 0, address.Peer.ToString(), address.Client.ToString())),
        ];
        return new NodePlan
        {
            Node = MemoryShares.Node with
            {
                Node = Number(index),
                Members = members,
                Replica = MemoryShares.Node.Replica with
                {
                    Limits = new EngineLimits(),
                    Forward = false,
                    Bootstrap = BootstrapPolicy.Majority,

                    // Never let the cluster go idle: the tests of the course expect a new leader to be elected even if they send
                    // no request.
                    IdleAfterMilliseconds = null,
                },
            },
            Listeners = [new Listener(ListenerKind.Client, clients)],
            Peers = new PeerNetworkOptions
            {
                Listen = self.InternalPort is { } port ? new IPEndPoint(clients.Address, port) : null,
                Peers = members.Where(member => member.Node != Number(index))
                .ToDictionary(member => member.Node, member => member.PeerAddress),
            },
            DataFolder = Path.Combine(Path.GetTempPath(), $"raftmq-classroom-{configuration.StateName}-{index}"),
            RemoveDataAtStop = true,

            // The assignment has no users, so the guest may log in from any address.
            Access = new AccessOptions { Policy = new() { Guest = Reach.Anywhere, AllowsAnonymous = true } },
        };
    }

    // Converts an index in the address list, which starts at 0, to a node id, which starts at 1.
    private static NodeId Number(int index) => new((uint)index + 1);
}
