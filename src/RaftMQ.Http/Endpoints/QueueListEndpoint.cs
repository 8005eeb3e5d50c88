using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Lists queues in pages.</summary>
/// <param name="service">The node.</param>
internal sealed class QueueListEndpoint(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes) => routes.MapRead("/v1/queues", GetAsync);

    private async Task GetAsync(HttpContext context)
    {
        var page = QueuePage.Read(context.Request);
        uint host = VirtualHost.NumberOf(context);
        ReadResult<(QueueInfo[], int)> result = await service.Lists.ListAsync(context, queues => page.Find(queues, host));
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        (QueueInfo[] found, int total) = result.Value;
        int limit = page.Names.Limit;
        await JsonAnswer.SendAsync(context, result.Index, writer =>
        {
            writer.WriteStartArray("queues");
            foreach (QueueInfo queue in found.Take(limit))
            {
                writer.WriteStartObject();
                QueueFields.Write(writer, queue);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteString("next", page.IsByName && found.Length > limit ? found[limit - 1].Name.ToString() : null);
            writer.WriteNumber("total", total);
        });
    }
}
