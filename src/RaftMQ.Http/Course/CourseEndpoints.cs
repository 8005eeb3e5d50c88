namespace RaftMQ.Http.Course;

/// <summary>
/// The API exactly as the course assignment defines it (<c>docs/course.md#the-api</c>). Query strings are ignored.
/// </summary>
internal static class CourseEndpoints
{
    public const string Tag = "Course API";

    private static readonly PathString[] Roots = ["/topic", "/message", "/status"];

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder api = routes.MapGroup("").WithTags(Tag);
        api.MapPut("/topic", CreateTopicAsync).Requires(Requirement.UsesVirtualHost)
            .WithMetadata(JsonBody.MetadataOf<CourseTopicRequest>())
            .Produces<CourseSuccessResponse>(StatusCodes.Status201Created);
        api.MapGet("/topic", ListTopicsAsync).AndHead().Requires(Requirement.SeesVirtualHost).Produces<CourseTopicsResponse>();
        api.MapPut("/message", PutMessageAsync).Requires(Requirement.UsesVirtualHost)
            .WithMetadata(JsonBody.MetadataOf<CourseMessageRequest>()).Produces<CourseSuccessResponse>();
        api.MapGet("/message/{topic}", PopMessageAsync).Requires(Requirement.UsesVirtualHost).Produces<CourseMessageResponse>();
        api.MapGet("/status", GetStatus).AndHead()
            .Requires(Requirement.User with { NeedsNoLeader = true, IsLocalProbe = true })
            .Produces<CourseStatusResponse>();
    }

    /// <summary>
    /// Middleware that refuses inexact paths of this API. The router alone would ignore case and a final slash.
    /// </summary>
    /// <exception cref="ProblemException">
    /// A path of this API has a capital letter in its fixed part, or a final slash.
    /// </exception>
    public static Task RequireExactPathAsync(HttpContext context, RequestDelegate next)
    {
        PathString path = context.Request.Path;
        foreach (PathString root in Roots)
        {
            if (path.StartsWithSegments(root)
                && (path.Value!.EndsWith('/') || !path.StartsWithSegments(root, StringComparison.Ordinal)))
            {
                throw new ProblemException(path.Value == "/message/" ? QueueNames.Check("")! : ErrorMiddleware.NotFound(context));
            }
        }

        return next(context);
    }

    /// <summary>Create a topic.</summary>
    internal static async Task CreateTopicAsync(
        HttpContext context, HttpService service, BrokerSession session, IdempotencyKey key)
    {
        (QueueName topic, _) = await ReadAsync(context.Request, service, hasMessage: false);
        await session.Queues.CreateTopicAsync(topic, key.Text);
        CourseResponse.Done(context.Response, StatusCodes.Status201Created);
    }

    /// <summary>List the topics in order of creation.</summary>
    internal static async Task ListTopicsAsync(HttpContext context, BrokerSession session) =>
        await CourseResponse.TopicsAsync(context, await session.Queues.ListNamesAsync(0));

    /// <summary>Publish a message.</summary>
    internal static async Task PutMessageAsync(
        HttpContext context, HttpService service, BrokerSession session, IdempotencyKey key)
    {
        (QueueName topic, byte[] payload) = await ReadAsync(context.Request, service, hasMessage: true);
        NewMessage message = NewMessage.From(topic.VirtualHost, MessageContent.For(topic, payload), session.Caller);
        message = message with { MustRoute = true, IsStrict = true };
        if (await session.Messages.PublishAsync([message], key.Text) is [{ Problem: { } problem }])
        {
            throw new ProblemException(problem);
        }

        CourseResponse.Done(context.Response, StatusCodes.Status200OK);
    }

    /// <summary>Receive the oldest message and remove it.</summary>
    /// <remarks>With an idempotency key, a retry gets the same message, until the cluster forgets the key.</remarks>
    /// <param name="topic">The name of the topic.</param>
    internal static Task PopMessageAsync(HttpContext context, BrokerSession session, string topic, IdempotencyKey key)
    {
        OtherSites.RequireKnownSender(context.Request.Headers);
        return session.Messages.ReceiveAsync(
            QueueName.Of(RoutePaths.NewName(topic)), new ReceiveOptions(MaxMessages: 1) { SettleWith = SettleOutcome.Accept },
            received => received.Messages is [var message]
                ? CourseResponse.MessageAsync(context, Amqp10Content.PlainBodyOf(message.Content))
                : CourseResponse.EmptyAsync(context),
            key.Text);
    }

    /// <summary>Show the role and the term of this node. The request never waits.</summary>
    internal static void GetStatus(HttpResponse response, HttpService service)
    {
        (string role, ulong term) = service.Monitor.RoleAndTerm;
        JsonResponse.WriteRecord(response, StatusCodes.Status200OK, new CourseStatusResponse(role, term));
    }

    private static async ValueTask<(QueueName Topic, byte[] Message)> ReadAsync(
        HttpRequest request, HttpService service, bool hasMessage)
    {
        MediaType.RequireJson(request);
        using RequestBody body = await RequestReader.ReadAsync(request, service.MaxJsonBytes);
        (string topic, byte[] message) = CourseBody.Read(body.Bytes, hasMessage);
        return (QueueName.Of(RoutePaths.NewName(topic)), message);
    }
}
