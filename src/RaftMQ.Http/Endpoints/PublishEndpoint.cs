using System.Text;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Node;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// Publishes one message, or a list. Each message of a list has its own result.
/// </summary>
/// <param name="service">The node.</param>
internal sealed class PublishEndpoint(HttpService service)
{
    private const int MostMessages = 1_000;

    private static readonly string[] _parameters = ["confirm", "raw"];
    private static readonly string[] _rawParameters = [.. _parameters, .. MessageFields.Parameters];

    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/v1/queues/{queue}/messages", context =>
            PublishAsync(context, new(
                VirtualHost.NumberOf(context), ExactPaths.ExistingNameOf(context, "queue"), isExchange: false)));
        routes.MapPost("/v1/exchanges/{exchange}/messages", context =>
            PublishAsync(context, new(
                VirtualHost.NumberOf(context), ExactPaths.ExistingNameOf(context, "exchange"), isExchange: true)));
    }

    private async Task PublishAsync(HttpContext context, PublishTarget target)
    {
        var query = QueryFields.Read(
            context.Request, IsRaw(context.Request) ? [.. _rawParameters, .. target.Fields] : _parameters);
        query.Flag("raw");
        bool isConfirmed = query.Word("confirm", "committed", "none") != "none";
        QueueRequest[] requests = await ReadAsync(context, target, query);
        foreach (QueueRequest request in requests)
        {
            // All are checked first, so that a refusal publishes none.
            await context.Caller().RequireAsync(request, context.RequestAborted);
        }

        if (!isConfirmed)
        {
            _ = SubmitAsync(requests, CancellationToken.None);
            JsonAnswer.Write(context.Response, StatusCodes.Status202Accepted, "{}"u8);
            return;
        }

        OperationResult[] results = await SubmitAsync(requests, context.RequestAborted);
        Problem?[] problems = [.. results.Select(result => target.IsExchange
            ? _results.ProblemOfExchange(result, target.Name)
            : _results.ProblemOf(result, target.Name))];
        if (results.Length == 1 && !_results.TryAccept(context, results[0], problems[0]))
        {
            return;
        }

        ProblemAnswer.WriteParts(context, SummaryOf(problems), results.Max(result => result.Index), writer =>
        {
            writer.WriteStartArray("messages");
            for (int i = 0; i < results.Length; i++)
            {
                writer.WriteStartObject();
                if (problems[i] is { } problem)
                {
                    writer.WriteStartObject("error");
                    ProblemAnswer.WriteFields(writer, ProblemAnswer.InHostOf(context, problem));
                    writer.WriteEndObject();
                }
                else
                {
                    RequestResult reply = results[i].Reply;
                    writer.WriteString("id", $"{reply.Message.Entry}-{reply.Message.Offset}");
                    writer.WriteBoolean("duplicate", reply.IsDuplicate);
                    if (target.IsExchange)
                    {
                        writer.WriteNumber("queues", reply.Count);
                    }
                }

                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });
    }

    /// <summary>
    /// Submits messages in order. While the node reads its disk, requests that wait together may
    /// change their order, so the others follow after the first.
    /// </summary>
    private async Task<OperationResult[]> SubmitAsync(QueueRequest[] requests, CancellationToken clientGone)
    {
        var results = new Task<OperationResult>[requests.Length];
        for (int i = 0; i < requests.Length; i++)
        {
            results[i] = service.Queues.SubmitAsync(requests[i], clientGone).AsTask();
            if (service.Queues.Status.Phase == NodePhase.Recovering)
            {
                await results[i];
            }
        }

        return await Task.WhenAll(results);
    }

    private async ValueTask<QueueRequest[]> ReadAsync(HttpContext context, PublishTarget target, QueryFields query)
    {
        HttpRequest request = context.Request;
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
        if (fields.Objects("messages", MostMessages, names) is not { } list)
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

    /// <summary>
    /// What a list of results means as a whole: null if all messages were published. "Not done" is
    /// only said if that is certain for all of them.
    /// </summary>
    private static Problem? SummaryOf(Problem?[] problems)
    {
        Problem[] refused = [.. problems.OfType<Problem>()];
        return refused.Length == 0 ? null
            : refused.FirstOrDefault(problem => problem.Reason == Reason.OutcomeUnknown)
                ?? (refused.Length == problems.Length ? refused[0]
                : new Problem(Reason.PartlyDone, $"{refused.Length} of {problems.Length} messages were refused"));
    }

    private static byte[] KeyOf(byte[] key, int place)
    {
        byte[] own = key.Length == 0 || place == 0 ? key : [.. key, .. Encoding.ASCII.GetBytes($" {place}")];
        return own.Length <= Request.MaxKeyBytes ? own : throw RequestKey.Refused("it is too long for a list of messages");
    }
}
