using System.Globalization;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;

namespace RaftMQ.Http.Answers;

/// <summary>
/// Tells clients why a request was not carried out: as RFC 9457 says, or in the form of the course
/// API.
/// </summary>
internal static class ProblemAnswer
{
    /// <summary>The media type of RFC 9457.</summary>
    private const string ProblemJson = "application/problem+json";

    private const string TypePrefix = "urn:raftmq:error:";

    /// <summary>
    /// Every client of the assignment must expect these. It wants no more than
    /// <c>{"success":false}</c>.
    /// </summary>
    private static readonly Reason[] _ofTheAssignment =
        [Reason.Empty, Reason.QueueExists, Reason.NoSuchQueue, Reason.NotLeader];

    /// <summary>Writes the answer.</summary>
    /// <param name="context">The request.</param>
    /// <param name="problem">Why.</param>
    /// <param name="index">The log index at which it was decided; 0 for none.</param>
    public static void Write(HttpContext context, Problem problem, ulong index = 0)
    {
        SetReason(context.Response, problem);
        JsonAnswer.SetIndex(context.Response, index);
        (ReadOnlyMemory<byte> body, string mediaType) = Encode(InHostOf(context, problem), IsOfTheCourse(context.Request.Path));
        JsonAnswer.Write(context.Response, problem.Reason.Status, body.Span, mediaType);
    }

    /// <summary>
    /// Writes an answer with a result for each of several parts. The status and the problem are
    /// those of the whole.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="problem">What the results mean as a whole; null if all parts were carried
    /// out.</param>
    /// <param name="index">The log index of the last part.</param>
    /// <param name="writeResults">Writes the field with the results.</param>
    public static void WriteParts(HttpContext context, Problem? problem, ulong index, Action<Utf8JsonWriter> writeResults)
    {
        if (problem is null)
        {
            JsonAnswer.Write(context.Response, StatusCodes.Status200OK, index, writeResults);
            return;
        }

        SetReason(context.Response, problem);
        JsonAnswer.Write(
            context.Response, problem.Reason.Status, index,
            writer =>
            {
                WriteFields(writer, InHostOf(context, problem));
                writeResults(writer);
            },
            ProblemJson);
    }

    /// <summary>The problem with the virtual host of the request, which the advice needs.</summary>
    public static Problem InHostOf(HttpContext context, Problem problem) =>
        context.Features.Get<VirtualHost>() is { Number: > 0, Name: var host } ? problem with { VirtualHost = host } : problem;

    /// <summary>Writes a problem among other fields.</summary>
    public static void WriteFields(Utf8JsonWriter writer, Problem problem)
    {
        writer.WriteString("type", TypePrefix + problem.Reason.Token);
        writer.WriteString("title", problem.Title);
        writer.WriteNumber("status", problem.Reason.Status);
        writer.WriteString("code", problem.Reason.Token);
        writer.WriteString("detail", problem.Detail);
        WriteIfSet("queue", problem.Queue);
        if (problem.Limit is { } limit)
        {
            writer.WriteNumber("limit", limit);
        }

        WriteIfSet("setting", problem.Setting);
        WriteIfSet("field", problem.Field);

        void WriteIfSet(string name, string? value)
        {
            if (value is not null)
            {
                writer.WriteString(name, value);
            }
        }
    }

    /// <summary>The body of the answer, and its media type.</summary>
    public static (ReadOnlyMemory<byte> Body, string MediaType) Encode(Problem problem, bool isOfTheCourse)
    {
        if (!isOfTheCourse)
        {
            return (JsonAnswer.Encode(writer => WriteFields(writer, problem)), ProblemJson);
        }

        return (JsonAnswer.Encode(writer =>
        {
            writer.WriteBoolean("success", false);
            if (!_ofTheAssignment.Contains(problem.Reason))
            {
                writer.WriteStartObject("error");
                writer.WriteString("code", problem.Reason.Token);
                writer.WriteString("message", problem.Text);
                writer.WriteEndObject();
            }
        }), MediaType.Json);
    }

    private static bool IsOfTheCourse(PathString path) =>
        !path.StartsWithSegments("/v1") && !path.StartsWithSegments("/healthz") && !path.StartsWithSegments("/metrics");

    /// <summary>Sets the headers that say why, and what a client can do.</summary>
    public static void SetReason(HttpResponse response, Problem problem)
    {
        RefusalCounters.RecordHttp(problem.Reason);
        response.Headers[HeaderNames.Reason] = problem.Reason.Token;
        if (problem.Reason == Reason.NotAuthenticated)
        {
            response.Headers.WWWAuthenticate = "Basic realm=\"RaftMQ\", charset=\"UTF-8\"";
        }

        if (problem.RetryAfterSeconds > 0)
        {
            response.Headers.RetryAfter = problem.RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);
        }
    }
}
