using RaftMQ.Queues.Limits;

namespace RaftMQ.Broker;

// Methods for the members, the leader, the limits and backups. If "forward" is true, a follower forwards a change to the leader;
// otherwise the reply names the leader.
public sealed partial class BrokerSession
{
    /// <summary>Ports rarely change, so a list of ports may be this old.</summary>
    private static readonly TimeSpan _maxAgeOfPorts = TimeSpan.FromSeconds(5);

    /// <summary>Asks all members how they are now. Needs the role monitor, but no leader.</summary>
    public async Task<IReadOnlyList<RosterNode>> ListNodesAsync()
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        return (await _broker.Census.TakeAsync(TimeSpan.Zero, Aborted)).Nodes;
    }

    /// <summary>The open ports of this node, and then those of the other nodes if the client has the role monitor.</summary>
    public async Task<IEnumerable<(uint Node, OpenPort Port)>> ListPortsAsync()
    {
        uint self = _broker.Monitor.Node;
        IEnumerable<RosterNode> nodes =
            Caller.Role >= UserRole.Monitor ? (await _broker.Census.TakeAsync(_maxAgeOfPorts, Aborted)).Nodes : [];
        return _broker.Monitor.OpenPorts().Select(port => (self, port)).Concat(nodes.Where(node => node.Node != self)
            .SelectMany(node => node.Process?.Ports ?? [], (node, port) => (node.Node, port)));
    }

    /// <summary>The nodes that refuse publishes because their disks are full.</summary>
    public async Task<uint[]> ListFullDisksAsync() =>
    [
        .. (await _broker.Census.TakeAsync(TimeSpan.Zero, Aborted)).Nodes
            .Where(node => node.Process?.IsDiskFull == true).Select(node => node.Node),
    ];

    /// <inheritdoc cref="NodeRoster.WhyQuorumCritical"/>
    public async Task<string?> WhyQuorumCriticalAsync() =>
        (await _broker.Census.TakeAsync(TimeSpan.Zero, Aborted)).WhyQuorumCritical();

    private const int ExampleClientPort = 8080;
    private const int ExamplePeerPort = 7001;

    /// <summary>Transfers leadership. Needs the role operator.</summary>
    /// <param name="node">The id of the next leader; null for the node with the most complete log.</param>
    public Task<ChangeReply> TransferLeadershipAsync(uint? node, bool forward) =>
        ChangeClusterAsync(UserRole.Operator, forward, () => new LeadershipTransfer(node is { } id ? new NodeId(id) : null));

    /// <summary>Adds a member, which may replace another member. Needs the role admin.</summary>
    public Task<ChangeReply> AddMemberAsync(uint node, string client, string peer, uint? replaces, bool forward) =>
        ChangeClusterAsync(UserRole.Admin, forward, () =>
        {
            RequireAddresses(client, peer);
            var member = new Member(new NodeId(node), 0, peer, client);
            return replaces is { } old ? new MemberReplacement(new NodeId(old), member) : new MemberAddition(member);
        });

    /// <summary>
    /// Changes the addresses of a member. Needs the role admin, because <c>raftmq</c> commands will send their credentials to the
    /// new addresses.
    /// </summary>
    public Task<ChangeReply> MoveMemberAsync(uint node, string client, string peer, bool forward) =>
        ChangeClusterAsync(UserRole.Admin, forward, () =>
        {
            RequireAddresses(client, peer);
            return new MemberMove(new NodeId(node), peer, client);
        });

    /// <summary>Removes a member. Needs the role admin.</summary>
    public Task<ChangeReply> RemoveMemberAsync(uint node, bool forward) =>
        ChangeClusterAsync(UserRole.Admin, forward, () => new MemberRemoval(new NodeId(node)));

    /// <summary>The current limits of the cluster, from the log entries that this node has applied. Never waits.</summary>
    public EngineLimits GetClusterLimits() => Node.Status.Limits ?? throw new ProblemException(Outcomes.NoLeader(Node.Status));

    /// <summary>Changes some limits of the cluster.</summary>
    /// <returns>All limits after the change.</returns>
    public async Task<EngineLimits> ChangeClusterLimitsAsync(IEnumerable<(EngineLimit Limit, long Value)> values)
    {
        var changes = new LimitChanges();
        EngineLimits changed = Limits;
        foreach ((EngineLimit limit, long value) in values)
        {
            changes.Set(limit, value);
            changed = changed.With(limit, value);
        }

        if (ClusterLimits.CheckMaxBytes(changed) is { } wrong)
        {
            throw new ProblemException(new Problem(Reason.BadLimit, $"the setting limits.maxBytes: {wrong}"));
        }

        await ExecuteAsync(new ChangeLimits(changes), "");
        return Limits;
    }

    /// <summary>Writes a backup of the node's data, as a file for <c>raftmq restore</c>. Needs the role admin.</summary>
    /// <exception cref="ProblemException">The backup could not begin, or the written data is incomplete.</exception>
    public async Task WriteBackupAsync(Stream output)
    {
        await AuditAsync(UserRole.Admin, async () =>
        {
            await CopyBackupAsync(output);
            return Done;
        });
    }

    private async Task CopyBackupAsync(Stream output)
    {
        try
        {
            await foreach (ReadOnlyMemory<byte> chunk in Node.BackupAsync(Aborted))
            {
                await output.WriteAsync(chunk, Aborted);
            }
        }
        catch (BackupEndedException ended)
        {
            LimitReached limit = ended.Outcome == RequestOutcome.Overloaded ? new LimitReached(NodeLimit.Backups, 1) : default;
            var result = new OperationResult(ended.Outcome, null) { Limit = limit };
            throw new ProblemException(Outcomes.ProblemOf(result, "", Node.Status) ?? new Problem(Reason.Internal));
        }
    }

    private static void RequireAddresses(string client, string peer)
    {
        try
        {
            if (HostPort.ParseReachable(client, ExampleClientPort) == HostPort.ParseReachable(peer, ExamplePeerPort))
            {
                throw new ProblemException(new Problem(Reason.BadMember, $"{client} cannot be both addresses"));
            }
        }
        catch (FormatException wrong)
        {
            throw new ProblemException(new Problem(Reason.BadMember, wrong.Message));
        }
    }

    /// <param name="validChange">Validates and creates the change. A refusal in this function is audited, too.</param>
    private async Task<ChangeReply> ChangeClusterAsync(UserRole role, bool forward, Func<ClusterChange> validChange)
    {
        ChangeReply reply = default!;
        await AuditAsync(role, async () =>
        {
            ClusterChange change = validChange();
            reply = await new ClusterChanges(Node, _broker.Configuration, _broker.Peers).ExecuteAsync(change, forward, Aborted);
            return reply.RedirectTo is null ? Done : Reason.NotLeader.Token;
        });
        return reply;
    }
}
