namespace RaftMQ.Cli.Cluster;

/// <summary>
/// <c>raftmq cluster</c>: shows and changes the members. Every change is idempotent. Once a change has started, the cluster
/// completes the change, even if the command is stopped.
/// </summary>
internal static class ClusterCommand
{
    private const string HowToStart = "start it (a new node needs an empty data folder and --join)";

    public static Command Build() => new CommandWithExample(
        "cluster", "Show or change the members of a running cluster.",
        "raftmq cluster status\nraftmq cluster add 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004")
    {
        Status("cluster status"), Add(), Promote(), Remove(), Replace(), Move(), Transfer(), Limits(), CompactCommand.Build(),
    };

    /// <param name="words">The words that call the command, for its example.</param>
    public static Command Status(string words)
    {
        var command = new CommandWithExample(
            "status", "Show the members, the leader, and which nodes may be stopped now.",
            $"raftmq {words} --url http://127.0.0.1:8081");
        return command.RunsOnCluster(async call =>
        {
            FoundNode found = await call.Api.FindLeaderAsync(call.Cancellation);
            IReadOnlyList<NodeLoss> reserve = await call.Api.GetReserveAsync(found.Url, call.Cancellation);
            JsonNode json = JsonSerializer.SerializeToNode(found.Report, ClusterReportJson.Default.ClusterReport)!;
            json["reserve"] = JsonSerializer.SerializeToNode(reserve, OverviewJson.Default.IReadOnlyListNodeLoss);
            string text = ClusterText.Table(found.Report, found.Unreached) + Environment.NewLine + ClusterText.Reserve(reserve);
            await CommandConsole.Out.WriteLineAsync(call.IsJson ? json.ToJsonString() : text.TrimEnd());
        });
    }

    private static Command Add()
    {
        Option<string> client = Client();
        Option<string> peer = Peer();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "Id of the new node.");
        var standby = new Option<bool>("--standby")
        {
            Description = "The node only receives the log, for disaster recovery. It does not vote, and serves no clients.",
        };
        var command = new CommandWithExample(
            "add", "Add a node. Without --standby, it becomes a voter when it has received all data.",
            "raftmq cluster add 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004") { node, client, peer, standby, wait };
        return command.RunsOnCluster(async call =>
        {
            uint newcomer = call.Get(node);
            var deadline = new Deadline(call.Get(wait));
            AddMemberRequest member = MemberOf(call.Arguments, client, peer) with { Standby = call.Get(standby) ? true : null };
            await call.Api.AddMemberAsync(newcomer, member, deadline, call.Cancellation);
            await new ClusterCall(call).UntilAsync(
                report => ClusterText.Arrival(report, newcomer, HowToStart), deadline, call.Cancellation,
                undo: $"raftmq cluster remove {newcomer}");
        });
    }

    private static Command Promote()
    {
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "The standby.");
        Option<uint?> replaces = SharedOptions.OtherNode("--replaces", "The voter that leaves when the standby becomes a voter.");
        var command = new CommandWithExample(
            "promote", "Make a standby a voter, when it has received all data. After the loss of a site, use recover instead.",
            "raftmq cluster promote 4 --replaces 1") { node, replaces, wait };
        return command.RunsOnCluster(async call =>
        {
            (uint standby, uint? leaves) = (call.Get(node), call.Get(replaces));
            var deadline = new Deadline(call.Get(wait));
            string done = ClusterText.Promoted(await call.Api.GetClusterAsync(deadline, call.Cancellation), standby);
            await call.Api.PromoteMemberAsync(standby, leaves, deadline, call.Cancellation);
            await new ClusterCall(call).UntilAsync(
                report => ClusterText.Promotion(report, standby, leaves), deadline, call.Cancellation, done,
                undo: $"raftmq cluster remove {standby}");
            if (leaves is { } removed)
            {
                await WarnOfCertificateAsync(call.Api.Nodes[0], removed);
            }
        });
    }

    private static Command Remove()
    {
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> node = SharedOptions.Node("NODE", "The node to remove.");
        var force = new Option<bool>("--force") { Description = "Remove the node even if the cluster may stop without it." };
        var command = new CommandWithExample(
            "remove", "Remove a node. You can stop it afterwards.", "raftmq cluster remove 4") { node, force, wait };
        return command.RunsOnCluster(async call =>
        {
            uint leaves = call.Get(node);
            var deadline = new Deadline(call.Get(wait));
            string done = ClusterText.Removed(await call.Api.GetClusterAsync(deadline, call.Cancellation), leaves);
            await call.Api.RemoveMemberAsync(leaves, deadline, call.Cancellation, call.Get(force));
            await new ClusterCall(call).UntilAsync(
                report => ClusterText.Departure(report, leaves), deadline, call.Cancellation, done);
            await WarnOfCertificateAsync(call.Api.Nodes[0], leaves);
        });
    }

    private static Command Replace()
    {
        Option<string> client = Client();
        Option<string> peer = Peer();
        Option<int> wait = SharedOptions.Wait();
        Argument<uint> old = SharedOptions.Node("OLD", "The node to remove.");
        Argument<uint> node = SharedOptions.Node("NEW", "Id of the new node.");
        var command = new CommandWithExample(
            "replace", "Replace a node by a new one, when the new one has received all data.",
            "raftmq cluster replace 2 4 --client 127.0.0.1:8084 --peer 127.0.0.1:7004") { old, node, client, peer, wait };
        return command.RunsOnCluster(async call =>
        {
            (uint leaves, uint newcomer) = (call.Get(old), call.Get(node));
            AddMemberRequest member = MemberOf(call.Arguments, client, peer) with { Replaces = leaves };
            var deadline = new Deadline(call.Get(wait));
            ClusterReport before = await call.Api.GetClusterAsync(deadline, call.Cancellation);
            string done = ClusterText.Replaced(before, leaves, newcomer);
            if ((ClusterText.OtherHistory(before, leaves) ?? ClusterText.OtherIsDown(before, leaves)) is { } warning)
            {
                await CommandConsole.Error.WriteLineAsync(warning);
            }

            await call.Api.AddMemberAsync(newcomer, member, deadline, call.Cancellation);
            await new ClusterCall(call).UntilAsync(
                report => ClusterText.Arrival(report, newcomer, HowToStart) ?? ClusterText.Departure(report, leaves),
                deadline, call.Cancellation, done, undo: $"raftmq cluster remove {newcomer}");
            await WarnOfCertificateAsync(call.Api.Nodes[0], leaves);
        });
    }

    private static Command Move()
    {
        Option<string> client = Client();
        Option<string> peer = Peer();
        Argument<uint> node = SharedOptions.Node("NODE", "The node whose addresses change.");
        var command = new CommandWithExample(
            "move", "Change the addresses of a node. The new addresses apply when the node restarts.",
            "raftmq cluster move 2 --client 127.0.0.1:9082 --peer 127.0.0.1:9002") { node, client, peer };
        return command.RunsOnCluster(async call =>
        {
            uint moves = call.Get(node);
            AddMemberRequest member = MemberOf(call.Arguments, client, peer);
            await call.Api.MoveMemberAsync(moves, new MoveMemberRequest(member.Client, member.Peer), call.Cancellation);
            string done = $"node {moves} has new addresses from its next start: client {call.Get(client)}, peer "
                + $"{call.Get(peer)}";
            await (call.IsJson ? new ClusterCall(call).PrintAsync(await call.Api.GetClusterAsync(call.Cancellation), done)
                : CommandConsole.Out.WriteLineAsync(done));
        });
    }

    private static Command Transfer()
    {
        Argument<uint> node = SharedOptions.Node("NODE", "The new leader. [default: the voter with the longest log]");
        node.Arity = ArgumentArity.ZeroOrOne;
        var command = new CommandWithExample(
            "transfer", "Transfer leadership to another node.", "raftmq cluster transfer 2") { node };
        return command.RunsOnCluster(async call =>
        {
            await call.Api.TransferLeadershipAsync(
                call.Arguments.GetResult(node) is { Tokens.Count: > 0 } ? call.Get(node) : null, call.Cancellation);
            ClusterReport report = await call.Api.GetClusterAsync(call.Cancellation);
            await new ClusterCall(call).PrintAsync(
                report, report.Leader is { } leader ? $"node {leader} leads" : "another node leads");
        });
    }

    private static Command Limits()
    {
        Option<Dictionary<string, long>> set = LimitOption.Build();
        var command = new CommandWithExample(
            "limits", "Show or change the limits of the cluster.",
            "raftmq cluster limits\nraftmq cluster limits --set maxMessageBytes=2MiB") { set };
        Option<bool> yes = ChangePreview.Yes();
        command.Add(ChangePreview.Option());
        command.Add(yes);
        return command.RunsOnCluster(async call =>
        {
            var changes = new ClusterLimitValues();
            foreach ((string limit, long value) in call.Get(set) ?? [])
            {
                changes[limit] = value;
            }

            Task<ApiReply<ClusterLimitValues>> SendAsync() => call.Api.ClusterLimitsAsync(changes, call.Cancellation);

            // Only a shorter time of the trash can erase something. Other limits must be changeable on an overloaded node, too.
            bool hasPreview = changes.Count > 0 && (ChangePreview.IsDryRun(call) || changes.ContainsKey("trashMs"));
            if (hasPreview && await ChangePreview.ShowOrConfirmAsync(call, yes, SendAsync))
            {
                return;
            }

            ApiReply<ClusterLimitValues> reply = await SendAsync();
            await CommandConsole.Out.WriteLineAsync(call.IsJson ? reply.Json.GetRawText() : ClusterText.Limits(reply.Value));
        });
    }

    private static Task WarnOfCertificateAsync(Uri url, uint removed) => url.Scheme != Uri.UriSchemeHttps ? Task.CompletedTask
        : CommandConsole.Error.WriteLineAsync(
            $"the certificate of node {removed} still gives full control; if others can get its key, "
            + "replace the certificate authority, beginning with raftmq secure authority add "
            + "(docs/operations/secure-a-cluster.md#replace-the-authority)");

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
