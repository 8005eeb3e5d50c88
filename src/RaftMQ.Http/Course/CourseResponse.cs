namespace RaftMQ.Http.Course;

/// <summary>Writes the responses of the course API, exactly as the assignment defines them.</summary>
internal static class CourseResponse
{
    private const int TopicsInAPiece = 32;

    private static ReadOnlySpan<byte> MessageBegin => "{\"success\":true,\"message\":\""u8;

    private static ReadOnlySpan<byte> MessageEnd => "\"}"u8;

    private static ReadOnlySpan<byte> TopicsBegin => """{"success":true,"topics":["""u8;

    private static ReadOnlySpan<byte> TopicsEnd => "]}"u8;

    /// <summary><c>{"success":true}</c></summary>
    public static void Done(HttpResponse response, int status) => JsonResponse.Write(response, status, """{"success":true}"""u8);

    /// <summary>
    /// Writes <c>{"success":false}</c> for an empty topic. This method throws no exception, because clients poll empty topics all
    /// the time and exceptions are slow.
    /// </summary>
    public static Task EmptyAsync(HttpContext context)
    {
        ProblemWriter.Write(context, new Problem(Reason.Empty));
        return Task.CompletedTask;
    }

    /// <summary><c>{"success":true,"message":M}</c></summary>
    public static async Task MessageAsync(HttpContext context, ReadOnlyMemory<byte> message)
    {
        PipeWriter body = context.Response.BodyWriter;
        int length = MessageBegin.Length + JsonText.EscapedLength(message.Span) + MessageEnd.Length;
        JsonResponse.Begin(context.Response, StatusCodes.Status200OK, length);
        body.Write(MessageBegin);
        await JsonResponse.WriteTextAsync(context, message);
        body.Write(MessageEnd);
        await JsonResponse.EndAsync(context);
    }

    /// <summary><c>{"success":true,"topics":[…]}</c></summary>
    public static async Task TopicsAsync(HttpContext context, IReadOnlyList<QueueName> topics)
    {
        PipeWriter body = context.Response.BodyWriter;
        int names = topics.Sum(topic => JsonText.EscapedLength(topic.Utf8.Span) + "\"\",".Length);
        int length = TopicsBegin.Length + Math.Max(0, names - 1) + TopicsEnd.Length;
        JsonResponse.Begin(context.Response, StatusCodes.Status200OK, length);
        body.Write(TopicsBegin);
        for (int i = 0; i < topics.Count; i++)
        {
            body.Write(i == 0 ? "\""u8 : ",\""u8);
            JsonText.WriteEscaped(body, topics[i].Utf8.Span);
            body.Write("\""u8);
            if (i % TopicsInAPiece == TopicsInAPiece - 1)
            {
                await body.FlushAsync(context.RequestAborted);
            }
        }

        body.Write(TopicsEnd);
        if (context.Response.HasStarted)
        {
            // Flush explicitly. Kestrel flushes at the end of a request only if the response has not started.
            await body.FlushAsync(context.RequestAborted);
        }
    }
}
