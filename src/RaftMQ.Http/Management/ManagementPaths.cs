namespace RaftMQ.Http.Management;

/// <summary>Finds the virtual hosts and the queue that the path of a request names.</summary>
internal static class ManagementPaths
{
    public static ProblemException NotFound(string what) => new(Problem.Of(Reason.NotFound, what));

    /// <exception cref="ProblemException">The virtual host does not exist.</exception>
    public static async Task<VirtualHostInfo> HostAsync(this HttpContext context)
    {
        string name = context.RouteText("vhost");
        return await context.Session().VirtualHosts.FindAsync(name) ?? throw NotFound($"no vhost '{name}'");
    }

    /// <summary>The virtual host in the path. If the path has none, all virtual hosts that the user may see.</summary>
    public static async Task<VirtualHostInfo[]> HostsAsync(this HttpContext context) => context.HasHost()
        ? [await context.HostAsync()]
        : [.. (await context.Session().VirtualHosts.ListAsync()).Select(listed => listed.Host)];

    /// <summary>Lists the items of <see cref="HostsAsync"/>, each with the name of its virtual host.</summary>
    /// <param name="list">Lists the items of one virtual host, or of all visible virtual hosts if the argument is null.</param>
    public static async Task<IEnumerable<(T Item, string Host)>> ListByHostAsync<T>(
        this HttpContext context, Func<uint?, Task<T[]>> list, Func<T, uint> hostOf)
    {
        var hosts = (await context.HostsAsync()).ToDictionary(host => host.Id, host => host.Name.ToString());
        T[] items = await list(context.HasHost() ? hosts.Keys.Single() : null);
        return items.Where(item => hosts.ContainsKey(hostOf(item))).Select(item => (item, hosts[hostOf(item)]));
    }

    public static bool HasHost(this HttpContext context) => context.Request.RouteValues.ContainsKey("vhost");

    public static async Task<QueueName> QueueAsync(this HttpContext context) =>
        QueueName.Of(context.RouteText("queue"), (await context.HostAsync()).Id);
}
