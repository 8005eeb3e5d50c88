namespace RaftMQ.Http.Management;

/// <summary>Publishes a message, and gets messages for inspection.</summary>
internal static class MessageRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/exchanges/{vhost}/{exchange}/publish", PublishAsync).Requires(Requirement.UsesVirtualHost);
        routes.MapPost("/queues/{vhost}/{queue}/get", GetAsync).Requires(Requirement.UsesVirtualHost).Essential();
    }

    private static async Task PublishAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        Utf8Text exchange = ExchangeRoutes.NameOf(context);
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        MessageProperties properties = MessagePropertiesJson.Read(fields.Object("properties"));
        byte[] payload = fields.Utf8("payload") ?? throw ManagementFields.Missing("payload");
        byte[] body = fields.Choice("payload_encoding", "string", "base64") == "base64" ? Decode(payload) : payload;
        var content = new MessageContent(exchange.Bytes, Utf8Text.Of(fields.Text("routing_key") ?? "").Bytes, body)
        {
            Properties = Messages.NewMessages.Encode(properties),
        };

        // A repetition is reported as stored. So a key must be remembered only if the message has reached all of its queues.
        string? key = IdempotencyKey.Of(context).Text;
        NewMessage message =
            NewMessage.From(host.Id, content, context.Caller()) with { MayBePartial = key is null, MustRoute = key is not null };
        PublishResult result = (await context.Session().Messages.PublishAsync([message], key))[0];
        if (result.Problem is { } problem && problem.Reason != Reason.NoRoute && problem.Reason != Reason.NoSuchQueue)
        {
            throw new ProblemException(problem);
        }

        ManagementResponse.Write(context, new JsonObject { ["routed"] = result.IsRouted });
    }

    private static async Task GetAsync(HttpContext context)
    {
        QueueName name = await context.QueueAsync();
        ManagementFields fields = await ManagementBody.ReadAsync(context);

        // Clients of RabbitMQ 3.6 send the flag requeue instead of an ackmode.
        string implied = fields.OptionalFlag("requeue") == false ? "ack_requeue_false" : "ack_requeue_true";
        SettleOutcome outcome = (fields.Text("ackmode") ?? implied) switch
        {
            "ack_requeue_true" => SettleOutcome.Release,
            "ack_requeue_false" => SettleOutcome.Accept,
            "reject_requeue_true" => SettleOutcome.Fail,
            "reject_requeue_false" => SettleOutcome.Discard,
            _ => throw new ProblemException(Problem.Of(
                Reason.BadValue, "the ackmode is wrong",
                "use ack_requeue_true, ack_requeue_false, reject_requeue_true or reject_requeue_false")),
        };
        int count = await CountAsync(context, name, fields.Number("count") ?? 1);
        int truncate = (int)Math.Clamp(fields.Number("truncate") ?? int.MaxValue, 0, int.MaxValue);
        bool isBase64 = fields.Choice("encoding", "auto", "base64") == "base64";

        // As in RabbitMQ, the messages are settled before the client gets them. So the response must not wait for memory later.
        await ApiRequest.Of(context).ReserveResponseAsync();
        var options = new ReceiveOptions(count) { SettleWith = outcome, SettlesBeforeSending = true };
        await context.Session().Messages.ReceiveAsync(
            name, options, received => SendAsync(context, received.Messages, received.Ready, isBase64, truncate));
    }

    private static async Task SendAsync(
        HttpContext context, IReadOnlyList<ReceivedMessage> messages, long left, bool isBase64, int truncate)
    {
        context.Response.ContentType = MediaType.Json;
        context.Response.Headers.CacheControl = "no-store";
        PipeWriter output = context.Response.BodyWriter;
        output.Write("["u8);
        for (int i = 0; i < messages.Count; i++)
        {
            output.Write(i == 0 ? ""u8 : ","u8);
            await SendAsync(context, messages[i], left + messages.Count - 1 - i, isBase64, truncate);
        }

        output.Write("]"u8);
        await output.FlushAsync(context.RequestAborted);
    }

    /// <summary>
    /// Returns how many messages a get request should receive. People often ask for a huge count to see all messages. So a count
    /// over the maximum is accepted if the number of ready messages is within the maximum.
    /// </summary>
    private static async Task<int> CountAsync(HttpContext context, QueueName name, long wanted)
    {
        const int Most = MessageSession.MaxReceivedMessages;
        bool isTooMany = wanted > Most
            && await context.Session().Queues.FindAsync(name) is { Ready: > Most, Settings.IsStream: false };
        return wanted < 1 || isTooMany
            ? throw new ProblemException(Problem.Of(Reason.BadValue, $"count is {wanted}", $"get 1 to {Most} messages at a time"))
            : (int)Math.Min(wanted, Most);
    }

    /// <summary>Sends a message as fast as the client reads it. Its payload may need six times its size in JSON.</summary>
    private static async Task SendAsync(HttpContext context, ReceivedMessage message, long left, bool isBase64, int truncate)
    {
        ReadOnlyMemory<byte> shown = message.Content.Body[..Math.Min(message.Content.Body.Length, truncate)];
        bool isText = !isBase64 && Utf8.IsValid(shown.Span);
        PipeWriter output = context.Response.BodyWriter;
        output.Write(ManagementResponse.Encode(Describe(message, left))[..^"}".Length]);
        output.Write(",\"payload\":\""u8);
        await (isText ? JsonResponse.WriteTextAsync(context, shown) : JsonResponse.WriteBase64Async(context, shown));
        output.Write(isText ? "\",\"payload_encoding\":\"string\"}"u8 : "\",\"payload_encoding\":\"base64\"}"u8);
        await output.FlushAsync(context.RequestAborted);
    }

    private static JsonObject Describe(ReceivedMessage message, long left) => new()
    {
        ["payload_bytes"] = message.Content.Body.Length,
        ["redelivered"] = message.Delivery.IsRedelivered,
        ["exchange"] = message.Route.Exchange.ToString(),
        ["routing_key"] = message.Route.RoutingKey.ToString(),
        ["message_count"] = left,
        ["properties"] = MessagePropertiesJson.Write(DeliveredProperties.Decode(message.PropertiesWithHistory)),
    };

    private static byte[] Decode(byte[] base64) => JsonText.FromBase64(base64) ?? throw new ProblemException(
        Problem.Of(Reason.BadValue, "the payload is not Base64",
            "encode the payload as Base64, or set payload_encoding to string"));
}
