using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Management;

/// <summary>Publishes a message, and gets some to look at them.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class MessageRoutes(ClusterState cluster)
{
    private const int MaxAnswerBytes = 4 * 1024 * 1024;

    /// <summary>How long the messages are held until they are settled, in milliseconds.</summary>
    private const int LeaseMs = 30_000;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/exchanges/{vhost}/{exchange}/publish", PublishAsync);
        routes.MapPost("/queues/{vhost}/{queue}/get", GetAsync);
    }

    private async Task PublishAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        Utf8Text exchange = ExchangeRoutes.NameOf(context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        MessageProperties properties = MessagePropertiesJson.Read(fields.Object("properties"));
        if (properties.UserId is { } named && context.Caller().Login.User is var user && !context.Caller().MayPublishAs(named))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, $"user_id is '{named}', but the user is '{user}'"));
        }

        byte[] payload = fields.Utf8("payload") ?? throw ManagementFields.Missing("payload");
        byte[] body = fields.Text("payload_encoding") == "base64" ? Decode(payload) : payload;
        if (cluster.Service.Limits.MaxMessageBytes is var maxBytes && body.Length > maxBytes)
        {
            // The engine would refuse it, too, but only after every node has stored it.
            throw new ProblemException(Outcomes.MessageTooLarge(maxBytes, default));
        }

        var content = new MessageContent(exchange.Bytes, Utf8Text.Of(fields.Text("routing_key") ?? "").Bytes, body)
        {
            Properties = properties.Encode(),
        };
        Publish publish =
            PropertyRules.Apply(new Publish(content) { VirtualHost = host.Number, MayBePartial = true }, properties);
        OperationResult result = await cluster.DoWithExchangeAsync(context, publish, exchange.ToString());
        if (result.Reply.FullQueue is { } full)
        {
            Problem refusal = Outcomes.ProblemOf(result.Reply with { Refusal = Refusal.QueueFull }, full)!;
            throw new ProblemException(Problem.Of(Reason.QueueFull, $"other queues may have the message, but {refusal.Text}"));
        }

        ManagementAnswer.Write(context, new JsonObject { ["routed"] = result.Reply.Count > 0 });
    }

    private async Task GetAsync(HttpContext context)
    {
        QueueName name = await QueueRoutes.NameAsync(cluster, context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        SettleOutcome outcome = (fields.Text("ackmode") ?? "ack_requeue_true") switch
        {
            "ack_requeue_true" => SettleOutcome.Release,
            "ack_requeue_false" => SettleOutcome.Accept,
            "reject_requeue_true" => SettleOutcome.Requeue,
            "reject_requeue_false" => SettleOutcome.Discard,
            _ => throw new ProblemException(Problem.Of(
                Reason.BadValue, "the ackmode is wrong",
                "use ack_requeue_true, ack_requeue_false, reject_requeue_true or reject_requeue_false")),
        };
        int count = await CountAsync(context, name, fields.Number("count") ?? 1);
        int truncate = (int)Math.Clamp(fields.Number("truncate") ?? int.MaxValue, 0, int.MaxValue);
        bool isBase64 = fields.Text("encoding") == "base64";
        var take = new Take(name, count, LeaseMs) { MaxBytes = MaxAnswerBytes };
        await cluster.Service.Lists.EnterAsync(context);
        OperationResult taken = await cluster.DoAsync(context, take, name.ToString());
        long left;
        try
        {
            left = await cluster.ReadAsync(context, state => state.FindQueue(name)?.Ready ?? 0);
        }
        finally
        {
            cluster.Service.Queues.Release(taken);
        }

        if (taken.Messages.Count > 0)
        {
            await cluster.DoAsync(context, taken.ToSettle(outcome), name.ToString());
        }

        context.Response.ContentType = MediaType.Json;
        context.Response.Headers.CacheControl = "no-store";
        PipeWriter output = context.Response.BodyWriter;
        output.Write("["u8);
        for (int i = 0; i < taken.Messages.Count; i++)
        {
            output.Write(i == 0 ? ""u8 : ","u8);
            await SendAsync(context, taken.Messages[i], left + taken.Messages.Count - 1 - i, isBase64, truncate);
        }

        output.Write("]"u8);
        await output.FlushAsync(context.RequestAborted);
    }

    /// <summary>People ask for a huge count to see all messages. That works while the queue has few enough.</summary>
    private async Task<int> CountAsync(HttpContext context, QueueName name, long wanted)
    {
        const int Most = Take.HighestMaxMessages;
        bool isTooMany = wanted > Most && await cluster.ReadAsync(context, state => state.FindQueue(name)?.Ready) > Most;
        return wanted < 1 || isTooMany
            ? throw new ProblemException(Problem.Of(Reason.BadValue, $"count is {wanted}", $"get 1 to {Most} messages at a time"))
            : (int)Math.Min(wanted, Most);
    }

    /// <summary>Sends a message as fast as the client reads it. Its payload may need six times its size in JSON.</summary>
    private static async Task SendAsync(HttpContext context, TakenMessage message, long left, bool isBase64, int truncate)
    {
        ReadOnlyMemory<byte> shown = message.Content.Body[..Math.Min(message.Content.Body.Length, truncate)];
        bool isText = !isBase64 && Utf8.IsValid(shown.Span);
        PipeWriter output = context.Response.BodyWriter;
        output.Write(ManagementAnswer.Encode(Describe(message, left))[..^"}".Length]);
        output.Write(",\"payload\":\""u8);
        await (isText ? JsonAnswer.WriteTextAsync(context, shown) : JsonAnswer.WriteBase64Async(context, shown));
        output.Write(isText ? "\",\"payload_encoding\":\"string\"}"u8 : "\",\"payload_encoding\":\"base64\"}"u8);
        await output.FlushAsync(context.RequestAborted);
    }

    private static JsonObject Describe(TakenMessage message, long left)
    {
        Origin? origin = message.Delivery.Origin;
        MessageProperties.TryRead(message.Content.Properties, out MessageProperties properties);
        int failures = message.Delivery.Message.Failures;
        properties = !DeliveryHeaders.MayChange(origin, failures) ? properties : properties with
        {
            Headers = DeliveryHeaders.Of(properties, origin, failures),
            Expiration = origin is { Deaths.Count: > 0 } ? null : properties.Expiration,
        };
        return new JsonObject
        {
            ["payload_bytes"] = message.Content.Body.Length,
            ["redelivered"] = message.Delivery.Message.IsRedelivered,
            ["exchange"] = (origin is null ? new Utf8Text(message.Content.Exchange) : origin.Exchange).ToString(),
            ["routing_key"] = (origin is null ? new Utf8Text(message.Content.RoutingKey) : origin.RoutingKey).ToString(),
            ["message_count"] = left,
            ["properties"] = MessagePropertiesJson.Write(properties),
        };
    }

    private static byte[] Decode(byte[] base64)
    {
        try
        {
            return Convert.FromBase64String(Encoding.UTF8.GetString(base64));
        }
        catch (FormatException)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the payload is not Base64", "send it so, or with the payload_encoding string"));
        }
    }
}
