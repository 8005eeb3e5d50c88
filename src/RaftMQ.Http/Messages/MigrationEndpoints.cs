namespace RaftMQ.Http.Messages;

/// <summary>The requests with which <c>raftmq migrate</c> moves messages that no consumer can receive.</summary>
internal static class MigrationEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Migration").InVirtualHost().Requires(Requirement.Admin);
        api.MapGet("/v1/migration/{queue}/export", ExportMessagesAsync).AndHead();
        api.MapPost("/v1/migration/{queue}/import", ImportMessagesAsync);
        api.MapPost("/v1/migration/{queue}/remove", RemoveExportedAsync).Essential();
    }

    /// <summary>Read messages with their state, for another cluster.</summary>
    /// <param name="state">The state of the messages. Those of a stream and of the queue mqtt-retained are ready.</param>
    /// <param name="exchange">Whether the name is that of a delayed exchange.</param>
    /// <param name="fromOffset">For a stream: the offset of the first message.</param>
    /// <param name="after">Continue the list: the value of "next" in the previous response.</param>
    internal static async Task<Ok<ExportResponse>> ExportMessagesAsync(
        BrokerSession session, string queue, [AllowedValues("delayed", "parked", "ready")] string state = "delayed",
        bool exchange = false, [Range(0d, StreamPosition.MaxOffset)] long fromOffset = 0, string? after = null)
    {
        ExportedPage page = await session.Migration.ExportAsync(
            NameOf(session, queue, exchange), Enum.Parse<MessageState>(state, ignoreCase: true),
            BrowseEndpoints.ParseCursor(after), fromOffset);
        ExportedMessageResponse[] messages =
            [.. page.Messages.Select(each => new ExportedMessageResponse($"{each.Handle}", ToBase64(each.Message)))];
        return TypedResults.Ok(new ExportResponse(messages, page.DueSoon, page.Next?.ToString(), page.Stream));
    }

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
        MessageHandle[] handles =
        [
            .. body.Value.Handles.Select(handle => MessageHandle.Parse(handle) ?? throw FieldRule.Refused(
                "handles", Reason.BadValue, "a handle is not valid", "use the field \"handle\" of an export, such as 3.0.17")),
        ];
        return TypedResults.Ok(
            new MigratedResponse(await session.Migration.RemoveAsync(NameOf(session, queue, exchange), handles, key.Text)));
    }

    private static Utf8String ToBase64(ExportedMessage message)
    {
        ReadOnlySpan<byte> bytes = message.Encode().Span;
        byte[] text = new byte[Base64.GetMaxEncodedToUtf8Length(bytes.Length)];
        Base64.EncodeToUtf8(bytes, text, out _, out _);
        return new Utf8String(text);
    }

    private static ExportedMessage FromBase64(Utf8String data) =>
        (JsonText.FromBase64(data.Bytes) is { } bytes ? ExportedMessage.Decode(bytes) : null) ?? throw FieldRule.Refused(
            "data", Reason.BadValue, "a message is not valid", "use the field \"data\" of an export, unchanged");

    private static QueueName NameOf(BrokerSession session, string name, bool isExchange) =>
        isExchange ? BrowseEndpoints.DelayQueueOf(session, name) : session.QueueNamed(name);
}
