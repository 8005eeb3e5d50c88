namespace RaftMQ.Http.Cluster;

/// <summary>The members of the cluster and its limits (<c>docs/operations/cluster.md</c>). Every change is idempotent.</summary>
internal static class ClusterEndpoints
{
    /// <summary>The maximum size of a request body on these routes. A member and its addresses need far less.</summary>
    private static readonly BodyLimit ChangeBodyLimit = new(4 * 1024);

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder state = routes.MapGroup("").WithTags("Cluster").WithMetadata(ChangeBodyLimit);
        state.MapGet("/v1/cluster", GetClusterAsync).AndHead().Requires(Requirement.Monitor with { NeedsNoLeader = true });
        state.MapGet("/v1/cluster/limits", GetLimits).AndHead().Requires(Requirement.User);
        state.MapPatch("/v1/cluster/limits", ChangeLimitsAsync).Requires(Requirement.Operator).Essential().AllowsDryRun();

        RouteGroupBuilder changes = routes.MapFeature("Cluster").WithMetadata(ChangeBodyLimit);
        changes.MapPut("/v1/cluster/leader", TransferLeadershipAsync).Requires(Requirement.Operator).Essential();
        changes.MapPut("/v1/cluster/members/{node}", AddMemberAsync).Requires(Requirement.Admin).Essential();
        changes.MapPost("/v1/cluster/members/{node}/promote", PromoteMemberAsync).Requires(Requirement.Admin).Essential();
        changes.MapPatch("/v1/cluster/members/{node}", MoveMemberAsync).Requires(Requirement.Admin).Essential();
        changes.MapDelete("/v1/cluster/members/{node}", RemoveMemberAsync).Requires(Requirement.Admin);
        changes.MapPost("/v1/cluster/compaction", CompactAsync).Requires(Requirement.Admin);
    }

    /// <summary>Show the members and the leader, as this node knows them.</summary>
    internal static async Task<Ok<ClusterReport>> GetClusterAsync(MonitorSession monitor) =>
        TypedResults.Ok(await monitor.GetClusterAsync());

    /// <summary>Show the current limits of the cluster.</summary>
    internal static Ok<ClusterLimitValues> GetLimits(BrokerSession session) => ResponseOf(session.Cluster.GetLimits());

    /// <summary>Change the limits that the body names.</summary>
    /// <response code="200">All limits of the cluster, after the change.</response>
    internal static async Task<Ok<ClusterLimitValues>> ChangeLimitsAsync(BrokerSession session, JsonBody<ClusterLimitValues> body)
    {
        ClusterLimitValues values = body.Value.Count > 0 ? body.Value : throw FieldRule.Refused(
            null, Reason.MissingField, "the body names no limit", $"send {JsonBody.ExampleOf<ClusterLimitValues>()}");
        return ResponseOf(await session.Cluster.ChangeLimitsAsync(
            from limit in ClusterLimits.All
            where values.ContainsKey(ClusterLimits.NameOf(limit))
            select (limit, (long)values[ClusterLimits.NameOf(limit)])));
    }

    /// <summary>Transfer leadership.</summary>
    /// <response code="200">Leadership was transferred.</response>
    internal static Task<Ok<EmptyResponse>> TransferLeadershipAsync(
        BrokerSession session, JsonBody<TransferLeadershipRequest> body) =>
        ResponseOfAsync(session.Cluster.TransferLeadershipAsync(body.Value.Node));

    /// <summary>Add a voter or a standby, or let a new voter replace another member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <response code="200">The change has begun.</response>
    internal static Task<Ok<EmptyResponse>> AddMemberAsync(BrokerSession session, string node, JsonBody<AddMemberRequest> body) =>
        ResponseOfAsync(session.Cluster.AddMemberAsync(IdOf(node), body.Value));

    /// <summary>Let a standby become a voter.</summary>
    /// <param name="node">The id of the standby.</param>
    /// <response code="200">The change has begun.</response>
    internal static Task<Ok<EmptyResponse>> PromoteMemberAsync(
        BrokerSession session, string node, JsonBody<PromoteMemberRequest> body) =>
        ResponseOfAsync(session.Cluster.PromoteMemberAsync(IdOf(node), body.Value.Replaces));

    /// <summary>Change the addresses of a member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <response code="200">The change has begun.</response>
    internal static Task<Ok<EmptyResponse>> MoveMemberAsync(
        BrokerSession session, string node, JsonBody<MoveMemberRequest> body) =>
        ResponseOfAsync(session.Cluster.MoveMemberAsync(IdOf(node), body.Value.Client, body.Value.Peer));

    /// <summary>Remove a member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="force">Remove the member even if the others may not be able to go on without it.</param>
    /// <response code="200">The change has begun.</response>
    internal static Task<Ok<EmptyResponse>> RemoveMemberAsync(
        BrokerSession session, MonitorSession monitor, string node, bool force = false)
    {
        uint id = IdOf(node);
        return ResponseOfAsync(
            session.Cluster.RemoveMemberAsync(id, () => force ? Task.CompletedTask : monitor.RequireRemovableAsync(id)));
    }

    /// <summary>Remove the bytes of erased and consumed messages from all disks. Repeat it until it is complete.</summary>
    /// <param name="upTo">Continue: the value of "upTo" in the previous response.</param>
    internal static async Task<Ok<CompactionResponse>> CompactAsync(
        BrokerSession session, [Range(1, 1L << 52)] long? upTo = null) =>
        TypedResults.Ok(await session.Cluster.CompactAsync((ulong?)upTo));

    private static async Task<Ok<EmptyResponse>> ResponseOfAsync(Task change)
    {
        await change;
        return TypedResults.Ok(new EmptyResponse());
    }

    private static Ok<ClusterLimitValues> ResponseOf(EngineLimits limits)
    {
        var values = new ClusterLimitValues();
        foreach (EngineLimit limit in ClusterLimits.All)
        {
            values[ClusterLimits.NameOf(limit)] = limits[limit];
        }

        return TypedResults.Ok(values);
    }

    private static uint IdOf(string node) =>
        uint.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) && id >= 1 ? id
            : throw new ProblemException(new Problem(Reason.BadMember, $"{node} is not a node id"));
}
