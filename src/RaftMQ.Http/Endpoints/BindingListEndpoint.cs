using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;

namespace RaftMQ.Http.Endpoints;

/// <summary>Lists the bindings of a virtual host, the oldest first.</summary>
/// <param name="service">The node.</param>
internal sealed class BindingListEndpoint(HttpService service)
{
    private const int Usual = 100;
    private const int MaxLimit = 1_000;

    private readonly ClusterState _cluster = new(service);

    public void Map(IEndpointRouteBuilder routes) => routes.MapRead("/v1/bindings", ListAsync);

    private async Task ListAsync(HttpContext context)
    {
        var query = QueryFields.Read(context.Request, "search", "offset", "limit");
        byte[] search = query.Text("search") ?? [];
        int offset = (int)(query.Number("offset", 0, int.MaxValue) ?? 0);
        int limit = (int)(query.Number("limit", 1, MaxLimit) ?? Usual);
        uint host = VirtualHost.NumberOf(context);
        BindingInfo[] found = await _cluster.ListAsync<BindingInfo[]>(
            context, queues => [.. queues.Bindings().Where(binding => binding.VirtualHost == host && Has(binding, search))]);
        await JsonAnswer.SendListAsync(
            context, 0, "bindings", found.OrderBy(binding => binding.Number).Skip(offset).Take(limit), BindingFields.Write,
            writer => writer.WriteNumber("total", found.Length));
    }

    private static bool Has(BindingInfo binding, ReadOnlySpan<byte> text) => binding.Exchange.Bytes.Span.IndexOf(text) >= 0
        || binding.Target.Bytes.Span.IndexOf(text) >= 0 || binding.RoutingKey.Bytes.Span.IndexOf(text) >= 0;
}
