namespace RaftMQ.Broker.Cluster;

/// <summary>What a client can do with the cluster: members, leader, limits, backups, and other clients' connections.</summary>
public sealed class ClusterSession
{
    private const int ExampleClientPort = 8080;
    private const int ExamplePeerPort = 7001;

    private readonly BrokerSession _session;
    private readonly MessageBroker _broker;

    internal ClusterSession(BrokerSession session) => (_session, _broker) = (session, session.Broker);

    /// <summary>Needs the role operator.</summary>
    /// <param name="node">The id of the next leader; null for the node with the most complete log.</param>
    public Task TransferLeadershipAsync(uint? node) =>
        ChangeAsync(UserRole.Operator, () => new LeadershipTransfer(node is { } id ? new NodeId(id) : null));

    /// <summary>Adds a member, which may replace another member or be a standby. Needs the role admin.</summary>
    public Task AddMemberAsync(uint node, AddMemberRequest request) => ChangeAsync(UserRole.Admin, () =>
    {
        RequireAddresses(request.Client, request.Peer);
        var member = new Member(new NodeId(node), 0, request.Peer, request.Client, IsStandby: request.Standby == true);
        return request.Replaces switch
        {
            null => new MemberAddition(member),
            _ when member.IsStandby => throw new ProblemException(
                Problem.Of(Reason.BadMember, "a standby cannot replace a member",
                    "add the standby first, and name the member to replace when you promote it")),
            { } old => new MemberReplacement(new NodeId(old), member),
        };
    });

    /// <summary>Lets a standby become a voter, which may replace another member. Needs the role admin.</summary>
    public Task PromoteMemberAsync(uint node, uint? replaces) =>
        ChangeAsync(UserRole.Admin, () => new StandbyPromotion(new NodeId(node), replaces is { } old ? new NodeId(old) : null));

    /// <summary>
    /// Changes the addresses of a member. Needs the role admin, because <c>raftmq</c> commands will send their credentials to the
    /// new addresses.
    /// </summary>
    public Task MoveMemberAsync(uint node, string client, string peer) => ChangeAsync(UserRole.Admin, () =>
    {
        RequireAddresses(client, peer);
        return new MemberMove(new NodeId(node), peer, client);
    });

    /// <summary>Removes a member. Needs the role admin.</summary>
    /// <param name="checkAsync">Throws if the removal is refused.</param>
    public Task RemoveMemberAsync(uint node, Func<Task> checkAsync) => AuditAsync(UserRole.Admin, async () =>
    {
        await checkAsync();
        await _broker.Changes.ExecuteAsync(new MemberRemoval(new NodeId(node)), _session.Aborted);
    });

    /// <summary>The limits of the cluster, from the log entries that this node has applied. Never waits.</summary>
    public EngineLimits GetLimits() =>
        _broker.Node.Status.Limits ?? throw new ProblemException(Outcomes.NoLeader(_broker.Node.Status));

    /// <returns>All limits after the change.</returns>
    public async Task<EngineLimits> ChangeLimitsAsync(IEnumerable<(EngineLimit Limit, long Value)> values)
    {
        var changes = new LimitChanges();
        EngineLimits changed = _broker.Limits;
        foreach ((EngineLimit limit, long value) in values)
        {
            changes.Set(limit, value);
            changed = changed.With(limit, value);
        }

        if (ClusterLimits.CheckMaxBytes(changed) is { } wrong)
        {
            throw new ProblemException(new Problem(Reason.BadLimit, $"the setting limits.maxBytes: {wrong}"));
        }

        await _session.ExecuteAsync(new ChangeLimits(changes), "");
        return _broker.Limits;
    }

    /// <summary>Closes an AMQP connection on any node, or one of its channels. Needs the role operator.</summary>
    /// <param name="id">The connection's id, the id of its session, or its name.</param>
    /// <param name="reason">The text that the client of the closed connection receives.</param>
    public Task CloseConnectionAsync(string id, string reason, int? channel = null) =>
        AuditAsync(UserRole.Operator, () => _broker.RemoteClients.CloseAsync(new ConnectionClose(id, reason, channel)));

    /// <summary>Writes a backup of the node's data, as a file for <c>raftmq restore</c>. Needs the role admin.</summary>
    /// <exception cref="ProblemException">The backup could not begin, or the written data is incomplete.</exception>
    public Task WriteBackupAsync(Stream output) => AuditAsync(UserRole.Admin, () => CopyBackupAsync(output));

    /// <summary>Lets all nodes remove the bytes of erased messages from their disks. Needs the role admin.</summary>
    /// <param name="upTo">Continues an earlier call; null for all messages that are gone now.</param>
    public async Task<CompactionResponse> CompactAsync(ulong? upTo)
    {
        if (upTo is null)
        {
            await AuditAsync(UserRole.Admin, () => Task.CompletedTask);
        }

        await _session.Caller.RequireAsync(UserRole.Admin, _session.Aborted);
        ulong last = await _session.ReadAsync(static state => state.LastIndex);
        if (upTo > last)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"upTo is {upTo}, but the log ends at {last}", "send the value of the previous response"));
        }

        return await _broker.Compactions.ContinueAsync(upTo ?? last);
    }

    private async Task CopyBackupAsync(Stream output)
    {
        if (_broker.Node.Status.IsStaleStandby)
        {
            throw new ProblemException(Problem.Of(
                Reason.NotReady, "this standby has not caught up since its start, so a backup could lack much of its log",
                "wait; if the voters are lost, stop this node and run raftmq recover"));
        }

        // After a linearizable read, the backup has every confirmed write. The read may fail: a backup must not need a majority.
        if (_broker.Node.Status.Leader is not null)
        {
            await _broker.Node.ReadAsync(static _ => true, _session.Aborted);
        }

        try
        {
            await foreach (ReadOnlyMemory<byte> chunk in _broker.Node.BackupAsync(_session.Aborted))
            {
                await output.WriteAsync(chunk, _session.Aborted);
            }

            _broker.OnBackupWritten();
        }
        catch (BackupEndedException ended) when (ended.Outcome == RequestOutcome.ReadFailed)
        {
            throw new ProblemException(Problem.Of(
                Reason.Internal, "the snapshot for this backup could not be restored", "the log of the node says why"));
        }
        catch (BackupEndedException ended)
        {
            LimitReached limit = ended.Outcome == RequestOutcome.Overloaded ? new LimitReached(NodeLimit.Backups, 1) : default;
            var result = new OperationResult(ended.Outcome, null) { Limit = limit };
            throw new ProblemException(Outcomes.ProblemOf(result, "", _broker.Node.Status) ?? new Problem(Reason.Internal));
        }
    }

    private static void RequireAddresses(string client, string peer)
    {
        try
        {
            if (HostPort.ParseReachable(client, ExampleClientPort) == HostPort.ParseReachable(peer, ExamplePeerPort))
            {
                throw new ProblemException(new Problem(Reason.BadMember,
                    $"{client} cannot be both the client address and the peer address"));
            }
        }
        catch (FormatException wrong)
        {
            throw new ProblemException(new Problem(Reason.BadMember, wrong.Message));
        }
    }

    /// <param name="validChange">Validates and creates the change. A refusal in this function is audited, too.</param>
    private Task ChangeAsync(UserRole role, Func<ClusterChange> validChange) =>
        AuditAsync(role, () => _broker.Changes.ExecuteAsync(validChange(), _session.Aborted));

    /// <summary>Checks the role, executes an action that bypasses the queue engine, and audits its outcome.</summary>
    private async Task AuditAsync(UserRole role, Func<Task> work)
    {
        if (_session.IsPreview)
        {
            throw new NotSupportedException("an action that bypasses the queue engine has no preview");
        }

        await _session.Caller.RequireAsync(role, _session.Aborted);
        (string action, string target) = _session.Connection.DescribeRequest();
        string outcome = "unknown";
        try
        {
            await work();
            outcome = "done";
        }
        catch (ProblemException refused)
        {
            outcome = refused.Problem.Reason.Token;
            throw;
        }
        finally
        {
            _broker.Audit.Record(_session, action, target, outcome);
        }
    }
}
