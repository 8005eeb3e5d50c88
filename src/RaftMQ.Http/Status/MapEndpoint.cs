namespace RaftMQ.Http.Status;

/// <summary>The map of the web console (<c>docs/operations/console.md</c>).</summary>
internal static class MapEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapFeature("Diagnosis").InVirtualHost()
        .MapGet("/v1/map", GetMapAsync).AndHead().Requires(Requirement.SeesVirtualHost);

    /// <summary>Show how messages flow between services, exchanges and queues, with rates and states.</summary>
    /// <remarks>Clients that receive over HTTP are not listed. Built-in exchanges are listed only if they are in use.</remarks>
    /// <param name="limit">The most nodes of each kind. The response has at most five times as many edges.</param>
    internal static async Task<Ok<MapResponse>> GetMapAsync(
        BrokerSession session, MonitorSession monitor, [Range(1, 2_000)] int limit = 2_000) =>
        TypedResults.Ok(await monitor.Map.GetAsync(session.VirtualHost.Id, limit));
}
