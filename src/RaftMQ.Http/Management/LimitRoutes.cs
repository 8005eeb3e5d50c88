namespace RaftMQ.Http.Management;

/// <summary>
/// <c>/api/vhost-limits</c> and <c>/api/user-limits</c>. This class also converts limits to and from the entries of the list
/// <c>parameters</c> in a definitions file.
/// </summary>
internal static class LimitRoutes
{
    /// <summary>The value of the field <c>component</c> that marks a parameter as the limits of a virtual host.</summary>
    public const string Component = "vhost-limits";

    /// <summary>
    /// The field of an exported parameter for the limits that only RaftMQ has. RabbitMQ ignores this field, but would refuse an
    /// unknown limit in the field <c>value</c>.
    /// </summary>
    public const string OwnValue = "raftmq_value";

    private static readonly Resource[] OfRabbitMq = [Resource.Queues, Resource.Connections];

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhost-limits", context => ListHostsAsync(context, Describe)).Requires(Requirement.User);
        routes.MapRead("/vhost-limits/{vhost}", context => ListHostsAsync(context, Describe))
            .Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/vhost-limits/{vhost}/{limit}", context => ChangeHostAsync(context, removes: false))
            .Requires(Requirement.Admin);
        routes.MapDelete("/vhost-limits/{vhost}/{limit}", context => ChangeHostAsync(context, removes: true))
            .Requires(Requirement.Admin);
        routes.MapRead("/user-limits", ListUsersAsync).Requires(Requirement.User);
        routes.MapRead("/user-limits/{user}", ListUsersAsync).Requires(Requirement.Monitor);
        routes.MapPut("/user-limits/{user}/{limit}", context => ChangeUserAsync(context, removes: false))
            .Requires(Requirement.Admin);
        routes.MapDelete("/user-limits/{user}/{limit}", context => ChangeUserAsync(context, removes: true))
            .Requires(Requirement.Admin);
    }

    /// <summary>Returns limits as a JSON object, for example <c>{"max-queues": 10}</c>.</summary>
    public static JsonObject Describe(ResourceLimits limits, IEnumerable<Resource>? only = null) => new(
        limits.Resources.Intersect(only ?? limits.Resources)
            .Select(resource => KeyValuePair.Create(NameOf(ResourceRow.Of(resource)), (JsonNode?)limits[resource])));

    /// <summary>Returns the limits of a virtual host as an entry of the list <c>parameters</c> in a definitions file.</summary>
    public static JsonObject ParameterOf(VirtualHostInfo host, string hostName)
    {
        var parameter = new JsonObject
        {
            ["value"] = Describe(host.Limits, OfRabbitMq),
            ["vhost"] = hostName,
            ["component"] = Component,
            ["name"] = "limits",
        };
        if (Describe(host.Limits, host.Limits.Resources.Except(OfRabbitMq)) is { Count: > 0 } own)
        {
            parameter[OwnValue] = own;
        }

        return parameter;
    }

    /// <summary>Whether a parameter of a definition file has the limits of a virtual host.</summary>
    public static bool IsParameter(ManagementFields parameter) => parameter.Text("component") == Component;

    /// <summary>
    /// Reads the limits of a virtual host from a parameter of a definitions file. As in RabbitMQ, the queue limit and the
    /// connection limit are removed if the parameter does not name them.
    /// </summary>
    public static ResourceLimits ReadParameter(ManagementFields parameter)
    {
        ResourceLimits changes = OfRabbitMq.Aggregate(ResourceLimits.None, (all, resource) => all.With(resource, null));
        foreach (ManagementFields values in (ManagementFields[])[parameter.Object("value"), parameter.Object(OwnValue)])
        {
            foreach (string name in values.Names())
            {
                changes = changes.With(RowOf(ResourceRow.OfVirtualHost, name).Resource, ValueOf(values, name));
            }
        }

        return changes;
    }

    /// <summary>Reads the field <c>limits</c> of a user. As in RabbitMQ, limits that it does not name stay.</summary>
    public static ResourceLimits ReadOfUser(ManagementFields limits) => limits.Names().Aggregate(
        ResourceLimits.None, (all, name) => all.With(RowOf(ResourceRow.OfUser, name).Resource, ValueOf(limits, name)));

    private static string NameOf(ResourceRow row) => JsonNamingPolicy.KebabCaseLower.ConvertName(row.LimitName);

    private static ResourceRow RowOf(IReadOnlyList<ResourceRow> rows, string name) =>
        rows.FirstOrDefault(row => NameOf(row) == name) ?? throw new ProblemException(Problem.Of(
            Reason.BadValue, $"there is no limit \"{name}\"", $"the limits are {string.Join(", ", rows.Select(NameOf))}"));

    /// <summary>Reads the value of a limit. Returns null for a negative value, which means no limit.</summary>
    private static long? ValueOf(ManagementFields fields, string name) => fields.Number(name) switch
    {
        < 0 => null,
        <= EngineLimits.Highest and var value => value,
        _ => throw new ProblemException(Problem.Of(
            Reason.BadValue, $"the field \"{name}\" is missing or too large",
            $"send a whole number up to {EngineLimits.Highest}, or -1 for no limit")),
    };

    private static JsonObject Describe(VirtualHostInfo host, string hostName) =>
        new() { ["value"] = Describe(host.Limits), ["vhost"] = hostName };

    private static async Task ListHostsAsync(HttpContext context, Func<VirtualHostInfo, string, JsonObject> describe)
    {
        IEnumerable<VirtualHostInfo> limited = (await context.HostsAsync()).Where(host => host.Limits.Resources.Any());
        await ManagementResponse.SendListAsync(context, limited.Select(host => describe(host, host.Name.ToString())));
    }

    /// <summary>Lists the limits of users. A user without a role sees only its own limits.</summary>
    private static async Task ListUsersAsync(HttpContext context)
    {
        string? only = context.Request.RouteValues.ContainsKey("user") ? context.RouteText("user") : null;
        (string User, ResourceLimits Limits)[] users = await context.Session().Users.ListLimitsAsync(only);
        await ManagementResponse.SendListAsync(context, users.Where(each => each.Limits.Resources.Any())
            .Select(each => new JsonObject { ["user"] = each.User, ["value"] = Describe(each.Limits) }));
    }

    private static async Task ChangeHostAsync(HttpContext context, bool removes)
    {
        VirtualHostInfo host = await context.HostAsync();
        ResourceLimits changes = await ReadAsync(context, ResourceRow.OfVirtualHost, removes);
        await context.Session().VirtualHosts.ChangeLimitsAsync(host.Id, changes);
        ManagementResponse.Done(context);
    }

    private static async Task ChangeUserAsync(HttpContext context, bool removes)
    {
        string name = RoutePaths.UserName(context.RouteText("user"));
        ResourceLimits changes = await ReadAsync(context, ResourceRow.OfUser, removes);
        await context.Session().Users.SetAsync(name, new UserChanges { Limits = changes }, UserCondition.IfExists);
        ManagementResponse.Done(context);
    }

    /// <summary>Reads the change of one limit from a request. As in RabbitMQ, removing an unknown limit succeeds.</summary>
    private static async Task<ResourceLimits> ReadAsync(HttpContext context, IReadOnlyList<ResourceRow> rows, bool removes)
    {
        string name = context.RouteText("limit");
        return removes && rows.All(row => NameOf(row) != name) ? ResourceLimits.None : ResourceLimits.None.With(
            RowOf(rows, name).Resource,
            removes ? null : ValueOf(await ManagementFields.ReadAsync(context), "value"));
    }
}
