using System.Security.Cryptography.X509Certificates;
using RaftMQ.Client;
using RaftMQ.Client.Login;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// Starts a node that joins a running cluster, or has joined before. A node without data asks the cluster for its id and members,
/// and waits until a member responds. A node with data has the id and the members in its log. That node also asks, in case its
/// log is damaged, but starts anyway if no member responds within a short timeout. A folder of another cluster is refused.
/// </summary>
internal static partial class JoiningNode
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long a node with data waits for a response.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Asks the cluster for its members.</summary>
    /// <param name="url">The client address of a member.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <exception cref="CommandFailedException">The folder belongs to another cluster.</exception>
    /// <returns>
    /// The plan with the members of the cluster. The plan is unchanged if the node has data and the cluster does not respond.
    /// Null if the node was asked to stop.
    /// </returns>
    public static async Task<NodePlan?> AskAsync(NodePlan plan, Uri url, ILogger logger, StopSignal stop)
    {
        ServerIdentity? identity;
        try
        {
            identity = IdentityFile.Read(new PhysicalFileSystem(plan.DataFolder));
        }
        catch (Exception other) when (
            other is StorageDamagedException or StorageRefusedException or IOException or UnauthorizedAccessException)
        {
            // Continue with the unchanged plan. The start of the node fails with the same error, and the error is explained
            // there.
            return plan;
        }

        return identity is { Cluster: { IsSet: true } mine } ? await AskAgainAsync(plan, url, mine, logger)
            : await AskFirstAsync(plan, url, logger, stop);
    }

    private static async Task<NodePlan> AskAgainAsync(NodePlan plan, Uri url, ClusterId mine, ILogger logger)
    {
        using ApiClient cluster = ClientOf(plan, url, logger);
        using var timeout = new CancellationTokenSource(ResponseTimeout);
        ClusterReport report;
        try
        {
            report = await cluster.GetClusterAsync(timeout.Token);
        }
        catch (Exception silent) when (silent is CommandFailedException or OperationCanceledException)
        {
            return plan;
        }

        if (report.Cluster is { } theirs && theirs != mine.ToString())
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"the data folder {plan.DataFolder} belongs to cluster {mine}, and {url.GetLeftPart(UriPartial.Authority)} to "
                + $"cluster {theirs}; "
                + "to join that one, start with an empty folder; to go on with this one, start without --join and the key "
                    + "\"join\"");
        }

        try
        {
            return report.Cluster is not null && report.Members.Any(member => member.Node == plan.Node.Node.Value)
                ? Among(plan, report) : plan;
        }
        catch (Exception odd) when (odd is FormatException or OverflowException or ArgumentException)
        {
            return plan;
        }
    }

    private static ApiClient ClientOf(NodePlan plan, Uri url, ILogger logger, params IEnumerable<Uri> others) =>
        new([.. others.Prepend(url).Distinct()], CredentialsOf(plan, url), text => LogHeard(logger, text))
        {
            Advice = "name another node of the cluster with --join if it does not come",
        };

    /// <summary>
    /// Returns the credentials for logging in at a member. With TLS, this is the node certificate. Without TLS, it is the user or
    /// the token in the environment.
    /// </summary>
    /// <exception cref="CommandFailedException">The environment is invalid.</exception>
    private static ClientCredentials CredentialsOf(NodePlan plan, Uri url)
    {
        if (plan.Certificates?.Node is not { } node || url.Scheme != Uri.UriSchemeHttps)
        {
            return new ClientCredentials
            {
                Authorization = ClientVariables.ReadAuthorization(),
                AllowsInsecure = plan.AllowsInsecure,
            };
        }

        // Also trust the system's authorities, because the member may show a public certificate (tls.publicFolder).
        using var system = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        X509Certificate2Collection authorities = system.Certificates;
        authorities.AddRange(node.Authorities.Certificates.ToArray());
        return new ClientCredentials { Certificate = node.Own, Authorities = authorities };
    }

    private static async Task<NodePlan?> AskFirstAsync(NodePlan plan, Uri url, ILogger logger, StopSignal stop)
    {
        // The member at the URL may be the one that this node replaces.
        IEnumerable<Uri> others = plan.Node.Members.Where(member => member.Node != plan.Node.Node)
            .Select(member => Uri.TryCreate($"{url.Scheme}://{member.ClientAddress}", UriKind.Absolute, out Uri? at) ? at : url);
        using ApiClient cluster = ClientOf(plan, url, logger, others);
        string? said = null;
        while (!stop.Requested.IsCompleted)
        {
            Task<(NodePlan? Joining, string Problem)> asking = TryAskAsync(plan, cluster, url, logger);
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
                LogWaiting(logger, url, problem);
            }

            await Task.WhenAny(stop.Requested, Task.Delay(RetryInterval));
        }

        return null;
    }

    private static async Task<(NodePlan? Joining, string Problem)> TryAskAsync(
        NodePlan plan, ApiClient cluster, Uri url, ILogger logger)
    {
        try
        {
            ClusterReport report = await cluster.GetClusterAsync(CancellationToken.None);
            return report.Cluster is null ? (null, "it has not been created yet") : (Join(plan, report, url, logger), "");
        }
        catch (CommandFailedException failure) when (failure.ExitCode != ExitCode.AccessRefused)
        {
            // A refused login is not retried, because the cluster would block this address.
            return (null, failure.Message);
        }
        catch (Exception odd) when (odd is FormatException or OverflowException or ArgumentException)
        {
            return (null, $"it names a cluster or members that cannot be: {odd.Message}");
        }
    }

    private static NodePlan Join(NodePlan plan, ClusterReport report, Uri url, ILogger logger)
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

    /// <summary>Returns a plan with the members of the cluster. This node comes first.</summary>
    private static NodePlan Among(NodePlan plan, ClusterReport report)
    {
        Member self = plan.Node.Members.First(member => member.Node == plan.Node.Node);
        Member[] others =
            [.. report.Members.Where(member => member.Node != self.Node.Value)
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
        Message = "the data folder is empty; asking {Url} for the cluster to join: {Why}")]
    private static partial void LogWaiting(ILogger logger, Uri url, string why);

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
        "waiting until this node is added to cluster {Cluster} of nodes {Nodes}: {Command} (to replace another node: replace "
        + "OLD {Node} instead of add {Node})")]
    private static partial void LogUnknown(ILogger logger, string cluster, string nodes, string command, NodeId node);
}
