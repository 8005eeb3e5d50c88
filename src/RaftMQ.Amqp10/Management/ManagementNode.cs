using RaftMQ.Broker.Exchanges;
using RaftMQ.Broker.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Settings;
using static System.Net.HttpStatusCode;
using Status = System.Net.HttpStatusCode;

namespace RaftMQ.Amqp10.Management;

/// <summary>
/// Executes the requests that a client sends to <c>/management</c>: RabbitMQ's form of "HTTP over AMQP". A request has the method
/// in <c>subject</c> and the path in <c>to</c>. Its response has the status in <c>subject</c>. Execute one request at a time.
/// </summary>
/// <param name="nodeName">Reported as the leader and only replica of every queue, so that no client reconnects to look for the
/// leader.</param>
internal sealed class ManagementNode(ConnectedSession session, ConnectionErrors errors, string nodeName)
{
    private static readonly Response Done = new(NoContent, writer => writer.Null());

    /// <summary>What the current request is about, for the text of a refusal; for example "queue 'a'".</summary>
    private string _subject = "";

    /// <summary>Whether a request has replaced the token, which may have changed the permissions.</summary>
    public bool HasRenewedLogin { get; private set; }

    private uint Host => session.VirtualHost.Id;

    private string Subject => $"{_subject} in vhost '{session.VirtualHost.Name}'";

    /// <summary>Takes a whole encoded message, and returns a whole encoded message. A refusal is a response, too.</summary>
    /// <exception cref="Amqp10Exception">The request is no message, a permission is missing, or a token is refused.</exception>
    /// <exception cref="ProblemException">The node cannot execute requests now.</exception>
    public async Task<byte[]> ExecuteAsync(byte[] request)
    {
        var message = RequestMessage.Read(request);
        _subject = "the request";
        Response response;
        try
        {
            response = await RouteAsync(message);
        }
        catch (Amqp10Exception invalid) when (invalid.Scope == ErrorScope.Link)
        {
            response = Refuse(BadRequest, invalid.Message);
        }
        catch (ProblemException refused) when (IsOfRequest(refused.Problem))
        {
            response = Refuse(refused.Problem.Cause ?? refused.Problem);
        }

        return response.Encode(correlationId: message.MessageId);
    }

    private static bool IsOfRequest(Problem problem) => problem.Cause is { } cause ? IsOfRequest(cause)
        : CloseReasons.OfNode(problem) is null && problem.Reason != Reason.Internal && !problem.IsOfAccessCheck;

    private static Response Count(long messages) => new(OK, writer =>
    {
        writer.BeginMap();
        writer.Key("message_count").ULong((ulong)messages);
        writer.End();
    });

    private Task<Response> RouteAsync(RequestMessage message)
    {
        if (!message.ReplyTo.IsNull && !message.ReplyTo.Is("$me"u8))
        {
            throw RequestFields.Invalid("a response goes only to the paired link; set reply-to to $me");
        }

        (string method, string target, Value body) =
            (message.Subject.ToText() ?? "", message.To.ToText() ?? "", message.Body);
        string[] parts = target.Split('?', 2);
        return (method, parts[0].Split('/', 5), parts is [_, var given] ? given : "") switch
        {
            ("GET", ["", "queues", var queue], "") => GetQueueAsync(Queue(queue)),
            ("PUT", ["", "queues", var queue], "") => DeclareQueueAsync(Queue(queue), body),
            ("DELETE", ["", "queues", var queue], "") => DeleteQueueAsync(Queue(queue)),
            ("DELETE", ["", "queues", var queue, "messages"], "") => PurgeAsync(Queue(queue)),
            ("PUT", ["", "exchanges", var exchange], "") => DeclareExchangeAsync(Exchange(exchange), body),
            ("DELETE", ["", "exchanges", var exchange], "") => DeleteExchangeAsync(Exchange(exchange)),
            ("POST", ["", "bindings"], "") => BindAsync(Named(Bindings.Read(body, Host))),
            ("GET", ["", "bindings"], var query) => ListBindingsAsync(Named(Bindings.ParseQuery(query, Host))),
            ("DELETE", ["", "bindings", var location], "") =>
                UnbindAsync(Named(Bindings.ParseLocation(location, Host, out uint? id)), id),
            ("PUT", ["", "auth", "tokens"], "") => RenewLoginAsync(body),
            _ => throw RequestFields.Invalid(
                $"'{Amqp10Exception.Quote(method)} {Amqp10Exception.Quote(target)}' is not supported; "
                + "there are /queues/NAME, /queues/NAME/messages, /exchanges/NAME, /bindings and /auth/tokens"),
        };
    }

    private QueueName Queue(string segment)
    {
        var queue = new QueueName(RequestFields.Decode(segment).Bytes, Host);
        _subject = $"queue '{queue}'";
        return queue;
    }

    private Utf8Text Exchange(string segment)
    {
        Utf8Text exchange = RequestFields.Decode(segment);
        _subject = $"exchange '{exchange}'";
        return exchange;
    }

    private Binding Named(Binding binding)
    {
        _subject = $"{(binding.ToExchange ? "exchange" : "queue")} '{binding.Target}'";
        return binding;
    }

    /// <summary>As in RabbitMQ, a client may look at the exclusive queue of another connection, and at a reply address.</summary>
    private async Task<Response> GetQueueAsync(QueueName name)
    {
        if (DirectReply.HasPrefix(name.Utf8.Span) && await session.Consumers.IsReplyAwaitedAsync($"{name}"))
        {
            var volatileQueue = new QueueDeclaration(QueueType.Classic, default, durable: false, autoDelete: true);
            return Describe(OK, name, volatileQueue, queue: null, type: "rabbit_volatile_queue", consumers: 1);
        }

        QueueInfo? queue;
        try
        {
            queue = await session.RequireQueueAsync(name);
        }
        catch (ProblemException refused) when (
            refused.Problem.Reason == Reason.QueueLocked || refused.Problem.Reason == Reason.NoSuchQueue)
        {
            queue = refused.Problem.Reason == Reason.QueueLocked ? await session.Queues.FindAsync(name) : null;
        }

        return queue is null ? Refuse(NotFound, $"{Subject} not found", isRoutine: true)
            : Describe(OK, name, queue.Declaration, queue);
    }

    private async Task<Response> DeclareQueueAsync(QueueName name, Value body)
    {
        var fields = new RequestFields(body, "queue property", "durable", "exclusive", "auto_delete", "arguments");
        (bool durable, bool exclusive, bool autoDelete) =
            (fields.Flag("durable") ?? true, fields.Flag("exclusive") ?? false, fields.Flag("auto_delete") ?? false);
        FieldTable arguments = fields.Table("arguments");
        if (name.Utf8.IsEmpty)
        {
            return Refuse(BadRequest, "declare queue with empty name not allowed; choose a name, or attach to a dynamic source");
        }

        try
        {
            bool isNew =
                await session.DeclareQueueAsync(new(name.Utf8), arguments, durable, autoDelete, exclusive, isServerNamed: false);

            // The declaration has succeeded, even if the queue has expired or was deleted after the declaration.
            QueueInfo? queue = await session.Queues.FindDeclaredAsync(name);
            QueueDeclaration declaration = queue?.Declaration ?? QueueArguments.Read(
                Subject, arguments, (durable, autoDelete, exclusive ? session.Id : 0),
                session.VirtualHosts.DefaultQueueTypeOf(session.VirtualHost), out _);

            // An exclusive queue is never durable, but RabbitMQ's clients expect the flag that they have sent.
            var shown = new QueueDeclaration(declaration.Type, declaration.Arguments, durable, declaration.AutoDelete);
            return Describe(isNew ? Created : OK, name, shown, queue);
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.BadValue
            && refused.Problem.Field is not QueueDeclaration.TypeArgument)
        {
            // RabbitMQ also gives 409 for an invalid argument, but not for a dead-letter exchange that is no string.
            bool hasWrongType = ((List<Field>)[.. arguments]).Exists(
                argument => argument.Type != 'S' && Ascii.Equals(argument.Name.Span, QueueArguments.DeadLetterExchange));
            return Refuse(hasWrongType ? BadRequest : Conflict, RabbitMqWording.Of(refused.Problem, Subject), refused.Problem);
        }
    }

    private async Task<Response> DeleteQueueAsync(QueueName name) => Count(await session.Topology.DeleteQueueAsync(name));

    private async Task<Response> PurgeAsync(QueueName name)
    {
        if (await session.Queues.FindAsync(name) is { Settings.IsStream: true })
        {
            return Refuse(BadRequest, $"purge not supported by {Subject}; use POST /v1/queues/NAME/purge");
        }

        try
        {
            return Count(await session.Topology.PurgeQueueAsync(name));
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.NoSuchQueue)
        {
            return Refuse(NotFound, RabbitMqWording.Of(refused.Problem, Subject), refused.Problem);
        }
    }

    private async Task<Response> DeclareExchangeAsync(Utf8Text name, Value body)
    {
        var fields = new RequestFields(body, "exchange property", "type", "durable", "auto_delete", "internal", "arguments");
        string type = fields.Name("type")?.ToString() ?? "direct";
        (bool, bool, bool) flags =
            (fields.Flag("durable") ?? true, fields.Flag("auto_delete") ?? false, fields.Flag("internal") ?? false);
        try
        {
            await session.Exchanges.DeclareAsync(session.VirtualHost, name, type, fields.Table("arguments"), flags);
            return Done;
        }
        catch (ProblemException refused) when (
            refused.Problem.Reason == Reason.BadValue && ExchangeArguments.Types.Contains(type))
        {
            return Refuse(Conflict, RabbitMqWording.Of(refused.Problem, Subject), refused.Problem);
        }
    }

    private async Task<Response> DeleteExchangeAsync(Utf8Text name)
    {
        await session.Topology.DeleteExchangeAsync(name);
        return Done;
    }

    private async Task<Response> BindAsync(Binding binding)
    {
        await session.Topology.BindAsync(binding);
        return Done;
    }

    private async Task<Response> ListBindingsAsync(Binding like)
    {
        BindingInfo[] found = await session.Topology.ListBindingsAsync(like);
        return new(OK, writer => Bindings.Write(writer, found));
    }

    /// <param name="id">Null for the binding without arguments.</param>
    private async Task<Response> UnbindAsync(Binding like, uint? id)
    {
        await (id is null ? session.Topology.UnbindAsync(like) : session.Topology.UnbindAsync(like, id.Value));
        return Done;
    }

    /// <summary>A refused token closes the connection, as in RabbitMQ and in AMQP 0-9-1.</summary>
    private async Task<Response> RenewLoginAsync(Value body)
    {
        string token = body.Type != AmqpType.Null ? body.ToText()!
            : throw RequestFields.Invalid("the token is missing; send it as a binary in an amqp-value section");
        string reason = "it belongs to another user, or to another person who logs in as the same user";
        try
        {
            if (await session.RenewLoginAsync(token))
            {
                HasRenewedLogin = true;
                return Done;
            }
        }
        catch (ProblemException refused) when (IsOfRequest(refused.Problem))
        {
            reason = refused.Message;
        }

        throw new Amqp10Exception(Conditions.UnauthorizedAccess, $"the new token was refused: {reason}")
        {
            Scope = ErrorScope.Connection,
        };
    }

    /// <param name="queue">Null if the engine has no such queue.</param>
    private Response Describe(
        Status status, QueueName name, QueueDeclaration declaration, QueueInfo? queue, string? type = null, int consumers = 0) =>
        new(status, writer =>
        {
            writer.BeginMap();
            writer.Key("name").String(name.Utf8.Span);
            writer.Key("vhost").String(session.VirtualHost.Name.Bytes.Span);

            // RabbitMQ's client for JavaScript understands only the encoding that RabbitMQ uses.
            writer.Key("durable").WideBoolean(declaration.Durable);
            writer.Key("auto_delete").WideBoolean(declaration.AutoDelete);
            writer.Key("exclusive").WideBoolean(queue is { Owner: not 0 });
            writer.Key("type").String(type ?? QueueDeclaration.NameOf(declaration.Type));
            FieldTables.WriteMap(writer.Key("arguments"), declaration.Arguments, symbolKeys: false);
            writer.Key("message_count").ULong(queue is null ? 0 : (ulong)TopologySession.MessageCountOf(queue));
            writer.Key("consumer_count").UInt((uint)(queue is null ? consumers : TopologySession.ConsumerCountOf(queue)));
            writer.Key("leader").String(nodeName);
            writer.Key("replicas").BeginList();
            writer.String(nodeName);
            writer.EndAsArray(FormatCode.String32);
            writer.End();
        });

    private Response Refuse(Problem problem)
    {
        string text = RabbitMqWording.Of(problem, Subject);
        if (problem.IsAccessDenied)
        {
            throw new Amqp10Exception(Conditions.UnauthorizedAccess, text) { Scope = ErrorScope.Session, Problem = problem };
        }

        // RabbitMQ has other words for a reserved name here than in AMQP 0-9-1.
        return problem.Reason == Reason.ReservedExchange
            ? Refuse(Forbidden, problem.RabbitMqWords is null ? text : $"{Subject} starts with reserved prefix 'amq.'", problem)
            : Refuse(problem.Reason == Reason.LimitReached ? Forbidden : BadRequest, text, problem);
    }

    private Response Refuse(Status status, string text, Problem? cause = null, bool isRoutine = false)
    {
        errors.Record(errors.Describe(ClientErrorReport.RequestRefused, text, cause) with
        {
            Code = (int)status,
            Routine = isRoutine,
        });
        return new(status, writer => writer.String(text));
    }

    private sealed record Response(Status Status, Action<ValueWriter> WriteBody)
    {
        public byte[] Encode(in Value correlationId)
        {
            var writer = new ValueWriter();
            writer.BeginFields(Descriptor.Properties);
            writer.Null(times: 3);
            writer.String($"{(int)Status}");
            writer.Null();
            writer.Copy(correlationId);
            writer.End();
            writer.Describe(Descriptor.ApplicationProperties);
            writer.BeginMap();
            writer.Key("http:response").String("1.1"u8);
            writer.End();
            writer.Describe(Descriptor.AmqpValue);
            WriteBody(writer);
            return writer.Written.ToArray();
        }
    }
}
