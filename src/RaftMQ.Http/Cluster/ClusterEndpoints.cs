namespace RaftMQ.Http.Cluster;

/// <summary>The members of the cluster and its limits (<c>docs/reference/cluster.md</c>). Every change is idempotent.</summary>
internal static class ClusterEndpoints
{
    /// <summary>The maximum size of a request body on these routes. A member and its addresses need far less.</summary>
    private static readonly BodyLimit _bodyLimit = new(4 * 1024);

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder state = routes.MapGroup("").WithTags("Cluster").WithMetadata(_bodyLimit);
        state.MapGet("/v1/cluster", GetClusterAsync).AndHead().Requires(Requirement.Monitor with { NeedsNoLeader = true });
        state.MapGet("/v1/cluster/limits", GetLimits).AndHead().Requires(Requirement.User);
        state.MapPatch("/v1/cluster/limits", ChangeLimitsAsync).Requires(Requirement.Operator).Essential();

        RouteGroupBuilder changes = routes.MapFeature("Cluster")
            .WithMetadata(_bodyLimit, new ProducesResponseTypeMetadata(StatusCodes.Status307TemporaryRedirect, typeof(void)));
        changes.MapPut("/v1/cluster/leader", TransferLeadershipAsync).Requires(Requirement.Operator).Essential();
        changes.MapPut("/v1/cluster/members/{node}", AddMemberAsync).Requires(Requirement.Admin).Essential();
        changes.MapPatch("/v1/cluster/members/{node}", MoveMemberAsync).Requires(Requirement.Admin).Essential();
        changes.MapDelete("/v1/cluster/members/{node}", RemoveMemberAsync).Requires(Requirement.Admin);
    }

    /// <summary>Show the members and the leader, as this node knows them.</summary>
    internal static async Task<Ok<ClusterReport>> GetClusterAsync(BrokerSession session) =>
        TypedResults.Ok(await session.GetClusterAsync());

    /// <summary>Show the current limits of the cluster.</summary>
    internal static Ok<ClusterLimitValues> GetLimits(BrokerSession session) => ResponseOf(session.GetClusterLimits());

    /// <summary>Change the limits that the body names.</summary>
    /// <response code="200">All limits of the cluster, after the change.</response>
    internal static async Task<Ok<ClusterLimitValues>> ChangeLimitsAsync(BrokerSession session, JsonBody<ClusterLimitValues> body)
    {
        ClusterLimitValues values = body.Value.Count > 0 ? body.Value : throw FieldRule.Refused(
            null, Reason.MissingField, "the body names no limit", $"send {JsonBody.ExampleOf<ClusterLimitValues>()}");
        return ResponseOf(await session.ChangeClusterLimitsAsync(
            from limit in ClusterLimits.All
            where values.ContainsKey(ClusterLimits.NameOf(limit))
            select (limit, (long)values[ClusterLimits.NameOf(limit)])));
    }

    /// <summary>Transfer leadership.</summary>
    /// <param name="forward">If true, a follower forwards the change to the leader instead of redirecting the client.</param>
    /// <response code="200">Leadership was transferred.</response>
    /// <response code="307">Another node leads; Location has its address.</response>
    internal static async Task<Results<Ok<EmptyResponse>, RedirectHttpResult>> TransferLeadershipAsync(
        HttpContext context, BrokerSession session, JsonBody<TransferLeadershipRequest> body, bool forward = false) =>
        ResponseOf(context, await session.TransferLeadershipAsync(body.Value.Node, forward));

    /// <summary>Add a member, or let it replace another member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="forward">If true, a follower forwards the change to the leader instead of redirecting the client.</param>
    /// <response code="200">The change has begun.</response>
    /// <response code="307">Another node leads; Location has its address.</response>
    internal static async Task<Results<Ok<EmptyResponse>, RedirectHttpResult>> AddMemberAsync(
        HttpContext context, BrokerSession session, string node, JsonBody<AddMemberRequest> body, bool forward = false) =>
        ResponseOf(
            context, await session.AddMemberAsync(IdOf(node), body.Value.Client, body.Value.Peer, body.Value.Replaces, forward));

    /// <summary>Change the addresses of a member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="forward">If true, a follower forwards the change to the leader instead of redirecting the client.</param>
    /// <response code="200">The change has begun.</response>
    /// <response code="307">Another node leads; Location has its address.</response>
    internal static async Task<Results<Ok<EmptyResponse>, RedirectHttpResult>> MoveMemberAsync(
        HttpContext context, BrokerSession session, string node, JsonBody<MoveMemberRequest> body, bool forward = false) =>
        ResponseOf(context, await session.MoveMemberAsync(IdOf(node), body.Value.Client, body.Value.Peer, forward));

    /// <summary>Remove a member.</summary>
    /// <param name="node">The id of the node.</param>
    /// <param name="forward">If true, a follower forwards the change to the leader instead of redirecting the client.</param>
    /// <response code="200">The change has begun.</response>
    /// <response code="307">Another node leads; Location has its address.</response>
    internal static async Task<Results<Ok<EmptyResponse>, RedirectHttpResult>> RemoveMemberAsync(
        HttpContext context, BrokerSession session, string node, bool forward = false) =>
        ResponseOf(context, await session.RemoveMemberAsync(IdOf(node), forward));

    private static Results<Ok<EmptyResponse>, RedirectHttpResult> ResponseOf(HttpContext context, ChangeReply reply) =>
        reply.RedirectTo is not { } leader ? TypedResults.Ok(new EmptyResponse()) : TypedResults.Redirect(
            $"{ApiRequest.Of(context).Service.Scheme}://{leader}{context.Request.Path}", preserveMethod: true);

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
