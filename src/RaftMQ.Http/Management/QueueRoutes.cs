namespace RaftMQ.Http.Management;

internal static class QueueRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/queues", ListAsync).Requires(Requirement.User);
        routes.MapRead("/queues/detailed", ListAsync).Requires(Requirement.User);
        routes.MapRead("/queues/{vhost}", ListAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/queues/{vhost}/{queue}", GetAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/queues/{vhost}/{queue}", PutAsync).Requires(Requirement.UsesVirtualHost);
        routes.MapDelete("/queues/{vhost}/{queue}", DeleteAsync).Requires(Requirement.UsesVirtualHost);
        routes.MapDelete("/queues/{vhost}/{queue}/contents", PurgeAsync).Requires(Requirement.UsesVirtualHost);
    }

    private static async Task PurgeAsync(HttpContext context)
    {
        await context.Session().Queues.PurgeAsync(
            await context.QueueAsync(), includeParked: true, IdempotencyKey.Of(context).Text);
        ManagementResponse.Done(context);
    }

    private static async Task ListAsync(HttpContext context)
    {
        var query = StatisticsQuery.Read(context);
        (IEnumerable<(QueueWithStatistics Item, string Host)> all, HistoryView history) = await context.Monitor().Statistics
            .WithHistoryAsync(() =>
                context.ListByHostAsync(context.Session().Queues.ListAsync, each => each.Queue.Name.VirtualHost));
        query.RequireFewSamples(all.Count());
        await ManagementResponse.SendAsync(
            context,
            all.OrderBy(each => each.Host, StringComparer.Ordinal)
                .ThenBy(each => each.Item.Queue.Name.Utf8, ListQuery.ByBytes),
            each => $"{each.Item.Queue.Name}",
            each => StatisticsJson.AddQueue(Describe(context, each.Item, each.Host), each.Item, history, query));
    }

    private static async Task GetAsync(HttpContext context)
    {
        QueueName name = await context.QueueAsync();
        var query = StatisticsQuery.Read(context);
        (QueueWithStatistics queue, HistoryView history) = await context.Monitor().Statistics.WithHistoryAsync(async () =>
            await context.Session().Queues.FindWithStatisticsAsync(name) ?? throw ManagementPaths.NotFound($"no queue '{name}'"));
        JsonObject described =
            StatisticsJson.AddQueue(Describe(context, queue, context.RouteText("vhost")), queue, history, query);
        IEnumerable<JsonObject> consumers =
            query.IsDisabled ? [] : await StatisticsJson.AddQueueDetailsAsync(context, described, queue.Queue);
        await ManagementResponse.SendAsync(context, described, ClientJson.ConsumerDetails, consumers);
    }

    private static JsonObject Describe(HttpContext context, QueueWithStatistics queue, string host) =>
        QueueJson.Of(queue.Queue, host, NodeRoutes.NameOf(context.Service().Monitor.Node));

    private static async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        string name = context.RouteText("queue");
        if (QueueNames.WhyReserved(name) is { } reserved)
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, reserved));
        }

        ManagementFields fields = await ManagementBody.ReadAsync(context);
        ManagementResponse.Done(context, isNew: await context.Session().Queues.DeclareAsync(
            host, Utf8Text.Of(name), fields.Table("arguments"), fields.Flag("durable"), fields.Flag("auto_delete")));
        if (await context.Session().Queues.FindAsync(QueueName.Of(name, host.Id)) is { } queue
            && new EffectiveSettings(queue.Layers).Idle.ToArray() is [_, ..] idle)
        {
            ManagementResponse.Warn(context, $"queue '{name}': no effect: {string.Join(", ", idle)}");
        }
    }

    private static async Task DeleteAsync(HttpContext context)
    {
        IQueryCollection query = context.Request.Query;
        var options = new DeleteQueueOptions(query["if-empty"] == "true", query["if-unused"] == "true", IgnoresDelivered: true);
        await context.Session().Queues.DeleteAsync(await context.QueueAsync(), options);
        ManagementResponse.Done(context);
    }
}
