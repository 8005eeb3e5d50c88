namespace RaftMQ.Http.Course;

/// <summary>The course API, and every path that belongs to no other API.</summary>
internal sealed class CourseDialect : ApiDialect
{
    private const string Routes = "PUT /topic, GET /topic, PUT /message, GET /message/{topic}, GET /status";

    /// <summary>The assignment defines these errors, and allows only <c>{"success":false}</c> for them.</summary>
    private static readonly Reason[] OfTheAssignment = [Reason.Empty, Reason.QueueExists, Reason.NoSuchQueue, Reason.NotLeader];

    private static readonly byte[] Failure = """{"success":false}"""u8.ToArray();

    public override Problem NotFound(string target) => new(Reason.NotFound, $"{target} is not one of {Routes}")
    {
        Advice = "the web console is at /console, and GET /v1/openapi.json describes all paths",
    };

    public override EncodedError Encode(Problem problem)
    {
        byte[] body = OfTheAssignment.Contains(problem.Reason) ? Failure : JsonSerializer.SerializeToUtf8Bytes(
            new CourseErrorResponse(false, new CourseError(problem.Reason.Token, problem.Text)),
            RecordJson.TypeOf<CourseErrorResponse>());
        return new EncodedError(problem.Reason.Status, body, MediaType.Json);
    }
}
