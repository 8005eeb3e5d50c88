namespace RaftMQ.Http.Messages;

/// <summary>Receives messages. <see cref="MessageWriter"/> streams them, so no record is serialized.</summary>
internal static class ReceiveEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Messages").InVirtualHost();
        api.MapPost("/v1/queues/{queue}/receive", ReceiveAsync).Requires(Requirement.UsesVirtualHost).Essential()
            .Produces<ReceiveResponse>().Produces(StatusCodes.Status204NoContent);
    }

    /// <summary>Receive messages. Other consumers do not get them until the visibility timeout ends.</summary>
    /// <param name="raw">
    /// Receive one payload as it is, with the headers Content-Type, RaftMQ-Receipt, RaftMQ-Id, RaftMQ-Failures and
    /// RaftMQ-Header-NAME. Each other property is a header, too, such as RaftMQ-Content-Encoding.
    /// </param>
    /// <response code="204">With raw=true: there is no message.</response>
    internal static async Task ReceiveAsync(
        HttpContext context, HttpService service, BrokerSession session, string queue, JsonBody<ReceiveMessagesRequest> body,
        IdempotencyKey key, bool raw = false)
    {
        QueueName name = session.QueueNamed(queue);
        ReceiveMessagesRequest request = body.Value;
        if (raw)
        {
            FieldRule.Number("maxMessages", new ValueRange(1, 1)).RequireNumber("field", request.MaxMessages);
        }

        var options = new ReceiveOptions(request.MaxMessages)
        {
            LeaseMs = request.VisibilityTimeoutMs,
            SettleWith = request.AutoAccept ? SettleOutcome.Accept : null,
            WaitMs = request.WaitMs,
            StopWaiting = service.Connections.Draining,
        };
        ReceiptSigner signer = await session.Messages.GetReceiptSignerAsync();
        await session.Messages.ReceiveAsync(
            name, options,
            received => raw ? MessageWriter.SendRawAsync(context, name, received.Messages, signer)
                : MessageWriter.SendReceivedAsync(context, name, received.Messages, signer, session.Calendar),
            key.Text);
    }
}
