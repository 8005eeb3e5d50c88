using RaftMQ.Memory;

namespace RaftMQ.Http.Messages;

/// <summary>Publishes a raw payload, one message in JSON, or a list. The handlers read the body by its media type.</summary>
internal static class PublishEndpoints
{
    /// <summary>
    /// How many different errors of one list have their details. Later errors have only their code and its general text.
    /// Otherwise a small request could make the node keep megabytes of text for a client that does not read.
    /// </summary>
    private const int MaxDetailedErrors = 50;

    /// <summary>The response for up to this many messages is one write to the socket. A longer one is streamed.</summary>
    private const int MaxUnstreamedResults = 100;

    /// <summary>The objects of one message of a list, from its request to its result.</summary>
    private const int BytesPerMessage = 512;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Messages").InVirtualHost();
        api.MapPost("/v1/queues/{queue}/messages", PublishAsync).Requires(Requirement.UsesVirtualHost)
            .WithMetadata(JsonBody.MetadataOf<QueuePublishRequest>(), NewMessages.RawParameters<MessageRequest>())
            .Produces<PublishResponse>().Produces<EmptyResponse>(StatusCodes.Status202Accepted);
        api.MapPost("/v1/exchanges/{exchange}/messages", PublishToExchangeAsync).Requires(Requirement.UsesVirtualHost)
            .WithMetadata(JsonBody.MetadataOf<ExchangePublishRequest>(), NewMessages.RawParameters<ExchangeMessageRequest>())
            .Produces<PublishResponse>().Produces<EmptyResponse>(StatusCodes.Status202Accepted);
    }

    /// <summary>Publish a message, or a list.</summary>
    /// <remarks>If some messages of a list are refused, the error response has the result of each message.</remarks>
    /// <param name="confirm">With "none", the node responds at once, without a guarantee.</param>
    /// <param name="raw">If true, the request body is the payload of one message, even if the body is JSON.</param>
    /// <response code="200">All messages are published.</response>
    /// <response code="202">With confirm=none: the node has the messages. They may still be lost.</response>
    internal static async Task PublishAsync(
        HttpContext context, BrokerSession session, string queue, IdempotencyKey key,
        [AllowedValues("committed", "none")] string confirm = "committed", bool raw = false)
    {
        NewMessage[] messages = await ReadAsync<QueuePublishRequest>(context, queue, raw, request => request.Messages);
        await SubmitAsync(context, session, messages, key, confirm);
    }

    /// <summary>Publish a message, or a list, to the queues that match.</summary>
    /// <remarks>If some messages of a list are refused, the error response has the result of each message.</remarks>
    /// <param name="confirm">With "none", the node responds at once, without a guarantee.</param>
    /// <param name="raw">If true, the request body is the payload of one message, even if the body is JSON.</param>
    /// <response code="200">All messages are published.</response>
    /// <response code="202">With confirm=none: the node has the messages. They may still be lost.</response>
    internal static async Task PublishToExchangeAsync(
        HttpContext context, BrokerSession session, string exchange, IdempotencyKey key,
        [AllowedValues("committed", "none")] string confirm = "committed", bool raw = false)
    {
        NewMessage[] messages = await ReadAsync<ExchangePublishRequest>(context, exchange, raw, request => request.Messages);
        await SubmitAsync(context, session, messages, key, confirm);
    }

    /// <summary>Describes a publish that has succeeded. A cancellation is stored nowhere, so it has no id.</summary>
    public static PublishedMessageResponse ResponseOf(PublishResult result, bool showsQueues) => result.Cancelled is { } count
        ? new(Duplicate: result.IsDuplicate, Cancelled: count)
        : new($"{result.Id.Entry}-{result.Id.Offset}", result.IsDuplicate, showsQueues ? result.Queues : null);

    private static async ValueTask<NewMessage[]> ReadAsync<T>(
        HttpContext context, string target, bool raw, Func<T, IReadOnlyList<MessageRequest>?> listOf)
        where T : MessageRequest
    {
        BrokerSession session = context.Session();
        bool isExchange = typeof(T) == typeof(ExchangePublishRequest);
        var messages =
            new NewMessages(context.Request, session, RoutePaths.ExistingName(target), isExchange, JsonBody.ExampleOf<T>());
        if (raw || !MediaType.MayBeJson(context.Request))
        {
            MediaType.RequireNotEncoded(context.Request, "name the encoding of a message with the parameter contentEncoding");
            using RequestBody body =
                await RequestReader.ReadAsync(context.Request, session.Limits.MaxMessageBytes);
            return [messages.FromRaw(LargeArray.CopyOf(body.Bytes))];
        }

        T request = await JsonBody.ReadAsync<T>(context);
        if (listOf(request) is not { } list)
        {
            return [messages.FromJson(request)];
        }

        foreach (JsonPropertyInfo field in RecordJson.TypeOf<T>().Properties)
        {
            if (field.Name != "messages" && field.Get!(request) is not null)
            {
                throw FieldRule.Refused(
                    null, Reason.UnknownField, $"\"{field.Name}\" conflicts with \"messages\"",
                    "move this field into each message of the list");
            }
        }

        return [.. list.Select(message => messages.FromJson(message))];
    }

    private static async Task SubmitAsync(
        HttpContext context, BrokerSession session, NewMessage[] messages, IdempotencyKey key, string confirm)
    {
        if (messages.Length > 1)
        {
            // Each message repeats the target and the trace context, so a list can be far larger than its body.
            await MeteredConnection.Of(context).ReserveAsync(
                messages.Sum(message => BytesPerMessage + (2L * (message.Content.EncodedBytes - message.Content.Body.Length))),
                context.RequestAborted);
        }

        await NewMessages.RequireNamedQueuesAsync(session, messages, key.Text, isTransaction: false);
        if (confirm == "none")
        {
            await session.Messages.PublishUnconfirmedAsync(messages, key.Text);
            JsonResponse.Write(context.Response, StatusCodes.Status202Accepted, "{}"u8);
            return;
        }

        bool isExchange = !messages[0].Content.Exchange.IsEmpty;
        PublishResult[] results = await session.Messages.PublishAsync(messages, key.Text);

        // The response may wait for its client, and must not keep the messages meanwhile.
        Array.Clear(messages);
        MeteredConnection.Of(context).FreeRequest(context);
        await RespondAsync(context, results, isExchange);
    }

    /// <summary>Not async, so that the results are not kept while the response waits for its client.</summary>
    private static Task RespondAsync(HttpContext context, PublishResult[] results, bool isExchange)
    {
        if (results is [{ Problem: { } only }])
        {
            throw new ProblemException(only);
        }

        Dictionary<Problem, PublishedMessageResponse>? errors = null;
        PublishedMessageResponse[] each = Array.ConvertAll(
            results, result => result.Problem is { } problem ? ErrorOf(problem) : ResponseOf(result, showsQueues: isExchange));
        if (SummaryOf(results) is { } summary)
        {
            return ProblemWriter.SendWithPartsAsync(context, summary, body => body with { Messages = each });
        }

        if (each.Length > MaxUnstreamedResults)
        {
            return JsonResponse.SendRecordAsync(context, StatusCodes.Status200OK, new PublishResponse(each));
        }

        JsonResponse.WriteRecord(context.Response, StatusCodes.Status200OK, new PublishResponse(each));
        return Task.CompletedTask;

        PublishedMessageResponse ErrorOf(Problem problem)
        {
            errors ??= [];
            problem = errors.Count < MaxDetailedErrors || errors.ContainsKey(problem) ? problem : new Problem(problem.Reason);
            return errors[problem] = errors.GetValueOrDefault(problem) ?? new(Error: ProblemWriter.BodyOf(context, problem));
        }
    }

    /// <summary>
    /// Returns the error for a whole list of messages; null if all messages are published. If the outcome of any message is
    /// unknown, the error reports the unknown outcome instead of the refusals.
    /// </summary>
    private static Problem? SummaryOf(PublishResult[] results)
    {
        Problem[] refused = [.. results.Select(result => result.Problem).OfType<Problem>()];
        return refused.Length == 0 ? null
            : refused.FirstOrDefault(problem => problem.Reason == Reason.OutcomeUnknown)
                ?? (refused.Length == results.Length ? refused[0]
                : new Problem(Reason.PartlyDone, $"{refused.Length} of {results.Length} messages were refused"));
    }
}
