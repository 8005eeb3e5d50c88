namespace RaftMQ.Http.Management;

/// <summary>
/// Feature flags, runtime parameters, and the features of RabbitMQ that RaftMQ lacks. The list of a missing feature is empty, and
/// a request to use that feature is refused with advice.
/// </summary>
internal static class FeatureRoutes
{
    private const string OfParameter = "/parameters/{component}/{vhost}/{parameter}";

    /// <summary>The feature flags of RabbitMQ that are reported as enabled.</summary>
    private static readonly string[] Flags = ["quorum_queue", "stream_queue", "classic_mirrored_queue_version"];

    private static readonly string[] EmptyLists =
    [
        "global-parameters", "extensions", "federation-links", "federation-links/state/down", "shovels",
        "deprecated-features", "deprecated-features/used",
    ];

    private static readonly string[] EmptyListsOfHosts = ["federation-links/{vhost}", "shovels/{vhost}"];

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/auth", context => RespondAsync(context, new JsonObject { ["oauth_enabled"] = false }))
            .Requires(Requirement.User);
        routes.MapRead("/feature-flags", context => RespondAsync(context, new JsonArray([.. Flags.Select(FlagOf)])))
            .Requires(Requirement.User);
        routes.MapPut("/feature-flags/{flag}/enable", EnableAsync).Requires(Requirement.Admin);
        routes.MapRead("/parameters", ListParametersAsync).Requires(Requirement.User);
        routes.MapRead("/parameters/{component}", ListParametersAsync).Requires(Requirement.User);
        routes.MapRead("/parameters/{component}/{vhost}", ListParametersAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapRead(OfParameter, async context => ManagementResponse.Write(context, await FindParameterAsync(context)))
            .Requires(Requirement.SeesVirtualHost);
        routes.MapPut(OfParameter, context => throw RefusalOf(context.RouteText("component"))).Requires(Requirement.Operator);
        routes.MapDelete(OfParameter, async context =>
        {
            await FindParameterAsync(context);
            throw RefusalOf(context.RouteText("component"));
        }).Requires(Requirement.Operator);
        routes.MapPut("/global-parameters/{parameter}", _ => throw Refused(
            "global parameters are not supported", "leave the parameter out; no feature of RaftMQ would read it"))
            .Requires(Requirement.Operator);
        routes.MapRead("/global-parameters/{parameter}", NoGlobalParameterAsync).Requires(Requirement.User);
        routes.MapDelete("/global-parameters/{parameter}", NoGlobalParameterAsync).Requires(Requirement.Operator);
        foreach (string path in EmptyLists)
        {
            routes.MapRead("/" + path, ListNothingAsync).Requires(Requirement.User);
        }

        foreach (string path in EmptyListsOfHosts)
        {
            routes.MapRead("/" + path, ListNothingAsync).Requires(Requirement.SeesVirtualHost);
        }
    }

    private static Task RespondAsync(HttpContext context, JsonNode response)
    {
        ManagementResponse.Write(context, response);
        return Task.CompletedTask;
    }

    private static JsonObject FlagOf(string name) => new() { ["name"] = name, ["state"] = "enabled", ["stability"] = "stable" };

    private static Task EnableAsync(HttpContext context)
    {
        string flag = context.RouteText("flag");
        if (!Flags.Contains(flag))
        {
            throw Refused($"the feature flag '{flag}' is unsupported", "leave it out; RaftMQ activates new features by itself");
        }

        ManagementResponse.Done(context);
        return Task.CompletedTask;
    }

    private static Task NoGlobalParameterAsync(HttpContext context) =>
        throw ManagementPaths.NotFound($"no global parameter '{context.RouteText("parameter")}'");

    private static async Task ListNothingAsync(HttpContext context)
    {
        if (context.HasHost())
        {
            await context.HostAsync();
        }

        await ManagementResponse.SendAsync<JsonObject>(context, [], _ => "", each => each);
    }

    private static async Task ListParametersAsync(HttpContext context) =>
        await ManagementResponse.SendAsync(context, await ParametersAsync(context), each => each.Name, each => each.Describe());

    private static async Task<JsonObject> FindParameterAsync(HttpContext context)
    {
        string name = context.RouteText("parameter");
        return (await ParametersAsync(context)).FirstOrDefault(each => each.Name == name)?.Describe()
            ?? throw ManagementPaths.NotFound($"no parameter '{name}'");
    }

    /// <summary>The limits of virtual hosts and the operator policies, which RabbitMQ stores as parameters.</summary>
    private static async Task<IEnumerable<Parameter>> ParametersAsync(HttpContext context)
    {
        IEnumerable<Parameter> limits = (await context.HostsAsync()).Where(host => host.Limits.Resources.Any()).Select(
            host => new Parameter(LimitJson.Component, "limits", () => LimitJson.ParameterOf(host, $"{host.Name}")));
        IEnumerable<(Policy Item, string Host)> policies =
            await context.ListByHostAsync(context.Session().Policies.ListAsync, policy => policy.VirtualHost);
        IEnumerable<Parameter> ofOperators = policies.Where(each => each.Item.IsOperator).Select(each => new Parameter(
            PolicyJson.OperatorComponent, $"{each.Item.Name}", () => PolicyJson.ParameterOf(each.Item, each.Host)));
        return limits.Concat(ofOperators)
            .Where(each => context.Request.RouteValues["component"] is not string wanted || each.Component == wanted);
    }

    private static ProblemException RefusalOf(string component) => component switch
    {
        LimitJson.Component => Refused("limits cannot be changed as a parameter", "use /api/vhost-limits/VHOST/LIMIT"),
        PolicyJson.OperatorComponent =>
            Refused("an operator policy cannot be changed as a parameter", "use /api/operator-policies/VHOST/NAME"),
        "shovel" => Refused(
            "shovels are not supported", "move messages with raftmq migrate, or run the shovel on a RabbitMQ node"),
        "federation-upstream" or "federation-upstream-set" => Refused(
            "federation is not supported",
            "connect all clients to one cluster, or move messages between clusters with raftmq migrate"),
        _ => Refused($"component {component} not found", "leave the parameter out"),
    };

    private static ProblemException Refused(string what, string advice) => new(Problem.Of(Reason.BadValue, what, advice));

    private sealed record Parameter(string Component, string Name, Func<JsonObject> Describe);
}
