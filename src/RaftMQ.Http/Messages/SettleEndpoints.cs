namespace RaftMQ.Http.Messages;

/// <summary>Settles received messages, alone or in a transaction with new messages.</summary>
internal static class SettleEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Messages").InVirtualHost();
        api.MapPost("/v1/queues/{queue}/settle", SettleAsync).Requires(Requirement.ReadsQueue).Essential()
            .Produces<SettleResponse>();
        api.MapPost("/v1/transactions", CommitAsync).Requires(Requirement.UsesVirtualHost).Produces<PublishResponse>();
    }

    /// <summary>Settle received messages, for example accept or release them.</summary>
    /// <remarks>
    /// If some receipts are no longer valid, the others are settled, and the error response has the result of each receipt.
    /// </remarks>
    /// <response code="200">All messages are settled.</response>
    internal static async Task SettleAsync(
        HttpContext context, BrokerSession session, string queue, JsonBody<SettleMessagesRequest> body, IdempotencyKey key)
    {
        Settlement settlement =
            SettlementOf(session.QueueNamed(queue), body.Value, await session.Messages.GetReceiptSignerAsync());
        (SettleResult[] settled, bool isKeyIgnored) = await session.Messages.SettleAsync(settlement, key.Text);
        string[] results = Array.ConvertAll(settled, result => result.ToString().ToLowerInvariant());

        // Accepting is idempotent: a message that no longer exists was accepted before.
        int failed = settled.Count(result =>
            result != SettleResult.Done && !(result == SettleResult.Gone && settlement.Outcome == SettleOutcome.Accept));
        if (failed > 0)
        {
            string ofKey = isKeyIgnored ? "; the idempotency key has no space, so an earlier attempt may have settled them" : "";
            var stale = new Problem(Reason.StaleReceipt, $"{failed} of {settled.Length} receipts{ofKey}");
            await ProblemWriter.SendWithPartsAsync(context, stale, problem => problem with { Results = results });
        }
        else
        {
            var response = new SettleResponse(results, isKeyIgnored ? true : null);
            JsonResponse.WriteRecord(context.Response, StatusCodes.Status200OK, response);
        }
    }

    /// <summary>Settle messages and publish other messages in one atomic transaction.</summary>
    internal static async Task CommitAsync(
        HttpContext context, BrokerSession session, JsonBody<TransactionRequest> body, IdempotencyKey key)
    {
        if (body.Value is { Settle: null, Publish: null })
        {
            throw RecordBinder.Missing("publish", JsonBody.ExampleOf<TransactionRequest>());
        }

        (uint host, ReceiptSigner signer) = (session.VirtualHost.Id, await session.Messages.GetReceiptSignerAsync());
        Settlement[] settlements =
            [.. (body.Value.Settle ?? []).Select(settle => SettlementOf(QueueName.Of(settle.Queue, host), settle, signer))];
        NewMessage[] messages = [.. (body.Value.Publish ?? []).Select(each => MessageOf(context.Request, session, each, key))];
        await NewMessages.RequireNamedQueuesAsync(session, messages, key.Text, isTransaction: true);
        PublishResult[] results = await session.Messages.CommitAsync(settlements, messages, key.Text);
        var response = new PublishResponse(Array.ConvertAll(results, ResponseOf));
        JsonResponse.WriteRecord(context.Response, StatusCodes.Status200OK, response);
    }

    /// <summary>The cluster does not remember the counts of a transaction, so a repeated cancellation has no count.</summary>
    private static PublishedMessageResponse ResponseOf(PublishResult result) =>
        result is { IsDuplicate: true, Cancelled: not null } ? new(Duplicate: true)
            : PublishEndpoints.ResponseOf(result, showsQueues: false);

    private static Settlement SettlementOf(QueueName queue, SettleMessagesRequest request, ReceiptSigner signer)
    {
        SettleOutcome outcome =
            request.Outcome == "ack" ? SettleOutcome.Accept : Enum.Parse<SettleOutcome>(request.Outcome, ignoreCase: true);
        if (request.DelayMs is not null && outcome is not (SettleOutcome.Release or SettleOutcome.Fail))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, "delayMs is only for release and fail"));
        }

        if (request.VisibilityTimeoutMs is not null && outcome != SettleOutcome.Extend)
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, "visibilityTimeoutMs is only for extend"));
        }

        if (request.Notes is not null && !MessageNotes.AreAllowedWith(outcome))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, "notes are only for release, fail and reject"));
        }

        return new Settlement(queue, outcome, [.. request.Receipts.Select((text, place) => signer.Read(queue, text, place))])
        {
            DelayMs = outcome != SettleOutcome.Extend ? request.DelayMs
                : request.VisibilityTimeoutMs ?? ReceiveMessagesRequest.DefaultVisibilityTimeoutMs,
            Notes = request.Notes is { } notes
                ? HeaderTable.Read(notes, JsonBody.ExampleOf<SettleMessagesRequest>(), field: "notes") : default,
        };
    }

    private static NewMessage MessageOf(
        HttpRequest http, BrokerSession session, TransactionPublishRequest message, IdempotencyKey key)
    {
        string example = JsonBody.ExampleOf<TransactionRequest>();
        string name = message.Exchange ?? message.Queue ?? throw RecordBinder.Missing("queue", example);
        string field = message.Exchange is null ? "queue" : "exchange";
        string? conflicting = message switch
        {
            { Exchange: not null, Queue: not null } => "queue",
            { Exchange: null, RoutingKey: not null } => "routingKey",
            { Exchange: null, MustRoute: not null } => "mustRoute",
            _ => null,
        };
        if (conflicting is not null)
        {
            throw FieldRule.Refused(
                conflicting, Reason.BadValue, $"{conflicting} conflicts with {field}",
                "name a queue, or an exchange with a routingKey");
        }

        // A repeated transaction must have the same bytes, but each attempt has another trace context.
        return QueueNames.CheckExisting(name) is { } problem ? throw new ProblemException(problem with { Field = field })
            : new NewMessages(http, session, Utf8Text.Of(name), message.Exchange is not null, example)
            {
                OmitsTrace = key.Text is not null,
            }.FromJson(message);
    }
}
