namespace RaftMQ.Http.Management;

/// <summary><c>/api/policies</c>, or with <paramref name="isOperator"/> <c>/api/operator-policies</c>.</summary>
internal sealed class PolicyRoutes(bool isOperator)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        string path = isOperator ? "/operator-policies" : "/policies";
        routes.MapRead(path, ListAsync).Requires(Requirement.User);
        routes.MapRead(path + "/{vhost}", ListAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapRead(path + "/{vhost}/{policy}", GetAsync).Requires(Requirement.SeesVirtualHost);
        Requirement toChange = isOperator ? Requirement.Admin : Requirement.SetsPolicies;
        routes.MapPut(path + "/{vhost}/{policy}", PutAsync).Requires(toChange);
        routes.MapDelete(path + "/{vhost}/{policy}", DeleteAsync).Requires(toChange);
        routes.MapPreview(HttpMethods.Put, path + "/{vhost}/{policy}", PutAsync).Requires(toChange);
        routes.MapPreview(HttpMethods.Delete, path + "/{vhost}/{policy}", DeleteAsync).Requires(toChange);
    }

    private async Task ListAsync(HttpContext context)
    {
        IEnumerable<(Policy Item, string Host)> all =
            await context.ListByHostAsync(context.Session().Policies.ListAsync, policy => policy.VirtualHost);
        await ManagementResponse.SendAsync(
            context, all.Where(each => each.Item.IsOperator == isOperator), each => $"{each.Item.Name}",
            each => PolicyJson.Describe(each.Item, each.Host));
    }

    private async Task GetAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        string name = context.RouteText("policy");
        Policy policy = await FindAsync(context, host, name) ?? throw ManagementPaths.NotFound($"no policy '{name}'");
        ManagementResponse.Write(context, PolicyJson.Describe(policy, host.Name.ToString()));
    }

    private async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        string name = context.RouteText("policy");
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        bool isNew = await FindAsync(context, host, name) is null;
        Policy policy = PolicyJson.Read(host.Id, name, fields, fields.Table("definition"), isOperator);
        if (Array.Find(PolicyJson.IdleKeysOf(policy), key => key.Use == KeyUse.Removed) is { } removed)
        {
            throw PolicyJson.Refused(
                $"{removed.Name} is not a recognised policy setting; leave it out, as every queue is replicated");
        }

        await context.Session().Policies.SetAsync(policy);
        foreach (string warning in PolicyJson.WarningsOf(policy))
        {
            ManagementResponse.Warn(context, $"policy '{name}': {warning}");
        }

        ManagementResponse.Done(context, isNew);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        string name = context.RouteText("policy");
        await context.Session().Policies.DeleteAsync(host.Id, name, isOperator);
        ManagementResponse.Done(context);
    }

    private Task<Policy?> FindAsync(HttpContext context, VirtualHostInfo host, string name) =>
        context.Session().Policies.FindAsync(host.Id, name, isOperator);
}
