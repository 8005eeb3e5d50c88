using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Lists the consumers of a queue on all nodes. They are part of the state.</summary>
/// <param name="service">The node.</param>
internal sealed class ConsumerListEndpoint(HttpService service)
{
    private const int UsualLimit = 100;
    private const int MaxLimit = 1_000;

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes) => routes.MapRead("/v1/queues/{queue}/consumers", GetAsync);

    private async Task GetAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        int limit = (int)(QueryFields.Read(context.Request, "limit").Number("limit", 1, MaxLimit) ?? UsualLimit);
        QueueName name = VirtualHost.QueueOf(context, queue);
        ReadResult<Found?> result = await service.Lists.ListAsync(context, queues => Find(queues, name, limit));
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (result.Value is not { } found)
        {
            ProblemAnswer.Write(context, Outcomes.NoSuchQueue(queue), result.Index);
            return;
        }

        await JsonAnswer.SendAsync(context, result.Index, writer =>
        {
            writer.WriteStartArray("consumers");
            foreach ((ConsumerInfo consumer, uint node) in found.Consumers)
            {
                Write(writer, consumer, node);
            }

            writer.WriteEndArray();
            writer.WriteNumber("total", found.Total);
        });
    }

    private static Found? Find(QueueEngine queues, QueueName name, int limit) => queues.FindQueue(name) is { } queue
        ? new Found(
            [.. queues.ConsumersOf(name).Take(limit).Select(each => (each, queues.FindRun(Holder.RunOf(each.Id))?.Node ?? 0))],
            queue.Consumers)
        : null;

    private static void Write(Utf8JsonWriter writer, in ConsumerInfo consumer, uint node)
    {
        writer.WriteStartObject();
        writer.WriteString("id", $"{node}-{(uint)consumer.Id}");
        writer.WriteNumber("node", node);
        writer.WriteString("session", $"{node}-{(uint)consumer.Session}");
        writer.WriteString("state", consumer.IsSubscribed ? "subscribed" : "cancelled");
        writer.WriteNumber("held", consumer.Held);
        writer.WriteNumber("prefetch", consumer.Credit);
        writer.WriteNumber("priority", consumer.Priority);
        writer.WriteBoolean("exclusive", consumer.IsExclusive);
        writer.WriteEndObject();
    }

    private sealed record Found((ConsumerInfo Consumer, uint Node)[] Consumers, int Total);
}
