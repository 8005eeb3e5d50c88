using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>
/// The API of the course assignment, to the letter (<c>docs/reference/course-api.md</c>).
/// </summary>
/// <param name="service">The node.</param>
internal sealed class CourseEndpoints(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPut("/topic", context => CarryOutAsync(context, BodyKind.Topic, StatusCodes.Status201Created));
        routes.MapRead("/topic", GetTopicsAsync);
        routes.MapPut("/message", context => CarryOutAsync(context, BodyKind.Message, StatusCodes.Status200OK));
        routes.MapGet("/message/{topic}", PopMessageAsync);
        routes.MapRead("/status", GetStatus);
    }

    private async Task GetTopicsAsync(HttpContext context)
    {
        ReadResult<string[]> result = await service.Lists.ListAsync(
            context, queues => queues.QueueNames().Where(name => name.VirtualHost == 0).Select(name => $"{name}").ToArray());
        if (_results.TryAccept(context, result))
        {
            await CourseAnswer.TopicsAsync(context, result.Value!, result.Index);
        }
    }

    /// <summary>
    /// The message is removed as soon as the client has it. With a request key it stays for a
    /// repetition, until the key is forgotten.
    /// </summary>
    private async Task PopMessageAsync(HttpContext context)
    {
        OtherSites.RequireKnownSender(context.Request.Headers);
        string topic = ExactPaths.NameOf(context, "topic");
        byte[] key = RequestKey.Read(context.Request);
        bool hasKey = key.Length > 0;
        var take = new Take(QueueName.Of(topic), 1, Deliveries.LeaseMs(hasKey)) { RemoveAtDeadline = true };
        OperationResult result = await context.SubmitAsync(QueueRequest.Of(take, key));
        if (!_results.TryAccept(context, result, topic))
        {
            return;
        }

        if (result.Messages.Count == 0)
        {
            ProblemAnswer.Write(context, new Problem(Reason.Empty), result.Index);
            return;
        }

        await service.Deliveries.SendAsync(
            result, hasKey, accepts: true,
            () => CourseAnswer.MessageAsync(context, result.Messages[0].Content.Body, result.Index), context.RequestAborted);
    }

    /// <summary>What the node knows at this moment. Waits for nothing.</summary>
    private Task GetStatus(HttpContext context)
    {
        NodeStatus status = service.Queues.Status;
        CourseAnswer.Status(context.Response, status.Role.ToString(), status.Term.Value);
        return Task.CompletedTask;
    }

    /// <summary>
    /// A request that is all in its body, and whose answer says no more than that it is done.
    /// </summary>
    private async Task CarryOutAsync(HttpContext context, BodyKind kind, int status)
    {
        (QueueRequest request, string topic) = await ReadRequestAsync(context, kind);
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, topic))
        {
            CourseAnswer.Done(context.Response, status, result.Index);
        }
    }

    private async ValueTask<(QueueRequest Request, string Topic)> ReadRequestAsync(HttpContext context, BodyKind kind)
    {
        byte[] key = RequestKey.Read(context.Request);
        MediaType.RequireJson(context.Request);
        EngineLimits limits = service.Limits;
        using RequestBody body = await service.Bodies.ReadAsync(context.Request, service.MaxJsonBytes);
        return Parse(body.Bytes, kind, key, limits);
    }

    private static (QueueRequest Request, string Topic) Parse(
        ReadOnlySpan<byte> body, BodyKind kind, byte[] key, EngineLimits limits)
    {
        var fields = default(BodyFields);
        try
        {
            fields.Read(body, kind);
            if (QueueNames.Check(fields.Topic!) is { } problem)
            {
                throw new ProblemException(problem);
            }

            var queue = QueueName.Of(fields.Topic!);
            if (kind == BodyKind.Topic)
            {
                return (QueueRequest.Of(new DeclareQueue(queue, QueueSettings.Default) { MustBeNew = true }, key), fields.Topic!);
            }

            MessageContent content = MessageContent.For(queue, fields.Message.ToArray());
            return content.Body.Length > limits.MaxMessageBytes
                ? throw new ProblemException(Outcomes.MessageTooLarge(limits.MaxMessageBytes, queue))
                : (QueueRequest.Of(new Publish(content) { MustRoute = true }, key), fields.Topic!);
        }
        finally
        {
            fields.Dispose();
        }
    }
}
