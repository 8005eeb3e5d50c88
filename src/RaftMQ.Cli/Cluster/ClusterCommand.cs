namespace RaftMQ.Cli.Cluster;

/// <summary>
/// <c>raftmq cluster</c>: shows and changes the members. Every change is idempotent. Once a change has started, the cluster
/// completes the change, even if the command is stopped.
/// </summary>
internal static class ClusterCommand
{
    private const string HowToStart = "start it, the first time with an empty folder and --join";

    public static Command Build()
    {
        var command = new CommandWithExample(
            "cluster",
            "Show or change the members of a running cluster.",
            "raftmq cluster status\nraftmq cluster add 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004");
        command.Add(Status());
        command.Add(Add());
        command.Add(Remove());
        command.Add(Replace());
        command.Add(Move());
        command.Add(Transfer());
        command.Add(Limits());
        return command;
    }

    private static CommandWithExample Status()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        var command = new CommandWithExample(
            "status", "Show the members and the leader.", "raftmq cluster status --url http://127.0.0.1:8081") { url };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            FoundNode found = await cluster.Api.FindLeaderAsync(cancellation);
            await cluster.PrintAsync(found.Report, ClusterText.Table(found.Report, found.Unreached));
        });
    }

    private static CommandWithExample Add()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<string> client = Client();
        Option<string> peer = Peer();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "Number of the new node.");
        var command = new CommandWithExample(
            "add", "Add a node. It becomes a voter when it has received all data.",
            "raftmq cluster add 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004") { node, client, peer, url, wait };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            uint newcomer = arguments.GetValue(node);
            var deadline = new Deadline(arguments.GetValue(wait));
            await cluster.Api.AddMemberAsync(newcomer, MemberOf(arguments, client, peer), deadline, cancellation);
            await cluster.UntilAsync(
                report => ClusterText.Arrival(report, newcomer, HowToStart), deadline, cancellation,
                undo: $"raftmq cluster remove {newcomer}");
        });
    }

    private static CommandWithExample Remove()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "The node to remove.");
        var command = new CommandWithExample(
            "remove", "Remove a node. You can stop it afterwards.", "raftmq cluster remove 4") { node, url, wait };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            uint leaves = arguments.GetValue(node);
            var deadline = new Deadline(arguments.GetValue(wait));
            string done = ClusterText.Removed(await cluster.Api.GetClusterAsync(deadline, cancellation), leaves);
            await cluster.Api.RemoveMemberAsync(leaves, deadline, cancellation);
            await cluster.UntilAsync(report => ClusterText.Departure(report, leaves), deadline, cancellation, done);
            await WarnOfCertificateAsync(arguments.GetRequiredValue(url)[0], leaves);
        });
    }

    private static CommandWithExample Replace()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<string> client = Client();
        Option<string> peer = Peer();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> old = SharedOptions.Node("OLD", "The node to remove.");
        Argument<uint> node = SharedOptions.Node("NEW", "Number of the new node.");
        var command = new CommandWithExample(
            "replace", "Replace a node by a new one, when the new one has received all data.",
            "raftmq cluster replace 2 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004") { old, node, client, peer, url, wait };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            (uint leaves, uint newcomer) = (arguments.GetValue(old), arguments.GetValue(node));
            AddMemberRequest member = MemberOf(arguments, client, peer) with { Replaces = leaves };
            var deadline = new Deadline(arguments.GetValue(wait));
            ClusterReport before = await cluster.Api.GetClusterAsync(deadline, cancellation);
            string done = ClusterText.Replaced(before, leaves, newcomer);
            if (ClusterText.OtherIsDown(before, leaves) is { } warning)
            {
                await CommandConsole.Error.WriteLineAsync(warning);
            }

            await cluster.Api.AddMemberAsync(newcomer, member, deadline, cancellation);
            await cluster.UntilAsync(
                report => ClusterText.Arrival(report, newcomer, HowToStart) ?? ClusterText.Departure(report, leaves),
                deadline, cancellation, done, undo: $"raftmq cluster remove {newcomer}");
            await WarnOfCertificateAsync(arguments.GetRequiredValue(url)[0], leaves);
        });
    }

    private static CommandWithExample Move()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<string> client = Client();
        Option<string> peer = Peer();
        Argument<uint> node = SharedOptions.Node("NODE", "The node whose addresses change.");
        var command = new CommandWithExample(
            "move", "Change the addresses of a node. They are valid from its next start.",
            "raftmq cluster move 2 --client 127.0.0.1:9082 --peer 127.0.0.1:9002") { node, client, peer, url };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            uint moves = arguments.GetValue(node);
            AddMemberRequest member = MemberOf(arguments, client, peer);
            await cluster.Api.MoveMemberAsync(moves, new MoveMemberRequest(member.Client, member.Peer), cancellation);
            string done = $"node {moves} has new addresses from its next start: client {arguments.GetValue(client)}, peer "
                + $"{arguments.GetValue(peer)}";
            await (cluster.PrintsJson ? cluster.PrintAsync(await cluster.Api.GetClusterAsync(cancellation), done)
                : CommandConsole.Out.WriteLineAsync(done));
        });
    }

    private static CommandWithExample Transfer()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Argument<uint> node = SharedOptions.Node("NODE", "The new leader. Without it, the voter with the longest log.");
        node.Arity = ArgumentArity.ZeroOrOne;
        var command = new CommandWithExample(
            "transfer", "Transfer leadership to another node.", "raftmq cluster transfer 2") { node, url };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            await cluster.Api.TransferLeadershipAsync(
                arguments.GetResult(node) is { Tokens.Count: > 0 } ? arguments.GetValue(node) : null, cancellation);
            ClusterReport report = await cluster.Api.GetClusterAsync(cancellation);
            await cluster.PrintAsync(report, report.Leader is { } leader ? $"node {leader} leads" : "another node leads");
        });
    }

    private static CommandWithExample Limits()
    {
        Option<Uri[]> url = SharedOptions.Urls();
        Option<Dictionary<string, long>> set = LimitOption.Build();
        var command = new CommandWithExample(
            "limits", "Show or change the limits of the cluster.",
            "raftmq cluster limits\nraftmq cluster limits --set maxMessageBytes=2097152") { set, url };
        return Runs(command, url, async (cluster, arguments, cancellation) =>
        {
            var changes = new ClusterLimitValues();
            foreach ((string limit, long value) in arguments.GetValue(set) ?? [])
            {
                changes[limit] = value;
            }

            ApiReply<ClusterLimitValues> reply = await cluster.Api.ClusterLimitsAsync(changes, cancellation);
            await CommandConsole.Out.WriteLineAsync(
                cluster.PrintsJson ? reply.Json.GetRawText() : ClusterText.Limits(reply.Value));
        });
    }

    /// <summary>Adds the shared options, and sets the action of the command.</summary>
    private static CommandWithExample Runs(
        CommandWithExample command, Option<Uri[]> url, Func<ClusterCall, ParseResult, CancellationToken, Task> act)
    {
        Option<bool> json = SharedOptions.Json();
        command.Add(json);
        var login = new LoginOptions(command);
        command.SetAction(async (arguments, cancellation) =>
        {
            using var cluster = new ClusterCall(
                arguments.GetRequiredValue(url), "name another node with --url", login: login.Read(arguments))
            {
                PrintsJson = arguments.GetValue(json),
            };
            await act(cluster, arguments, cancellation);
            return ExitCode.Ok.Value;
        });
        return command;
    }

    private static Task WarnOfCertificateAsync(Uri url, uint removed) => url.Scheme != Uri.UriSchemeHttps ? Task.CompletedTask
        : CommandConsole.Error.WriteLineAsync(
            $"the certificate of node {removed} still gives full control; if others can get its key, replace the authority, "
            + "beginning with raftmq secure authority add (docs/operations/secure-a-cluster.md#replace-the-authority)");

    private static AddMemberRequest MemberOf(ParseResult arguments, Option<string> client, Option<string> peer)
    {
        var member = new AddMemberRequest(arguments.GetRequiredValue(client), arguments.GetRequiredValue(peer));
        SharedOptions.RequireAddresses(member.Client, member.Peer);
        return member;
    }

    private static Option<string> Client()
    {
        Option<string> client = SharedOptions.Client("Address of the node for clients.");
        client.Required = true;
        return client;
    }

    private static Option<string> Peer()
    {
        Option<string> peer = SharedOptions.Peer("Address of the node for other nodes.");
        peer.Required = true;
        return peer;
    }
}
