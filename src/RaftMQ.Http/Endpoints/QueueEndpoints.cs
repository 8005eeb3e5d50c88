using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Endpoints;

/// <summary>Queues and their settings (<c>docs/reference/queues.md</c>).</summary>
/// <param name="service">The node.</param>
internal sealed class QueueEndpoints(HttpService service)
{
    private readonly ResultWriter _results = new(service.Queues);

    public void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder queue = routes.MapGroup("/v1/queues/{queue}");
        queue.MapPut("", PutAsync);
        queue.MapPatch("", PatchAsync);
        queue.MapRead("", GetAsync);
        queue.MapDelete("", DeleteAsync);
        queue.MapPost("/purge", PurgeAsync);
        queue.MapPost("/redrive", RedriveAsync);
    }

    /// <summary>Creates the queue, or confirms its settings.</summary>
    private async Task PutAsync(HttpContext context)
    {
        string queue = ExactPaths.NameOf(context, "queue");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, QueueFields.Example, QueueFields.Names);
        var declare = new DeclareQueue(
            VirtualHost.QueueOf(context, queue), QueueFields.Read(fields).ApplyTo(QueueSettings.Default));
        QueueRequest request = QueueRequest.Of(declare, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, queue))
        {
            JsonAnswer.WriteDeclared(context.Response, result, writer => writer.WriteString("queue", queue));
        }
    }

    /// <summary>Changes the settings that the body has.</summary>
    private async Task PatchAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, QueueFields.Example, QueueFields.Names);
        if (!QueueFields.Names.Any(fields.Has))
        {
            throw new ProblemException(Problem.Of(
                Reason.MissingField, "the body changes nothing", $"send at least one of {string.Join(", ", QueueFields.Names)}"));
        }

        var change = new ChangeQueue(VirtualHost.QueueOf(context, queue), QueueFields.Read(fields));
        QueueRequest request = QueueRequest.Of(change, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, queue))
        {
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index, writer => writer.WriteString("queue", queue));
        }
    }

    /// <summary>Shows settings and counts.</summary>
    private async Task GetAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        QueryFields.Read(context.Request);
        var name = VirtualHost.QueueOf(context, queue);
        ReadResult<QueueInfo?> result = await service.Queues.ReadAsync(queues => queues.FindQueue(name), context.RequestAborted);
        if (!_results.TryAccept(context, result))
        {
            return;
        }

        if (result.Value is { } info)
        {
            JsonAnswer.Write(
                context.Response, StatusCodes.Status200OK, result.Index, writer => QueueFields.Write(writer, info));
        }
        else
        {
            ProblemAnswer.Write(context, Outcomes.NoSuchQueue(queue), result.Index);
        }
    }

    /// <summary>Deletes the queue with its messages.</summary>
    private async Task DeleteAsync(HttpContext context)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        var query = QueryFields.Read(context.Request, "ifEmpty", "ifUnused");
        var delete = new DeleteQueue(VirtualHost.QueueOf(context, queue))
        {
            IfEmpty = query.Flag("ifEmpty"),
            IfUnused = query.Flag("ifUnused"),
        };
        QueueRequest request = QueueRequest.Of(delete, RequestKey.Read(context.Request));
        OperationResult result = await context.SubmitAsync(request);
        if (_results.TryAccept(context, result, queue))
        {
            AnswerCount(context, result.Reply.Count, result.Index);
        }
    }

    private Task PurgeAsync(HttpContext context)
    {
        bool parked = QueryFields.Read(context.Request, "parked").Flag("parked");
        return TreatAllAsync(
            context,
            (name, last) => new PurgeQueue(name) { Number = last.Number, Below = last.ContinueBelow, IncludesParked = parked });
    }

    private Task RedriveAsync(HttpContext context)
    {
        bool toSource = QueryFields.Read(context.Request, "toSource").Flag("toSource");
        return TreatAllAsync(context, (name, last) => new RedriveQueue(name)
        {
            ToSource = toSource,
            Number = last.Number,
            Below = last.ContinueBelow,
            From = last.ContinueFrom,
        });
    }

    /// <summary>
    /// Carries out an operation on all messages that it concerns. One request treats a limited
    /// number, so that others need not wait for long.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="next">Makes the next request from the last result.</param>
    private async Task TreatAllAsync(HttpContext context, Func<QueueName, RequestResult, IOperation> next)
    {
        string queue = ExactPaths.ExistingNameOf(context, "queue");
        byte[] key = RequestKey.Read(context.Request);
        var name = VirtualHost.QueueOf(context, queue);
        OperationResult result = default;
        long messages = 0;
        do
        {
            bool hasBegun = result.Reply.ContinueBelow != 0;
            result = await context.SubmitAsync(QueueRequest.Of(next(name, result.Reply), key));
            if (hasBegun && _results.ProblemOf(result, queue) is { } problem)
            {
                string done = Plural.Of(messages, "message is", "messages are");
                ProblemAnswer.Write(context, new Problem(Reason.PartlyDone, $"{done} done; {problem.Text}"));
                return;
            }

            if (!_results.TryAccept(context, result, queue))
            {
                return;
            }

            messages += result.Reply.Count;

            // The first step decides which messages are treated, so only it needs the key.
            key = [];
        }
        while (result.Reply.ContinueBelow != 0);

        AnswerCount(context, messages, result.Index);
    }

    private static void AnswerCount(HttpContext context, long messages, ulong index) =>
        JsonAnswer.Write(context.Response, StatusCodes.Status200OK, index, writer => writer.WriteNumber("messages", messages));
}
