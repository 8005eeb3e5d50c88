using RaftMQ.Storage.Identity;

namespace RaftMQ.Server.Startup;

/// <summary>
/// Runs a node that joins a running cluster, or has joined before. A node without data asks the cluster for its id and members,
/// and waits until a member responds. A node with data has both in its log, so it asks only briefly. It waits only if the log
/// turns out to be damaged. A folder of another cluster is refused.
/// </summary>
/// <param name="url">The client address of a member.</param>
internal sealed partial class JoiningNode(Uri url, ILogger logger, StopSignal stop)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a node with data waits for a response.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The plan after the cluster has responded. A repeated start does not ask again.</summary>
    private NodePlan? _informed;

    /// <summary>Asks the cluster for its members, and runs the node until it ends or is asked to stop.</summary>
    /// <exception cref="CommandFailedException">The folder belongs to another cluster, or the node has failed.</exception>
    public async Task RunAsync(NodePlan plan, ILoggerFactory logs)
    {
        if (ClusterOf(plan.DataFolder) is not { } mine)
        {
            // The start fails with the same error, and explains it.
            _informed = plan;
        }
        else if (!mine.IsSet)
        {
            _informed ??= await KeepAskingAsync(plan, "empty", report => Join(plan, report));
        }
        else if ((_informed ??= await AskBrieflyAsync(plan, mine)) is null)
        {
            try
            {
                await NodeProcess.RunAsync(plan, logs, stop);
            }
            catch (CommandFailedException failure) when (failure.Data[nameof(NodeEnd.LacksMembers)] is true)
            {
                LogDamaged(logger, failure.Message);
                _informed = await KeepAskingAsync(plan, "damaged", report => Rejoin(plan, mine, report));
            }
        }

        if (_informed is not null)
        {
            await NodeProcess.RunAsync(_informed.ListeningAs(plan), logs, stop);
        }
    }

    /// <returns><see cref="ClusterId.None"/> for a folder without data; null if the folder cannot be read.</returns>
    private static ClusterId? ClusterOf(string folder)
    {
        try
        {
            return IdentityFile.Read(new PhysicalFileSystem(folder))?.Cluster ?? ClusterId.None;
        }
        catch (Exception failure) when (
            failure is StorageDamagedException or StorageRefusedException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <returns>Null without a usable response.</returns>
    private async Task<NodePlan?> AskBrieflyAsync(NodePlan plan, ClusterId mine)
    {
        using ClusterClient cluster = ClientOf(plan);
        using var timeout = new CancellationTokenSource(ResponseTimeout, TimeProvider.System);
        try
        {
            return (await TryAskAsync(cluster, report => Rejoin(plan, mine, report), timeout.Token)).Informed;
        }
        catch (Exception failure) when (
            failure is OperationCanceledException || (failure as CommandFailedException)?.ExitCode == ExitCode.AccessRefused)
        {
            return null;
        }
    }

    private NodePlan Rejoin(NodePlan plan, ClusterId mine, ClusterReport report)
    {
        if (report.Cluster != mine.ToString())
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"the data folder {plan.DataFolder} belongs to cluster {mine}, and {url.GetLeftPart(UriPartial.Authority)} to "
                + $"cluster {report.Cluster}; to join the other cluster, start with an empty folder; "
                + "to stay in the folder's cluster, start without --join and the key \"join\"");
        }

        return report.Members.Any(member => member.Node == plan.Node.Node.Value) ? Among(plan, report) : plan;
    }

    private ClusterClient ClientOf(NodePlan plan, params IEnumerable<Uri> others) =>
        new([.. others.Prepend(url).Distinct()], CredentialsOf(plan), text => LogHeard(logger, text))
        {
            Advice = "name another node of the cluster with --join, or run raftmq recover if the cluster is permanently lost",
        };

    /// <summary>
    /// Returns the credentials for logging in at a member. With TLS, this is the node certificate. Without TLS, it is the user or
    /// the token in the environment.
    /// </summary>
    /// <exception cref="CommandFailedException">The environment is invalid.</exception>
    private CommandCredentials CredentialsOf(NodePlan plan)
    {
        if (plan.Certificates?.Node is not { } node || url.Scheme != Uri.UriSchemeHttps)
        {
            return new CommandCredentials
            {
                Authorization = ClientVariables.AuthorizationOf(
                    name => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null,
                    user => throw new CommandFailedException(
                        ExitCode.Configuration, $"the password of {user} is missing; set {ClientVariables.Password}")),
                AllowsInsecure = plan.AllowsInsecure,
            };
        }

        // Also trust the system's authorities, because the member may show a public certificate (tls.publicFolder).
        using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        X509Certificate2Collection authorities = system.Certificates;
        authorities.AddRange(node.Authorities.Certificates.ToArray());
        return new CommandCredentials { Certificate = node.Own, Authorities = authorities };
    }

    /// <returns>Null if the node was asked to stop.</returns>
    private async Task<NodePlan?> KeepAskingAsync(NodePlan plan, string folderState, Func<ClusterReport, NodePlan> inform)
    {
        // The member at the URL may be the one that this node replaces.
        IEnumerable<Uri> others = plan.Node.Members.Where(member => member.Node != plan.Node.Node)
            .Select(member => Uri.TryCreate($"{url.Scheme}://{member.ClientAddress}", UriKind.Absolute, out Uri? at) ? at : url);
        using ClusterClient cluster = ClientOf(plan, others);
        string? said = null;
        while (!stop.Requested.IsCompleted)
        {
            Task<(NodePlan? Informed, string Problem)> asking = TryAskAsync(cluster, inform, CancellationToken.None);
            await Task.WhenAny(stop.Requested, asking);
            if (stop.Requested.IsCompleted)
            {
                break;
            }

            (NodePlan? joining, string problem) = await asking;
            if (joining is not null)
            {
                return joining;
            }

            if (problem != said)
            {
                said = problem;
                LogWaiting(logger, folderState, url, problem);
            }

            await stop.Requested.AtMost(RetryInterval, TimeProvider.System);
        }

        return null;
    }

    private static async Task<(NodePlan? Informed, string Problem)> TryAskAsync(
        ClusterClient cluster, Func<ClusterReport, NodePlan> inform, CancellationToken cancellation)
    {
        try
        {
            ClusterReport report = await cluster.GetClusterAsync(cancellation);
            return report.Cluster is null ? (null, "it has not been created yet") : (inform(report), "");
        }
        catch (CommandFailedException failure) when (
            failure.ExitCode != ExitCode.AccessRefused && failure.ExitCode != ExitCode.DataRefused)
        {
            // A refused login is not retried, because the cluster would block this address.
            return (null, failure.Message);
        }
        catch (Exception odd) when (odd is FormatException or OverflowException or ArgumentException)
        {
            return (null, $"its response has an invalid cluster id or invalid members: {odd.Message}");
        }
    }

    private NodePlan Join(NodePlan plan, ClusterReport report)
    {
        NodePlan joining = Among(plan, report);
        joining = joining with { Node = joining.Node with { Joins = ClusterId.Parse(report.Cluster!) } };
        Member self = joining.Node.Members[0];
        string nodes = string.Join(", ", report.Members.Select(member => member.Node));
        if (report.ClusterVersion is { } version && joining.Node.Replica.Understands.Validate(version) is { } problem)
        {
            LogTooOld(logger, report.Cluster!, problem);
        }

        if (report.Members.Any(member => member.Node == self.Node.Value))
        {
            LogExpected(logger, report.Cluster!, nodes);
        }
        else
        {
            string command =
                $"raftmq cluster add {self.Node} --client {self.ClientAddress} --peer {self.PeerAddress} --url "
                + url.GetLeftPart(UriPartial.Authority);
            LogUnknown(logger, report.Cluster!, nodes, command, self.Node);
        }

        return joining;
    }

    /// <summary>
    /// Returns a plan with the members of the cluster. This node comes first. Other standbys are left out, because they cannot
    /// help to admit this node after a repair.
    /// </summary>
    private static NodePlan Among(NodePlan plan, ClusterReport report)
    {
        Member self = plan.Node.Members.First(member => member.Node == plan.Node.Node) with
        {
            IsStandby = report.Members.Any(member => member.Node == plan.Node.Node.Value && member.Standby),
        };
        Member[] others =
            [.. report.Members.Where(member => member.Node != self.Node.Value && !member.Standby)
            .Select(member => new Member(new NodeId(member.Node), 0, member.Peer, member.Client))];
        Array.ForEach(others, member => PeerAddress.Parse(member.PeerAddress));
        return plan with
        {
            Node = plan.Node with { Members = [self, .. others] },
            Peers = plan.Peers with { Peers = others.ToDictionary(member => member.Node, member => member.PeerAddress) },
        };
    }

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "JoinWaiting",
        Message = "the data folder is {Folder}; asking {Url} for the cluster to join: {Why}")]
    private static partial void LogWaiting(ILogger logger, string folder, Uri url, string why);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "JoinDamaged",
        Message = "this node needs a repair, but knows no other member to get the data from; "
        + "it tries again when the node at its join address responds: {Why}")]
    private static partial void LogDamaged(ILogger logger, string why);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "JoinHeard", Message = "looking for the members of the cluster to join: {What}")]
    private static partial void LogHeard(ILogger logger, string what);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "JoinTooOld", Message = "cluster {Cluster} does not accept this node: {Why}")]
    private static partial void LogTooOld(ILogger logger, string cluster, string why);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "JoinExpected",
        Message = "joining cluster {Cluster} of nodes {Nodes}, which has this node as a member")]
    private static partial void LogExpected(ILogger logger, string cluster, string nodes);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "JoinUnknown",
        Message =
        "waiting until this node is added to cluster {Cluster} of nodes {Nodes}: {Command} (if this node replaces the node "
        + "with the id OLD, use `replace OLD {Node}` instead of `add {Node}`; for a standby, append --standby)")]
    private static partial void LogUnknown(ILogger logger, string cluster, string nodes, string command, NodeId node);
}
