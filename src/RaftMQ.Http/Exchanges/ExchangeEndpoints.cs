using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Http.HttpResults;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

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
        api.MapDelete("/v1/exchanges/{exchange}", DeleteExchangeAsync).Requires(Requirement.UsesVirtualHost);
        api.MapPost("/v1/exchanges/{exchange}/route", FindRouteAsync).Requires(Requirement.SeesVirtualHost);
    }

    /// <summary>Find the queues that a message would reach, without publishing it.</summary>
    internal static async Task<Ok<RouteResponse>> FindRouteAsync(
        BrokerSession session, string exchange, JsonBody<RouteRequest> body)
    {
        var properties = new MessageProperties
        {
            Headers = body.Value.Headers is { } headers ? HeaderTable.Read(headers, """{"headers": {"region": "eu"}}""") : null,
        };
        QueueName[] queues = await session.FindRouteAsync(
            session.VirtualHost.Id, Utf8Text.Of(exchange), Utf8Text.Of(body.Value.RoutingKey ?? ""),
            NewMessages.Encode(properties));
        return TypedResults.Ok(new RouteResponse([.. queues.Take(MaxRoutedNames).Select(queue => $"{queue}")], queues.Length));
    }

    /// <summary>List exchanges by name.</summary>
    /// <param name="search">List only exchanges whose name contains this text.</param>
    /// <param name="limit">The maximum number of exchanges in the response.</param>
    /// <param name="after">List only exchanges whose name sorts after this name.</param>
    internal static async Task<Ok<ExchangeListResponse>> ListExchangesAsync(
        BrokerSession session, string? search, [Range(1, 1_000)] int limit = 100, string? after = null)
    {
        var query = new PageQuery(limit) { Search = Utf8Text.Of(search ?? "").Bytes, After = Utf8Text.Of(after ?? "").Bytes };
        ListPage<ExchangeInfo> page = await session.ListExchangesAsync(session.VirtualHost.Id, query);
        return TypedResults.Ok(new ExchangeListResponse([.. page.Items.Select(ResponseOf)], page.Next));
    }

    /// <summary>Create an exchange, or confirm that it exists with the same settings.</summary>
    /// <response code="201">The exchange was created.</response>
    /// <response code="200">The exchange exists with the same settings.</response>
    internal static async Task<Results<Created<CreateExchangeResponse>, Ok<CreateExchangeResponse>>> CreateExchangeAsync(
        BrokerSession session, string exchange, JsonBody<CreateExchangeRequest> body, IdempotencyKey key)
    {
        var name = Utf8Text.Of(RoutePaths.NewName(exchange));
        CreateExchangeRequest request = body.Value;
        if (request.AlternateExchange is { } alternate && QueueNames.Check(alternate) is { } problem)
        {
            throw new ProblemException(problem with { Field = "alternateExchange" });
        }

        var settings = new ExchangeSettings(Enum.Parse<ExchangeType>(request.Type, ignoreCase: true))
        {
            AutoDelete = request.AutoDelete,
            IsInternal = request.Internal,
            IsDelayed = request.Delayed,
            Alternate = Utf8Text.Of(request.AlternateExchange ?? ""),
        };
        bool isNew = await session.DeclareExchangeAsync(session.VirtualHost.Id, name, settings, key.Text);
        var response = new CreateExchangeResponse(exchange, isNew);
        return isNew ? TypedResults.Created((string?)null, response) : TypedResults.Ok(response);
    }

    /// <summary>Show the settings of an exchange.</summary>
    internal static async Task<Ok<ExchangeResponse>> GetExchangeAsync(BrokerSession session, string exchange)
    {
        ExchangeInfo? found = await session.FindExchangeAsync(session.VirtualHost.Id, RoutePaths.ExistingName(exchange));
        return TypedResults.Ok(ResponseOf(found ?? throw new ProblemException(Outcomes.NoSuchExchange(exchange))));
    }

    /// <summary>Delete an exchange with its bindings, and the messages that wait in it.</summary>
    /// <param name="ifUnused">Delete the exchange only if it is not the source of any binding.</param>
    internal static async Task<Ok<DeleteExchangeResponse>> DeleteExchangeAsync(
        BrokerSession session, string exchange, IdempotencyKey key, bool ifUnused = false)
    {
        Utf8Text name = RoutePaths.ExistingName(exchange);
        long bindings =
            await session.DeleteExchangeAsync(session.VirtualHost.Id, name, ifUnused, key.Text, deletesMessages: true);
        return TypedResults.Ok(new DeleteExchangeResponse(bindings));
    }

    private static ExchangeResponse ResponseOf(ExchangeInfo exchange)
    {
        ExchangeSettings settings = exchange.Settings;
        return new ExchangeResponse(
            $"{exchange.Name}", $"{settings.Type}".ToLowerInvariant(),
            settings.Alternate.IsEmpty ? null : $"{settings.Alternate}", settings.AutoDelete, settings.IsInternal,
            settings.IsDelayed, exchange.Messages);
    }
}
