using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Node.Telemetry;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Hands out messages until a deadline. It can wait for the first one.</summary>
/// <param name="service">The node.</param>
internal sealed class ReceiveEndpoint(HttpService service)
{
    /// <summary>How long a message is held by default, in milliseconds.</summary>
    public const int DefaultLeaseMs = 30_000;

    /// <summary>Many requests share a log entry, and handing out its messages must not take
    /// long.</summary>
    private const int MaxMessages = 100;

    private const int MaxWaitMs = 60_000;

    /// <summary>The most bytes of an answer with messages. A single one may be larger.</summary>
    private const int MaxAnswerBytes = 4 * 1024 * 1024;

    private const string Example = """{"maxMessages": 10, "visibilityTimeoutMs": 30000, "waitMs": 20000}""";

    private static readonly string[] _fields = ["maxMessages", "visibilityTimeoutMs", "waitMs", "autoAccept"];

    private readonly ResultWriter _results = new(service.Queues);
    private readonly LongPoll _poll = new(service.Deliveries);

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost("/v1/queues/{queue}/receive", ReceiveAsync);

    private async Task ReceiveAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        bool isRaw = QueryFields.Read(context.Request, "raw").Flag("raw");
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, _fields);
        bool accepts = fields.Flag("autoAccept");
        long leaseMs = fields.Number("visibilityTimeoutMs", 1, EngineLimits.MaxDelayMs) ?? DefaultLeaseMs;
        byte[] key = RequestKey.Read(context.Request);
        bool hasKey = key.Length > 0;
        var take = new Take(
            VirtualHost.QueueOf(context, queue), (int)(fields.Number("maxMessages", 1, isRaw ? 1 : MaxMessages) ?? 1),
            accepts ? Deliveries.LeaseMs(hasKey) : leaseMs)
        {
            MaxBytes = MaxAnswerBytes,
            RemoveAtDeadline = accepts,
        };
        var waitMs = (int)(fields.Number("waitMs", 0, MaxWaitMs) ?? 0);
        QueueRequest request = context.FromConnection(QueueRequest.Of(take, key) with { WaitMs = waitMs });
        OperationResult result = await _poll.TakeAsync(
            context.Caller(), take.Queue, request, service.Connections.Draining, context.RequestAborted);
        if (service.Connections.IsDraining)
        {
            context.Response.Headers.Connection = "close";
        }

        if (_results.TryAccept(context, result, queue))
        {
            MessageSpans.RecordDeliveries(take.Queue, result.Messages, "http");
            await service.Deliveries.SendAsync(
                result, hasKey, accepts,
                () => isRaw ? MessageAnswer.SendRawAsync(context, take.Queue, result)
                    : MessageAnswer.SendReceivedAsync(context, service.Lists, take.Queue, result),
                context.RequestAborted);
        }
    }
}
