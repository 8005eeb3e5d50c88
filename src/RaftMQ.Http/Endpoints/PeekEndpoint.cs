using System.Text.Unicode;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Shows messages and leaves them where they are.</summary>
/// <param name="service">The node.</param>
internal sealed class PeekEndpoint(HttpService service)
{
    private const int DefaultMessages = 10;
    private const int MaxMessages = 100;
    private const int DefaultBodyBytes = 1024;

    /// <summary>
    /// What the messages of one request may have together, also if only a part of them is shown. A
    /// single one may be larger.
    /// </summary>
    private const int MaxBytes = 1024 * 1024;

    private static readonly string[] _states = ["ready", "held", "delayed", "parked"];

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes) => routes.MapRead("/v1/queues/{queue}/messages", GetAsync);

    private async Task GetAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        var query = QueryFields.Read(context.Request, "state", "limit", "maxBodyBytes");
        MessageState state = Enum.Parse<MessageState>(query.Word("state", _states) ?? _states[0], ignoreCase: true);
        int limit = (int)(query.Number("limit", 1, MaxMessages) ?? DefaultMessages);
        int maxBodyBytes = (int)(query.Number("maxBodyBytes", 0, MaxBytes) ?? DefaultBodyBytes);
        var name = VirtualHost.QueueOf(context, queue);
        StoredMessage[]? found = null;
        ReadResult<IReadOnlyList<TakenMessage>> result = await service.Lists.PeekAsync(
            context,
            queues =>
            {
                QueueInfo? info = queues.FindQueue(name);
                found = info is null ? null : [.. WithinBytes(queues.Messages(name, state).Take(limit))];
                return
                [
                    .. (found ?? []).Select(stored => new Delivery(stored.Holder, info!.Number, stored.Position, stored.Message)
                    {
                        Origin = queues.OriginOf(name, stored),
                    }),
                ];
            });
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (found is null)
        {
            ProblemAnswer.Write(context, Outcomes.NoSuchQueue(queue), result.Index);
            return;
        }

        IEnumerable<MessageJson> messages =
            result.Value!.Zip(found, (message, stored) => Show(message, stored, state, maxBodyBytes));
        await MessageAnswer.SendAsync(context, service.Lists, result.Index, [.. messages]);
    }

    private static IEnumerable<StoredMessage> WithinBytes(IEnumerable<StoredMessage> messages)
    {
        long bytes = 0;
        foreach (StoredMessage stored in messages)
        {
            if (bytes > 0 && bytes + stored.Message.Length > MaxBytes)
            {
                yield break;
            }

            bytes += stored.Message.Length;
            yield return stored;
        }
    }

    private static MessageJson Show(TakenMessage message, StoredMessage stored, MessageState state, int maxBodyBytes)
    {
        ReadOnlyMemory<byte> body = message.Content.Body;
        ReadOnlyMemory<byte> shown = body.Length <= maxBodyBytes ? body : body[..CutAt(body.Span, maxBodyBytes)];
        return new MessageJson(message, shown, writer =>
        {
            writer.WriteString("state", _states[(int)state]);
            if (stored.UntilMs is > 0 and < long.MaxValue)
            {
                writer.WriteNumber("untilMs", stored.UntilMs);
            }

            if (shown.Length < body.Length)
            {
                writer.WriteNumber("bodyBytes", body.Length);
            }
        });
    }

    /// <summary>Where to cut a body without splitting a character.</summary>
    private static int CutAt(ReadOnlySpan<byte> body, int maxBytes)
    {
        int end = maxBytes;
        while (end > 0 && (body[end] & 0xC0) == 0x80)
        {
            end--;
        }

        return Utf8.IsValid(body[..end]) ? end : maxBytes;
    }
}
