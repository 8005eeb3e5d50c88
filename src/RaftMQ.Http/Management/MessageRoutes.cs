using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Management;

/// <summary>Publishes a message, and gets some to look at them.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class MessageRoutes(ClusterState cluster)
{
    private const int MaxMessages = 100;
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
        if (properties.UserId is { } named && context.Caller().Login.User is var user && named != user)
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, $"user_id is '{named}', but the user is '{user}'"));
        }

        string payload = fields.Required("payload");
        byte[] body = fields.Text("payload_encoding") == "base64" ? Decode(payload) : Encoding.UTF8.GetBytes(payload);
        var content = new MessageContent(exchange.Bytes, Utf8Text.Of(fields.Text("routing_key") ?? "").Bytes, body)
        {
            Properties = properties.Encode(),
        };
        Publish publish = PropertyRules.Apply(new Publish(content) { VirtualHost = host.Number }, properties);
        OperationResult result = await cluster.DoWithExchangeAsync(context, publish, exchange.ToString());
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
            "reject_requeue_true" => SettleOutcome.Fail,
            "reject_requeue_false" => SettleOutcome.Discard,
            _ => throw new ProblemException(Problem.Of(
                Reason.BadValue, "the ackmode is wrong",
                "use ack_requeue_true, ack_requeue_false, reject_requeue_true or reject_requeue_false")),
        };
        int count = (int)Math.Clamp(fields.Number("count") ?? 1, 1, MaxMessages);
        int truncate = (int)Math.Clamp(fields.Number("truncate") ?? int.MaxValue, 0, int.MaxValue);
        bool isBase64 = fields.Text("encoding") == "base64";
        var take = new Take(name, count, LeaseMs) { MaxBytes = MaxAnswerBytes };
        OperationResult taken = await cluster.DoAsync(context, take, name.ToString());
        JsonArray answer;
        try
        {
            long left = await cluster.ReadAsync(context, state => state.FindQueue(name)?.Ready ?? 0);
            left += taken.Messages.Count;
            answer = [.. taken.Messages.Select(message => Describe(message, --left, isBase64, truncate))];
        }
        finally
        {
            cluster.Service.Queues.Release(taken);
        }

        if (taken.Messages.Count > 0)
        {
            Settle settle = taken.ToSettle(outcome) with { DelayMs = outcome == SettleOutcome.Fail ? 0 : null };
            await cluster.DoAsync(context, settle, name.ToString());
        }

        ManagementAnswer.Write(context, answer);
    }

    private static JsonObject Describe(TakenMessage message, long left, bool isBase64, int truncate)
    {
        ReadOnlySpan<byte> body = message.Content.Body.Span;
        ReadOnlySpan<byte> shown = body[..Math.Min(body.Length, truncate)];
        bool isText = !isBase64 && Utf8.IsValid(shown);
        Origin? origin = message.Delivery.Origin;
        MessageProperties.TryRead(message.Content.Properties, out MessageProperties properties);
        return new JsonObject
        {
            ["payload_bytes"] = body.Length,
            ["redelivered"] = message.Delivery.Message.IsRedelivered,
            ["exchange"] = (origin is null ? new Utf8Text(message.Content.Exchange) : origin.Exchange).ToString(),
            ["routing_key"] = (origin is null ? new Utf8Text(message.Content.RoutingKey) : origin.RoutingKey).ToString(),
            ["message_count"] = left,
            ["properties"] = MessagePropertiesJson.Write(properties),
            ["payload"] = isText ? Encoding.UTF8.GetString(shown) : Convert.ToBase64String(shown),
            ["payload_encoding"] = isText ? "string" : "base64",
        };
    }

    private static byte[] Decode(string base64)
    {
        try
        {
            return Convert.FromBase64String(base64);
        }
        catch (FormatException)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the payload is not Base64", "send it so, or with the payload_encoding string"));
        }
    }
}
