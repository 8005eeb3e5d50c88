namespace RaftMQ.Http.VirtualHosts;

/// <summary>Virtual hosts separate queues and exchanges of the same name (<c>docs/features/virtual-hosts.md</c>).</summary>
internal static class VirtualHostEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Virtual hosts");
        api.MapGet("/v1/vhosts", ListVirtualHostsAsync).AndHead().Requires(Requirement.User);
        api.MapPut("/v1/vhosts/{vhost}", CreateVirtualHostAsync).Requires(Requirement.Admin);
        api.MapDelete("/v1/vhosts/{vhost}", DeleteVirtualHostAsync).Requires(Requirement.Admin).AllowsDryRun();
    }

    /// <summary>List the virtual hosts that the user may see.</summary>
    internal static async Task<Ok<VirtualHostListResponse>> ListVirtualHostsAsync(BrokerSession session)
    {
        (VirtualHostInfo Host, long Queues)[] hosts = await session.VirtualHosts.ListAsync();
        return TypedResults.Ok(new VirtualHostListResponse([.. hosts.Select(each => new VirtualHostResponse(
            $"{each.Host.Name}", (int)each.Queues,
            QueueDeclaration.NameOf(session.VirtualHosts.DefaultQueueTypeOf(each.Host)), each.Host.IsProtected))]));
    }

    /// <summary>Create a virtual host.</summary>
    /// <param name="defaultQueueType">The type of the queues that are created without one. It may be changed later.</param>
    /// <param name="protected">Whether the virtual host cannot be deleted. It may be changed later.</param>
    /// <response code="201">The virtual host was created.</response>
    /// <response code="200">The virtual host exists.</response>
    internal static async Task<Results<Created<CreateVirtualHostResponse>, Ok<CreateVirtualHostResponse>>> CreateVirtualHostAsync(
        BrokerSession session, string vhost, IdempotencyKey key,
        [AllowedValues("classic", "quorum", "stream")] string? defaultQueueType = null, bool? @protected = null)
    {
        var changes = new VirtualHostChanges(QueueDeclaration.TypeNamed(defaultQueueType), IsProtected: @protected);
        var response = new CreateVirtualHostResponse(vhost, await session.VirtualHosts.SetAsync(Valid(vhost), changes, key.Text));
        return response.Created ? TypedResults.Created((string?)null, response) : TypedResults.Ok(response);
    }

    /// <summary>Delete a virtual host with all its contents, and close its connections.</summary>
    /// <param name="ifEmpty">Delete the virtual host only if it has no queues.</param>
    internal static async Task<Ok<DeleteVirtualHostResponse>> DeleteVirtualHostAsync(
        BrokerSession session, string vhost, IdempotencyKey key, bool ifEmpty = false)
    {
        VirtualHostDeleted deleted = await session.VirtualHosts.DeleteAsync(Valid(vhost), ifEmpty, key.Text);
        uint? entry = await session.Trash.EntryOfVirtualHostAsync(deleted.Id);
        return TypedResults.Ok(new DeleteVirtualHostResponse(deleted.Queues) { Trash = entry });
    }

    private static string Valid(string name) => QueueName.Of(name).IsValid ? name : throw FieldRule.Refused(
        RoutePaths.VirtualHost, Reason.BadValue, "the name of the virtual host is not allowed",
        $"use 1 to {QueueName.MaxBytes} bytes of UTF-8 without control characters");
}
