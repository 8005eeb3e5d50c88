using System.ComponentModel.DataAnnotations;
using System.Text.Unicode;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;

namespace RaftMQ.Http.Messages;

/// <summary>Receives messages, or peeks at them. <see cref="MessageWriter"/> streams them, so no record is serialized.</summary>
internal static class ReceiveEndpoints
{
    /// <summary>
    /// The maximum number of bytes that one peek request loads, counted before payloads are cut. A single message may be larger.
    /// </summary>
    private const int MaxPeekBytes = 1024 * 1024;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapFeature("Messages").InVirtualHost();
        api.MapPost("/v1/queues/{queue}/receive", ReceiveAsync).Requires(Requirement.UsesVirtualHost)
            .Produces<ReceiveResponse>().Produces(StatusCodes.Status204NoContent);
        api.MapGet("/v1/queues/{queue}/messages", PeekMessagesAsync).AndHead().Requires(Requirement.ReadsQueue)
            .Produces<PeekResponse>();
    }

    /// <summary>Receive messages. Other consumers do not get them until the visibility timeout ends.</summary>
    /// <param name="raw">
    /// Receive one payload as it is, with the headers Content-Type, RaftMQ-Receipt, RaftMQ-Id, RaftMQ-Failures and
    /// RaftMQ-Header-NAME.
    /// </param>
    /// <response code="204">With raw=true: there is no message.</response>
    internal static Task ReceiveAsync(
        HttpContext context, HttpService service, BrokerSession session, string queue, JsonBody<ReceiveMessagesRequest> body,
        IdempotencyKey key, bool raw = false)
    {
        QueueName name = session.QueueNamed(queue);
        ReceiveMessagesRequest request = body.Value;
        if (raw)
        {
            FieldRule.Number("maxMessages", new ValueRange(1, 1)).RequireNumber("field", request.MaxMessages);
        }

        var options = new ReceiveOptions(request.MaxMessages, request.AutoAccept ? null : request.VisibilityTimeoutMs)
        {
            WaitMs = request.WaitMs,
            StopWaiting = service.Connections.Draining,
        };
        return session.ReceiveAsync(
            name, options,
            messages => raw ? MessageWriter.SendRawAsync(context, name, messages)
                : MessageWriter.SendReceivedAsync(context, name, messages),
            key.Text);
    }

    /// <summary>Look at messages and leave them where they are.</summary>
    /// <param name="state">The state of the messages to show. "blocking" shows those that blocked messages wait for.</param>
    /// <param name="limit">The maximum number of messages in the response.</param>
    /// <param name="maxBodyBytes">The maximum number of bytes that are shown of each payload. Longer payloads are cut.</param>
    internal static async Task PeekMessagesAsync(
        HttpContext context, BrokerSession session, string queue,
        [AllowedValues("ready", "held", "delayed", "blocked", "blocking", "parked")] string state = "ready",
        [Range(1, 100)] int limit = 10, [Range(0, MaxPeekBytes)] int maxBodyBytes = 1024)
    {
        PeekedMessage[] found = await session.PeekAsync(
            session.QueueNamed(queue), Enum.Parse<MessageState>(state, ignoreCase: true), limit, MaxPeekBytes);
        await MessageWriter.SendAsync(context, [.. found.Select(each => Show(each, maxBodyBytes))]);
    }

    private static MessageJson Show(PeekedMessage peeked, int maxBodyBytes)
    {
        (ReceivedMessage message, StoredMessage stored, Utf8Text? group, string? why) = peeked;
        ReadOnlyMemory<byte> payload = message.Content.Body;
        ReadOnlyMemory<byte> shown = payload.Length <= maxBodyBytes ? payload : payload[..CutAt(payload.Span, maxBodyBytes)];
        return new MessageJson(message, shown, writer =>
        {
            writer.WriteString("state", stored.State.ToString().ToLowerInvariant());
            if (group is not null)
            {
                writer.WriteString("group", $"{group}");
            }

            if (why is not null)
            {
                writer.WriteString("why", why);
            }

            if (stored.UntilMs is > 0 and < long.MaxValue)
            {
                writer.WriteNumber("untilMs", stored.UntilMs);
            }

            if (shown.Length < payload.Length)
            {
                writer.WriteNumber("bodyBytes", payload.Length);
            }
        });
    }

    /// <summary>Returns the length to which a payload is cut, so that no UTF-8 character is split.</summary>
    private static int CutAt(ReadOnlySpan<byte> payload, int maxBytes)
    {
        int end = maxBytes;
        while (end > 0 && (payload[end] & 0xC0) == 0x80)
        {
            end--;
        }

        return Utf8.IsValid(payload[..end]) ? end : maxBytes;
    }
}
