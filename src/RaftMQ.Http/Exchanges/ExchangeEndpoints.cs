namespace RaftMQ.Http.Exchanges;

/// <summary>Exchanges (<c>docs/features/exchanges.md</c>).</summary>
internal static class ExchangeEndpoints
{
    private const int MaxRoutedNames = 1_000;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Exchanges").InVirtualHost();
        api.MapGet("/v1/exchanges", ListExchangesAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapPut("/v1/exchanges/{exchange}", CreateExchangeAsync).Requires(Requirement.UsesVirtualHost);
        api.MapGet("/v1/exchanges/{exchange}", GetExchangeAsync).AndHead().Requires(Requirement.SeesVirtualHost);
        api.MapDelete("/v1/exchanges/{exchange}", DeleteExchangeAsync).Requires(Requirement.UsesVirtualHost).AllowsDryRun();
        api.MapPost("/v1/exchanges/{exchange}/route", FindRouteAsync).Requires(Requirement.SeesVirtualHost);
    }

    /// <summary>Find the queues that a message would reach, without publishing it.</summary>
    internal static async Task<Ok<RouteResponse>> FindRouteAsync(
        BrokerSession session, string exchange, JsonBody<RouteRequest> body)
    {
        var properties = new MessageProperties
        {
            Headers = body.Value.Headers is { } headers ? HeaderTable.Read(headers, """{"headers": {"region": "eu"}}""") : null,
            MessageId = body.Value.MessageId,
            CorrelationId = body.Value.CorrelationId,
            TimestampSeconds = body.Value.Timestamp,
        };
        QueueName[] queues = await session.Exchanges.FindRouteAsync(
            session.VirtualHost.Id, Utf8Text.Of(exchange), Utf8Text.Of(body.Value.RoutingKey ?? ""),
            NewMessages.Encode(properties));
        return TypedResults.Ok(new RouteResponse([.. queues.Take(MaxRoutedNames).Select(queue => $"{queue}")], queues.Length));
    }

    /// <summary>List exchanges by name.</summary>
    /// <param name="search">List only exchanges whose name contains this text.</param>
    /// <param name="limit">The maximum number of exchanges in the response.</param>
    /// <param name="after">List only exchanges whose name sorts after this name.</param>
    internal static async Task<Ok<ExchangeListResponse>> ListExchangesAsync(
        BrokerSession session, MonitorSession monitor, string? search, [Range(1, 1_000)] int limit = 100, string? after = null)
    {
        var query = new PageQuery(limit) { Search = Utf8Text.Of(search ?? "").Bytes, After = Utf8Text.Of(after ?? "").Bytes };
        ListPage<ExchangeInfo> page = await session.Exchanges.ListAsync(session.VirtualHost.Id, query);
        return TypedResults.Ok(new ExchangeListResponse(
            await monitor.Diagnosis.DiagnoseAsync(session.VirtualHost.Id, [.. page.Items.Select(ResponseOf)]), page.Next));
    }

    /// <summary>Create an exchange, or confirm that it exists with the same settings.</summary>
    /// <response code="201">The exchange was created.</response>
    /// <response code="200">The exchange exists with the same settings.</response>
    internal static async Task<Results<Created<CreateExchangeResponse>, Ok<CreateExchangeResponse>>> CreateExchangeAsync(
        BrokerSession session, string exchange, JsonBody<CreateExchangeRequest> body, IdempotencyKey key)
    {
        var name = Utf8Text.Of(RoutePaths.NewName(exchange));
        ExchangeSettings settings = SettingsOf(body.Value);
        bool isNew = await session.Exchanges.DeclareAsync(session.VirtualHost.Id, name, settings, key.Text);

        // The engine does not compare the hash key, because RabbitMQ accepts a declaration with another one.
        if (!isNew && settings.Type == ExchangeType.ConsistentHash
            && await session.Exchanges.FindAsync(session.VirtualHost.Id, name) is { } found
            && HashKey.Of(found.Settings) != HashKey.Of(settings))
        {
            throw new ProblemException(new Problem(Reason.ExchangeDiffers, $"\"{exchange}\""));
        }

        var response = new CreateExchangeResponse(exchange, isNew);
        return isNew ? TypedResults.Created((string?)null, response) : TypedResults.Ok(response);
    }

    /// <summary>Show the settings, the counts and the findings of an exchange. The default exchange is amq.default.</summary>
    internal static async Task<Ok<ExchangeResponse>> GetExchangeAsync(
        BrokerSession session, MonitorSession monitor, string exchange)
    {
        uint host = session.VirtualHost.Id;
        ExchangeInfo found = exchange == ExchangeResponse.DefaultName
            ? new(host, Utf8Text.Of(exchange), new ExchangeSettings(ExchangeType.Direct), Bindings: 0)
            : await session.Exchanges.FindAsync(host, RoutePaths.ExistingName(exchange))
                ?? throw new ProblemException(Outcomes.NoSuchExchange(exchange));
        ExchangeResponse diagnosed = (await monitor.Diagnosis.DiagnoseAsync(host, [ResponseOf(found)]))[0];
        RoutingKeyCount[] keys = await monitor.Diagnosis.ListKeysAsync(QueueName.OfExchange(host, found.Name));
        return TypedResults.Ok(diagnosed with { Keys = keys });
    }

    /// <summary>Delete an exchange with its bindings, and the messages that wait in it.</summary>
    /// <param name="ifUnused">Delete the exchange only if it is not the source of any binding.</param>
    internal static async Task<Ok<DeleteExchangeResponse>> DeleteExchangeAsync(
        BrokerSession session, string exchange, IdempotencyKey key, bool ifUnused = false)
    {
        Utf8Text name = RoutePaths.ExistingName(exchange);
        long bindings =
            await session.Exchanges.DeleteAsync(session.VirtualHost.Id, name, ifUnused, key.Text, deletesMessages: true);
        return TypedResults.Ok(new DeleteExchangeResponse(bindings) { Trash = await session.Trash.EntryOfExchangeAsync(name) });
    }

    /// <summary>Translates a request to the arguments of AMQP, so that both protocols make the same exchange.</summary>
    private static ExchangeSettings SettingsOf(CreateExchangeRequest request)
    {
        if (request.AlternateExchange is { } alternate && QueueNames.Check(alternate) is { } problem)
        {
            throw new ProblemException(problem with { Field = "alternateExchange" });
        }

        ExchangeType type = Enum.GetValues<ExchangeType>().Single(each => NameOf(each) == request.Type);
        if (type != ExchangeType.ConsistentHash && (request.HashHeader ?? request.HashProperty) is not null)
        {
            throw FieldRule.Refused(
                request.HashHeader is null ? "hashProperty" : "hashHeader", Reason.BadValue,
                $"an exchange of the type {request.Type} hashes no header or property", "use the type consistent-hash");
        }

        Dictionary<string, object?> arguments = new()
        {
            [ExchangeArguments.Alternate] = request.AlternateExchange,
            [HashKey.HeaderArgument] = request.HashHeader,
            [HashKey.PropertyArgument] = request.HashProperty,
            [ExchangeArguments.DelayedType] = request.Delayed ? ExchangeArguments.NameOf(type) : null,
        };
        FieldTable named = FieldTable.Of(arguments.Where(argument => argument.Value is not null));
        return ExchangeArguments.Read(request.Delayed ? ExchangeArguments.Delayed : ExchangeArguments.NameOf(type), named) with
        {
            AutoDelete = request.AutoDelete,
            IsInternal = request.Internal,
        };
    }

    private static string NameOf(ExchangeType type) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{type}");

    private static ExchangeResponse ResponseOf(ExchangeInfo exchange)
    {
        ExchangeSettings settings = exchange.Settings;
        var hashed = HashKey.Of(settings);
        return new ExchangeResponse(
            $"{exchange.Name}", NameOf(settings.Type),
            settings.Alternate.IsEmpty ? null : $"{settings.Alternate}", settings.AutoDelete, settings.IsInternal,
            settings.IsDelayed, exchange.Messages, hashed.Header?.ToString(), hashed.Property);
    }
}
