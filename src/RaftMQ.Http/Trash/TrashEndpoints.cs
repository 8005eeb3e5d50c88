using RaftMQ.Broker.Trash;

namespace RaftMQ.Http.Trash;

/// <summary>Looking into the trash, and undoing a removal (<c>docs/operations/trash.md</c>).</summary>
internal static class TrashEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Trash").InVirtualHost();
        api.MapGet("/v1/trash", ListTrashAsync).AndHead().Requires(Requirement.UsesVirtualHost);
        api.MapDelete("/v1/trash", EmptyTrashAsync).Requires(Requirement.Admin);
        api.MapGet("/v1/trash/{entry}", GetTrashEntryAsync).AndHead().Requires(Requirement.UsesVirtualHost);
        api.MapDelete("/v1/trash/{entry}", EraseTrashEntryAsync).Requires(Requirement.UsesVirtualHost);
        api.MapGet("/v1/trash/{entry}/messages", PeekTrashAsync).AndHead().Requires(Requirement.UsesVirtualHost)
            .Produces<PeekResponse>();
        api.MapPost("/v1/trash/{entry}/restore", RestoreTrashEntryAsync).Requires(Requirement.UsesVirtualHost);
    }

    /// <summary>List the entries of the trash that the user may see, the newest first.</summary>
    /// <param name="search">List only the entries of queues whose name contains this text.</param>
    /// <param name="limit">The maximum number of entries in the response.</param>
    /// <param name="after">Continue the list: the value of "next" in the previous response.</param>
    internal static async Task<Ok<TrashListResponse>> ListTrashAsync(
        BrokerSession session, string? search, [Range(1, 1_000)] int limit = 100, [Range(1, uint.MaxValue)] long? after = null)
    {
        TrashInfo[] all = await session.Trash.ListAsync(search ?? "");
        TrashInfo[] ahead = [.. all.Where(entry => entry.Id < (after ?? long.MaxValue)).Take(limit + 1)];
        return TypedResults.Ok(new TrashListResponse(
            [.. ahead.Take(limit).Select(entry => ResponseOf(entry, session.Calendar))],
            ahead.Length > limit ? ahead[^2].Id : null, all.Length, session.Limits.TrashMs));
    }

    /// <summary>Erase all entries of the trash of a virtual host permanently.</summary>
    internal static async Task<Ok<EraseResponse>> EmptyTrashAsync(BrokerSession session) =>
        ResponseOf(await session.Trash.EraseAllAsync());

    /// <summary>Show one entry of the trash.</summary>
    internal static async Task<Ok<TrashEntryResponse>> GetTrashEntryAsync(BrokerSession session, string entry) =>
        TypedResults.Ok(ResponseOf(await session.Trash.GetAsync(Parse(entry)), session.Calendar));

    /// <summary>Erase one entry of the trash permanently.</summary>
    internal static async Task<Ok<EraseResponse>> EraseTrashEntryAsync(BrokerSession session, string entry) =>
        ResponseOf(await session.Trash.EraseAsync(Parse(entry)));

    /// <summary>Look at the messages of an entry of the trash.</summary>
    /// <param name="limit">The maximum number of messages in the response.</param>
    /// <param name="maxBodyBytes">The maximum number of bytes that are shown of each payload. Longer payloads are cut.</param>
    /// <param name="after">Continue the list: the value of "next" in the previous response.</param>
    internal static async Task PeekTrashAsync(
        HttpContext context, BrokerSession session, string entry, [Range(1, 100)] int limit = 10,
        [Range(0, BrowsingSession.MaxPeekBytes)] int maxBodyBytes = 1024, string? after = null)
    {
        MessageHandle? last = after is null ? null : MessageHandle.Parse(after) ?? throw FieldRule.Refused(
            "after", Reason.BadValue, "the cursor is not valid", "use \"next\" of the previous page, such as 3.0.17");
        (PeekedMessage[] messages, bool hasMore) = await session.Trash.PeekAsync(Parse(entry), last, limit);
        await MessageWriter.SendAsync(
            context, [.. messages.Select(each => BrowseEndpoints.Show(each, maxBodyBytes, session.Calendar))],
            hasMore ? $",\"next\":\"{messages[^1].Handle}\"" : "");
    }

    /// <summary>Bring back the messages of an entry, and what was deleted. Send it again to continue after an error.</summary>
    /// <param name="to">Another queue that gets the messages. It must exist.</param>
    /// <param name="renew">Let the time to live of expired messages begin again. Otherwise they refuse the request.</param>
    internal static async Task<Ok<RestoreResponse>> RestoreTrashEntryAsync(
        BrokerSession session, string entry, [MaxBytes(QueueName.MaxBytes)] string? to = null, bool renew = false) =>
        TypedResults.Ok(await session.Trash.RestoreAsync(
            Parse(entry), string.IsNullOrEmpty(to) ? null : QueueName.Of(to, session.VirtualHost.Id), renew));

    private static uint Parse(string id) => uint.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out uint parsed)
        ? parsed
        : throw FieldRule.Refused(
            "entry", Reason.BadValue, "the id of an entry of the trash is a whole number", "list the trash");

    private static Ok<EraseResponse> ResponseOf(Erased erased) =>
        TypedResults.Ok(new EraseResponse(erased.Entries, erased.Messages));

    private static TrashEntryResponse ResponseOf(TrashInfo entry, LogCalendar calendar)
    {
        Removal removal = entry.Removal;
        return new TrashEntryResponse(
            entry.Id, JsonNamingPolicy.KebabCaseLower.ConvertName($"{removal.Cause}"), TrashSession.TextOf(removal),
            calendar.DateOf(removal.AtMs), calendar.DateOf(entry.EndsMs), entry.State == TrashState.Kept, entry.Messages,
            entry.Bytes, entry.Lost)
        {
            Queue = removal.Queue.IsOfExchange || removal.DeletedHost is not null ? null : $"{removal.Queue}",
            Vhost = removal.DeletedHost is null ? null : $"{removal.Queue}",
            Exchange = removal.Queue.IsOfExchange ? $"{removal.Queue}" : null,
            User = TextOf(removal.User),
            Address = TextOf(removal.Address),
            Policy = TextOf(removal.Policy),
            Bindings = entry.Bindings.Count,
        };

        static string? TextOf(Utf8Text text) => text.IsEmpty ? null : $"{text}";
    }
}
