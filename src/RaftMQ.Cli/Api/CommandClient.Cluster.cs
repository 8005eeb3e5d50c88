namespace RaftMQ.Cli.Api;

// The members and the limits of the cluster. A change of members throws CommandFailedException if it fails, and is retried while
// there is no leader or its outcome is unknown.
internal sealed partial class CommandClient
{
    /// <summary>
    /// The timeout of one attempt to change the cluster. It is longer than the ten seconds that a node waits by default, and
    /// leaves time to retry with another leader.
    /// </summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(13);

    /// <summary>A function that extends an error message with the reason why the cluster in the report has no leader.</summary>
    public Func<string, ClusterReport, string> ExplainNoLeader { get; init; } = (problem, _) => problem;

    /// <summary>
    /// Reads the members of the cluster, and gives up at the deadline. Commands call this method before they request a change.
    /// </summary>
    public async Task<ClusterReport> GetClusterAsync(Deadline deadline, CancellationToken cancellation)
    {
        using CancellationTokenSource limit = deadline.Link(cancellation);
        try
        {
            return await GetClusterAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused,
                $"{AwaitedNode ?? "no node reported the members"} within {deadline.Seconds} s; nothing was requested");
        }
    }

    /// <summary>Starts to add a member, which may replace another member.</summary>
    public Task AddMemberAsync(uint node, AddMemberRequest member, Deadline deadline, CancellationToken cancellation) =>
        SendChangeAsync(new(HttpMethod.Put, $"cluster/members/{node}", ApiJson.Utf8(member)), deadline, null, cancellation);

    /// <summary>Starts to make a standby a voter, which may replace another member.</summary>
    public Task PromoteMemberAsync(uint node, uint? replaces, Deadline deadline, CancellationToken cancellation) =>
        SendChangeAsync(
            new(HttpMethod.Post, $"cluster/members/{node}/promote", ApiJson.Utf8(new PromoteMemberRequest(replaces))), deadline,
            null, cancellation);

    /// <summary>Starts to remove a member.</summary>
    public Task RemoveMemberAsync(uint node, Deadline deadline, CancellationToken cancellation, bool force = false) =>
        SendChangeAsync(
            new(HttpMethod.Delete, $"cluster/members/{node}{Query(Flag("force", force))}"), deadline, null, cancellation);

    /// <param name="upTo">Of the previous response; null for the first request.</param>
    public Task<ApiReply<CompactionResponse>> CompactAsync(long? upTo, CancellationToken cancellation) =>
        SendAsync<CompactionResponse>(
            new(HttpMethod.Post, $"cluster/compaction{(upTo is null ? "" : $"?upTo={upTo}")}"), cancellation);

    public Task MoveMemberAsync(uint node, MoveMemberRequest addresses, CancellationToken cancellation) => SendChangeAsync(
        new(HttpMethod.Patch, $"cluster/members/{node}", ApiJson.Utf8(addresses)),
        new Deadline(MaxRetrySeconds), null, cancellation);

    /// <summary>
    /// Transfers leadership. A request without a successor is not idempotent: a retry would transfer leadership again. So such a
    /// request counts as done as soon as the leader has changed.
    /// </summary>
    /// <param name="successor">The id of the new leader; null to choose the node with the most complete log.</param>
    public Task TransferLeadershipAsync(uint? successor, CancellationToken cancellation)
    {
        uint? first = null;
        var request = new ApiRequest(HttpMethod.Put, "cluster/leader", ApiJson.Utf8(new TransferLeadershipRequest(successor)));
        return SendChangeAsync(
            request, new Deadline(MaxRetrySeconds), leader => successor is null && leader != (first ??= leader), cancellation);
    }

    /// <summary>Applies the changes, if there are any, and reads all limits of the cluster.</summary>
    public Task<ApiReply<ClusterLimitValues>> ClusterLimitsAsync(ClusterLimitValues changes, CancellationToken cancellation) =>
        SendAsync<ClusterLimitValues>(LimitsRequest("cluster", changes), cancellation);

    /// <summary>
    /// Sends a change of members or of the leader, and retries until the cluster has started to execute it. The deadline is
    /// limited to between 1 and 30 seconds. Any node would forward the change. But the change may remove the only node that the
    /// user has named, so each attempt first finds the members, and explains from their report why there is no leader.
    /// </summary>
    /// <param name="isDoneUnder">
    /// Only for a request that is not idempotent. Gets the id of the current leader, and returns whether the request counts as
    /// done.
    /// </param>
    private async Task<ApiReply> SendChangeAsync(
        ApiRequest request, Deadline deadline, Func<uint, bool>? isDoneUnder, CancellationToken cancellation)
    {
        request = request with { Key = null, Timeout = ChangeTimeout, MaxResponseBytes = LeaderSearch.MaxResponseBytes };
        deadline = deadline with { Seconds = Math.Clamp(deadline.Seconds, 1, MaxRetrySeconds) };
        using CancellationTokenSource limit = deadline.Link(cancellation);
        var unreached = new UnreachedLeader(deadline.Clock);
        ApiReply? last = null;
        try
        {
            ApiReply reply = await RetryAsync(
                async () => last = await TryChangeAsync(request, unreached, isDoneUnder, limit.Token),
                mayRetry: _ => true, deadline.Seconds, limit.Token);
            reply.Required();
            return reply;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            string why = last?.Problem ?? $"{AwaitedNode ?? "the cluster has not responded"}; repeat the command to try again";
            throw new CommandFailedException(
                ExitCode.ClusterRefused, $"timed out after {deadline.Seconds} s; the change may not have started: {why}")
            {
                Problem = last?.Error,
            };
        }
    }

    private async Task<ApiReply> TryChangeAsync(
        ApiRequest request, UnreachedLeader unreached, Func<uint, bool>? isDoneUnder, CancellationToken cancellation)
    {
        FoundNode found = await FindLeaderAsync(cancellation);
        ClusterReport cluster = found.Report;
        if (unreached.IsExhausted(found))
        {
            throw new CommandFailedException(found.ExitCode, $"node {cluster.Leader} is the leader: {found.Unreached}");
        }

        if (isDoneUnder is not null && cluster.Leader != cluster.Node)
        {
            return Retry(found.Unreached ?? ExplainNoLeader("no leader at the moment", cluster));
        }

        if (isDoneUnder?.Invoke(cluster.Node) == true)
        {
            return new ApiReply(ReplyKind.Done, default);
        }

        // Send to the address at which the node has responded. The leader's address in the report may be wrong or outdated.
        ApiReply reply = await SendOnceAsync(found.Url, request, cancellation);
        string problem = reply is { Status: { } status, Error: null } ? $"the cluster responded {(int)status}" : reply.Problem;
        return reply.Status switch
        {
            HttpStatusCode.OK => reply with { Kind = ReplyKind.Done },
            null when reply.ExitCode.NeedsPerson => reply,
            null or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout =>
                Retry(ExplainNoLeader(problem, cluster)),
            _ => reply with { Kind = ReplyKind.Refused, Problem = problem },
        };

        static ApiReply Retry(string problem) => new(ReplyKind.Unavailable, default, problem);
    }

    /// <summary>
    /// Tracks a leader that other nodes report, but that does not respond. Either the leader has just failed and an election will
    /// follow, or its client address is wrong.
    /// </summary>
    private sealed class UnreachedLeader(TimeProvider clock)
    {
        /// <summary>
        /// The minimum time to wait for an election. A normal election takes a tenth of this time, so after the wait the
        /// followers no longer report a failed leader.
        /// </summary>
        private static readonly TimeSpan MinWait = TimeSpan.FromSeconds(2);

        private (uint? Leader, ulong Term) _which;
        private long _since;

        /// <summary>Whether the nodes have reported the same unreachable leader for longer than an election takes.</summary>
        public bool IsExhausted(FoundNode found)
        {
            (uint? Leader, ulong Term) now = found.Unreached is null ? default : (found.Report.Leader, found.Report.Term);
            if (now == default || now != _which)
            {
                (_which, _since) = (now, clock.GetTimestamp());
                return false;
            }

            return clock.GetElapsedTime(_since) > MinWait + TimeSpan.FromMilliseconds(2.0 * found.Report.ElectionTimeoutMs);
        }
    }
}

/// <summary>A time limit that several steps share. The time runs from the creation of the deadline.</summary>
internal sealed record Deadline(int Seconds, TimeProvider Clock)
{
    private readonly long _began = Clock.GetTimestamp();

    public Deadline(int seconds)
        : this(seconds, TimeProvider.System)
    {
    }

    /// <summary>The time until the deadline; negative after the deadline.</summary>
    public double SecondsLeft => Seconds - Clock.GetElapsedTime(_began).TotalSeconds;

    /// <summary>Returns a token source that is cancelled at the deadline, but after one second at the earliest.</summary>
    public CancellationTokenSource Link(CancellationToken cancellation) =>
        new TimeLimit(TimeSpan.FromSeconds(Math.Max(1, SecondsLeft)), Clock, cancellation);
}
