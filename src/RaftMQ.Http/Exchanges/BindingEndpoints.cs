namespace RaftMQ.Http.Exchanges;

/// <summary>The routes for bindings. A binding routes messages from an exchange to a queue or to another exchange.</summary>
internal static class BindingEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Exchanges").InVirtualHost();
        Requirement sees = Requirement.SeesVirtualHost;
        api.MapGet("/v1/bindings", ListBindingsAsync).AndHead().Requires(sees);
        api.MapGet("/v1/queues/{queue}/bindings", ListBindingsOfQueueAsync).AndHead().Requires(sees);
        api.MapGet("/v1/exchanges/{exchange}/bindings", ListBindingsOfExchangeAsync).AndHead().Requires(sees);
        api.MapPost("/v1/exchanges/{exchange}/bindings", BindAsync).Requires(Requirement.UsesVirtualHost);
        api.MapDelete("/v1/bindings/{binding}", UnbindAsync).Requires(Requirement.UsesVirtualHost).AllowsDryRun();
    }

    /// <summary>List all bindings, the oldest first.</summary>
    /// <param name="search">List only bindings with this text in their exchange, target or routing key.</param>
    /// <param name="offset">How many bindings to skip.</param>
    /// <param name="limit">The maximum number of bindings in the response.</param>
    internal static async Task<Ok<BindingListResponse>> ListBindingsAsync(
        BrokerSession session, string? search, [Range(0, int.MaxValue)] int offset = 0, [Range(1, 1_000)] int limit = 100)
    {
        ReadOnlyMemory<byte> part = Utf8Text.Of(search ?? "").Bytes;
        BindingInfo[] found = await session.Exchanges.ListBindingsAsync(
            new BindingQuery(session.VirtualHost.Id),
            filter: binding => HasPart(binding.Exchange) || HasPart(binding.Target) || HasPart(binding.RoutingKey));
        BindingInfo[] page = [.. found.OrderBy(binding => binding.Id).Skip(offset).Take(limit)];
        return TypedResults.Ok(new BindingListResponse(page.Select(ResponseOf), found.Length));

        bool HasPart(Utf8Text text) => text.Bytes.Span.IndexOf(part.Span) >= 0;
    }

    /// <summary>List the bindings that route messages to a queue.</summary>
    internal static async Task<Ok<BindingListResponse>> ListBindingsOfQueueAsync(BrokerSession session, string queue)
    {
        QueueName name = session.QueueNamed(queue);
        BindingInfo[] found = await session.Exchanges.ListBindingsAsync(
            new BindingQuery(name.VirtualHost) { Target = (new Utf8Text(name.Utf8), IsExchange: false) });
        return found.Length == 0 && await session.Queues.FindAsync(name) is null
            ? throw new ProblemException(Outcomes.NoSuchQueue(queue))
            : TypedResults.Ok(new BindingListResponse(found.Select(ResponseOf)));
    }

    /// <summary>List the bindings of an exchange.</summary>
    internal static async Task<Ok<BindingListResponse>> ListBindingsOfExchangeAsync(BrokerSession session, string exchange)
    {
        (uint host, Utf8Text name) = (session.VirtualHost.Id, RoutePaths.ExistingName(exchange));
        BindingInfo[] found = await session.Exchanges.ListBindingsAsync(new BindingQuery(host) { Source = name });
        return found.Length == 0 && await session.Exchanges.FindAsync(host, name) is null
            ? throw new ProblemException(Outcomes.NoSuchExchange(exchange))
            : TypedResults.Ok(new BindingListResponse(found.Select(ResponseOf)));
    }

    /// <summary>Bind a queue or another exchange to this exchange.</summary>
    /// <response code="201">The binding was added.</response>
    /// <response code="200">An equal binding exists.</response>
    internal static async Task<Results<Created<CreateBindingResponse>, Ok<CreateBindingResponse>>> BindAsync(
        BrokerSession session, string exchange, JsonBody<CreateBindingRequest> body, IdempotencyKey key)
    {
        Binding binding = BindingOf(session.VirtualHost.Id, RoutePaths.ExistingName(exchange), body.Value);
        BindResult bound = await session.Exchanges.BindAsync(binding, key.Text);
        var response = new CreateBindingResponse(bound.Id, bound.IsNew);
        return bound.IsNew ? TypedResults.Created((string?)null, response) : TypedResults.Ok(response);
    }

    /// <summary>Remove a binding.</summary>
    /// <param name="binding">The id of the binding.</param>
    internal static async Task<Ok<EmptyResponse>> UnbindAsync(BrokerSession session, string binding, IdempotencyKey key)
    {
        // Text that is not a number becomes the id 0, which no binding has.
        uint id = uint.TryParse(binding, NumberStyles.None, CultureInfo.InvariantCulture, out uint parsed) ? parsed : 0;
        await session.Exchanges.UnbindAsync(session.VirtualHost.Id, id, key.Text);
        return TypedResults.Ok(new EmptyResponse());
    }

    private static Binding BindingOf(uint host, Utf8Text exchange, CreateBindingRequest request)
    {
        var target = Utf8Text.Of(
            request.ToExchange ?? request.Queue
                ?? throw RecordBinder.Missing("queue", JsonBody.ExampleOf<CreateBindingRequest>()));
        if (request is { ToExchange: not null, Queue: not null })
        {
            throw Refused("toExchange", "there are both queue and toExchange", "send one of them");
        }

        var routingKey = Utf8Text.Of(request.RoutingKey);
        if (Math.Max(target.Bytes.Length, routingKey.Bytes.Length) > FieldBounds.MaxTextBytes)
        {
            throw Refused(null, "a name or the routing key is too long", $"{FieldBounds.MaxTextBytes} bytes are allowed");
        }

        return BindingArguments.Normalize(new Binding(host, exchange, target, routingKey)
        {
            ToExchange = request.ToExchange is not null,
            Arguments = ArgumentsOf(request),
        });
    }

    private static FieldTable ArgumentsOf(CreateBindingRequest request)
    {
        if (request.Headers is not { } json)
        {
            return request.Match is null ? default
                : throw Refused("match", "match needs headers", "add the field headers, or leave out the field match");
        }

        FieldTable headers = HeaderTable.Read(json, JsonBody.ExampleOf<CreateBindingRequest>());
        FieldTable matching = FieldTable.Of([new("x-match", request.Match ?? "all")]);
        var arguments = new FieldTable((byte[])[.. matching.Encoded.Span, .. headers.Encoded.Span]);
        return arguments.Encoded.Length <= Binding.MaxArgumentBytes ? arguments
            : throw Refused("headers", "the headers are too large", $"{Binding.MaxArgumentBytes} bytes are allowed");
    }

    private static BindingResponse ResponseOf(BindingInfo binding)
    {
        var response = new BindingResponse
        {
            Id = binding.Id,
            Exchange = $"{binding.Exchange}",
            Queue = binding.ToExchange ? null : $"{binding.Target}",
            ToExchange = binding.ToExchange ? $"{binding.Target}" : null,
            RoutingKey = $"{binding.RoutingKey}",
        };
        if (binding.Arguments.IsEmpty)
        {
            return response;
        }

        ILookup<bool, Field> isMatch =
            ((List<Field>)[.. binding.Arguments]).ToLookup(each => each.Name.Span.SequenceEqual("x-match"u8));
        return response with
        {
            Headers = FieldJson.ToElement(FieldTable.Join([.. isMatch[false]])),
            Match = isMatch[true].Select(match => match.ToObject()).OfType<string>().LastOrDefault() ?? "all",
        };
    }

    private static ProblemException Refused(string? field, string what, string advice) =>
        FieldRule.Refused(field, Reason.BadValue, what, advice);
}
