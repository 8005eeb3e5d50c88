using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Fields;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Requests;

/// <summary>Reads a request to publish: a raw body, one message in JSON, or a list.</summary>
/// <param name="service">The node.</param>
internal sealed class PublishReader(HttpService service)
{
    private const int MaxMessages = 1_000;

    private static readonly string[] _parameters = ["confirm", "raw"];
    private static readonly string[] _rawParameters = [.. _parameters, .. MessageFields.Parameters];

    /// <summary>Reads the parameters of the query.</summary>
    /// <exception cref="ProblemException">A parameter is wrong.</exception>
    public static QueryFields ReadQuery(HttpRequest request, PublishTarget target, out bool isConfirmed)
    {
        var query = QueryFields.Read(request, IsRaw(request) ? [.. _rawParameters, .. target.Fields] : _parameters);
        query.Flag("raw");
        isConfirmed = query.Word("confirm", "committed", "none") != "none";
        return query;
    }

    /// <summary>Reads the body, and returns one request for each message.</summary>
    /// <exception cref="ProblemException">A field is wrong, or a message is too large.</exception>
    public async ValueTask<QueueRequest[]> ReadMessagesAsync(HttpRequest request, PublishTarget target, QueryFields query)
    {
        byte[] key = RequestKey.Read(request);
        int maxBytes = service.Limits.MaxMessageBytes;
        if (IsRaw(request))
        {
            MediaType.RequireNotEncoded(request);
            using RequestBody body = await service.Bodies.ReadAsync(request, maxBytes);
            return [RequestOf(target.Read(query, request, body.Bytes.ToArray(), maxBytes), key)];
        }

        string[] names = [.. MessageFields.Names, .. target.Fields];
        JsonFields fields = await service.ReadJsonAsync(request, MessageFields.Example, [.. names, "messages"]);
        if (fields.Objects("messages", MaxMessages, names) is not { } list)
        {
            return [RequestOf(target.Read(fields, maxBytes), key)];
        }

        if (names.FirstOrDefault(fields.Has) is { } other)
        {
            throw new ProblemException(Problem.Of(
                Reason.UnknownField, $"\"{other}\" conflicts with \"messages\"", "give it to each message of the list"));
        }

        // Each message has a key of its own, so a repeated list never publishes one twice.
        return
        [
            .. list.Select((message, place) => RequestOf(target.Read(message, maxBytes), KeyOf(key, place))),
        ];

        QueueRequest RequestOf(Publish publish, byte[] ownKey) => QueueRequest.Of(RequestTrace.AddTo(publish, request), ownKey);
    }

    /// <summary>Whether the body is the message itself.</summary>
    private static bool IsRaw(HttpRequest request) => request.Query["raw"] == "true" || !MediaType.MayBeJson(request);

    private static byte[] KeyOf(byte[] key, int place)
    {
        byte[] own = key.Length == 0 || place == 0 ? key : [.. key, .. Encoding.ASCII.GetBytes($" {place}")];
        return own.Length <= Request.MaxKeyBytes ? own : throw RequestKey.Refused("it is too long for a list of messages");
    }
}
