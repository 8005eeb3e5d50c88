using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Exchanges (<c>docs/reference/exchanges.md</c>).</summary>
/// <param name="service">The node.</param>
internal sealed class ExchangeEndpoints(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/exchanges", ListAsync);
        RouteGroupBuilder exchange = routes.MapGroup("/v1/exchanges/{exchange}");
        exchange.MapPut("", PutAsync);
        exchange.MapRead("", GetAsync);
        exchange.MapDelete("", DeleteAsync);
    }

    private async Task ListAsync(HttpContext context)
    {
        var page = NamePage.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<ExchangeInfo[]> result = await service.Lists.ListAsync<ExchangeInfo[]>(
            context,
            queues =>
            [
                .. page.Find(queues.Exchanges().Where(exchange => exchange.VirtualHost == host), exchange => exchange.Name.Bytes),
            ]);
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        ExchangeInfo[] found = result.Value!;
        await JsonAnswer.SendAsync(context, result.Index, writer =>
        {
            writer.WriteStartArray("exchanges");
            foreach (ExchangeInfo exchange in found.Take(page.Limit))
            {
                writer.WriteStartObject();
                ExchangeFields.Write(writer, exchange);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteString("next", found.Length > page.Limit ? found[page.Limit - 1].Name.ToString() : null);
        });
    }

    /// <summary>Creates the exchange, or confirms its settings.</summary>
    private async Task PutAsync(HttpContext context)
    {
        string exchange = ExactPaths.NameOf(context, "exchange");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, ExchangeFields.Example, ExchangeFields.Names);
        var declare = new DeclareExchange(VirtualHost.NumberOf(context), Utf8Text.Of(exchange), ExchangeFields.Read(fields));
        QueueRequest request = QueueRequest.Of(declare, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAcceptOfExchange(context, result, exchange))
        {
            JsonAnswer.WriteDeclared(context.Response, result, writer => writer.WriteString("exchange", exchange));
        }
    }

    private async Task GetAsync(HttpContext context)
    {
        string exchange = ExactPaths.ExistingNameOf(context, "exchange");
        QueryFields.Read(context.Request);
        var name = Utf8Text.Of(exchange);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<ExchangeInfo?> result =
            await service.Queues.ReadAsync(queues => queues.FindExchange(host, name), context.RequestAborted);
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (result.Value is { } info)
        {
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index, writer => ExchangeFields.Write(writer, info));
        }
        else
        {
            ProblemAnswer.Write(context, Outcomes.NoSuchExchange(exchange), result.Index);
        }
    }

    /// <summary>Deletes the exchange with its bindings.</summary>
    private async Task DeleteAsync(HttpContext context)
    {
        string exchange = ExactPaths.ExistingNameOf(context, "exchange");
        var delete = new DeleteExchange(VirtualHost.NumberOf(context), Utf8Text.Of(exchange))
        {
            IfUnused = QueryFields.Read(context.Request, "ifUnused").Flag("ifUnused"),
        };
        QueueRequest request = QueueRequest.Of(delete, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAcceptOfExchange(context, result, exchange))
        {
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index,
                writer => writer.WriteNumber("bindings", result.Reply.Count));
        }
    }
}
