using RaftMQ.Memory;

namespace RaftMQ.Http.Messages;

/// <summary>The requests with which <c>raftmq migrate</c> moves messages and MQTT sessions between clusters.</summary>
internal static class MigrationEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Migration").InVirtualHost().Requires(Requirement.Admin);
        api.MapGet("/v1/migration/{queue}/export", ExportMessagesAsync).AndHead().Produces<ExportResponse>();
        api.MapPost("/v1/migration/{queue}/import", ImportMessagesAsync);
        api.MapPost("/v1/migration/{queue}/remove", RemoveExportedAsync).Essential();
        api.MapPost("/v1/migration/{queue}/lease", LeaseExportAsync).Essential().Produces<ExportResponse>();
        api.MapPost("/v1/migration/{queue}/renew", RenewExportAsync).Essential();
        api.MapGet("/v1/migration/{queue}/session", ExportSessionAsync).AndHead();
        api.MapPost("/v1/migration/{queue}/import-session", ImportSessionAsync);
        api.MapPost("/v1/migration/{queue}/remove-session", RemoveSessionAsync).Essential();
    }

    /// <summary>Read messages with their state, for another cluster.</summary>
    /// <param name="state">The state of the messages. Those of a stream and of the queue mqtt-retained are ready. An MQTT
    /// session exports its messages in all states.</param>
    /// <param name="exchange">Whether the name is that of a delayed exchange.</param>
    /// <param name="fromOffset">For a stream: the offset of the first message.</param>
    /// <param name="after">Continue the list: the value of "next" in the previous response.</param>
    internal static async Task ExportMessagesAsync(
        HttpContext context, BrokerSession session, string queue,
        [AllowedValues("delayed", "parked", "ready")] string state = "delayed", bool exchange = false,
        [Range(0d, StreamPosition.MaxOffset)] long fromOffset = 0, string? after = null)
    {
        ExportedPage page = await session.Migration.ExportAsync(
            NameOf(session, queue, exchange), Enum.Parse<MessageState>(state, ignoreCase: true),
            BrowseEndpoints.ParseCursor(after), fromOffset);
        await ExportWriter.SendAsync(context, page);
    }

    /// <summary>Keep the next ready messages from the consumers, and read them for another cluster.</summary>
    internal static async Task LeaseExportAsync(
        HttpContext context, BrokerSession session, string queue, JsonBody<LeaseExportRequest> body)
    {
        ExportedPage page = await session.Migration.LeaseAsync(
            session.QueueNamed(queue), body.Value.MaxMessages, body.Value.MaxBodyBytes, body.Value.LeaseMs);
        await ExportWriter.SendAsync(context, page);
    }

    /// <summary>Extend or end the lease of exported messages.</summary>
    internal static async Task<Ok<MigratedResponse>> RenewExportAsync(
        BrokerSession session, string queue, JsonBody<RenewExportRequest> body) => TypedResults.Ok(new MigratedResponse(
            await session.Migration.RenewAsync(session.QueueNamed(queue), HandlesOf(body.Value.Handles), body.Value.LeaseMs)));

    /// <summary>Add the exported messages of another cluster, in the state that they had there.</summary>
    /// <param name="exchange">Whether the name is that of a delayed exchange.</param>
    internal static async Task<Ok<MigratedResponse>> ImportMessagesAsync(
        BrokerSession session, string queue, JsonBody<ImportRequest> body, IdempotencyKey key, bool exchange = false)
    {
        ImportRequest request = body.Value;
        if (request is { Messages.Count: 0, NextOffset: 0 } or { Messages.Count: > 0, NextOffset: > 0 })
        {
            throw FieldRule.Refused(
                "messages", Reason.BadValue, "an import needs either messages or nextOffset", "send one of them");
        }

        ExportedMessage[] messages = [.. request.Messages.Select(each => FromBase64(each.Data))];
        int imported = await session.Migration.ImportAsync(
            NameOf(session, queue, exchange), messages, Utf8Text.Of(request.Bookmark ?? ""), request.NextOffset, key.Text);
        return TypedResults.Ok(new MigratedResponse(imported));
    }

    /// <summary>Remove exported messages, after another cluster has imported them.</summary>
    /// <param name="exchange">Whether the name is that of a delayed exchange.</param>
    internal static async Task<Ok<MigratedResponse>> RemoveExportedAsync(
        BrokerSession session, string queue, JsonBody<RemoveExportedRequest> body, IdempotencyKey key, bool exchange = false)
    {
        MessageHandle[] handles = HandlesOf(body.Value.Handles);
        return TypedResults.Ok(
            new MigratedResponse(await session.Migration.RemoveAsync(NameOf(session, queue, exchange), handles, key.Text)));
    }

    /// <summary>Read an MQTT session, for another cluster.</summary>
    internal static async Task<Ok<ExportedSessionResponse>> ExportSessionAsync(
        HttpContext context, BrokerSession session, string queue)
    {
        (MovableSession state, ExportedSession exported) = await session.Migration.ExportSessionAsync(session.QueueNamed(queue));
        ReadOnlyMemory<byte> data = exported.Encode();
        ApiRequest.Of(context).PayForResponse(data.Length + Base64.GetMaxEncodedToUtf8Length(data.Length));
        return TypedResults.Ok(new ExportedSessionResponse(
            $"{state.Version}", ToBase64(data), state.Messages, state.OfflineMs, state.HasWill)
        {
            Phase = $"{state.Phase}".ToLowerInvariant(),
            Bookmark = state.ImportedFrom.IsEmpty ? null : $"{state.ImportedFrom}",
        });
    }

    /// <summary>Execute one step of the import of an MQTT session from another cluster.</summary>
    internal static async Task<Ok<MigratedSessionResponse>> ImportSessionAsync(
        BrokerSession session, string queue, JsonBody<ImportSessionRequest> body)
    {
        ImportSessionRequest request = body.Value;
        if (request.Bookmark.Length == 0)
        {
            throw FieldRule.Refused("bookmark", Reason.BadValue, "the bookmark is empty", "choose a name");
        }

        if ((JsonText.FromBase64(request.Data.Bytes) is { } bytes ? ExportedSession.Decode(bytes) : null)
            is not { ExpiryMs: > 0, Bookmark.IsEmpty: false } exported)
        {
            throw FieldRule.Refused(
                "data", Reason.BadValue, "the session is not valid, or ends with its connection",
                "use the field \"data\" of a persistent session, unchanged");
        }

        return TypedResults.Ok(new MigratedSessionResponse(await session.Migration.ImportSessionAsync(
            session.QueueNamed(queue), Enum.Parse<SessionStep>(request.Step, ignoreCase: true), Utf8Text.Of(request.Bookmark),
            exported)));
    }

    /// <summary>Remove an MQTT session or its messages, after another cluster has imported them.</summary>
    internal static async Task<Ok<MigratedSessionResponse>> RemoveSessionAsync(
        BrokerSession session, string queue, JsonBody<RemoveSessionRequest> body, IdempotencyKey key)
    {
        SessionVersion version = SessionVersion.Parse(body.Value.Version) ?? throw FieldRule.Refused(
            "version", Reason.BadValue, "the version is not valid", "use the field \"version\" of the session, such as 3.1");
        (int messages, bool isDeleted) = await session.Migration.RemoveSessionAsync(
            session.QueueNamed(queue), version, HandlesOf(body.Value.Handles), body.Value.Delete, key.Text);
        return TypedResults.Ok(new MigratedSessionResponse(isDeleted, messages));
    }

    private static MessageHandle[] HandlesOf(IReadOnlyList<string> texts) =>
    [
        .. texts.Select(handle => MessageHandle.Parse(handle) ?? throw FieldRule.Refused(
            "handles", Reason.BadValue, "a handle is not valid", "use the field \"handle\" of an export, such as 3.0.17")),
    ];

    private static Utf8String ToBase64(ReadOnlyMemory<byte> bytes)
    {
        byte[] text = LargeArray.Allocate(Base64.GetMaxEncodedToUtf8Length(bytes.Length));
        Base64.EncodeToUtf8(bytes.Span, text, out _, out _);
        return new Utf8String(text);
    }

    private static ExportedMessage FromBase64(Utf8String data) =>
        (JsonText.FromBase64(data.Bytes) is { } bytes ? ExportedMessage.Decode(bytes) : null) ?? throw FieldRule.Refused(
            "data", Reason.BadValue, "a message is not valid", "use the field \"data\" of an export, unchanged");

    private static QueueName NameOf(BrokerSession session, string name, bool isExchange) =>
        isExchange ? BrowseEndpoints.DelayQueueOf(session, name) : session.QueueNamed(name);
}
