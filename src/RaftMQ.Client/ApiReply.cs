namespace RaftMQ.Client;

/// <summary>The outcome of a request.</summary>
internal enum ReplyKind
{
    /// <summary>The request was executed.</summary>
    Done,

    /// <summary>The request was refused and had no effect. A retry does not help.</summary>
    Refused,

    /// <summary>The request had no effect, because the cluster was not ready. A retry can help.</summary>
    Unavailable,

    /// <summary>The request may have been executed, or may still be.</summary>
    Unknown,
}

/// <summary>The response to a request, or the reason why there is no response.</summary>
/// <param name="Json">The body as the node has sent it; <see cref="JsonValueKind.Undefined"/> if the body was not JSON.</param>
/// <param name="Problem">What happened and what to do, in one line; empty after a success.</param>
internal record ApiReply(ReplyKind Kind, JsonElement Json, string Problem = "")
{
    /// <summary>The error of a command that cannot connect. No node sends this error, so it has no HTTP status.</summary>
    private static readonly Reason Unreachable = new("unreachable", Status: 0, "no node can be reached", Advice: "");

    /// <summary>The error in the body; null if the body has no error.</summary>
    public ProblemResponse? Error { get; internal init; }

    /// <summary>Whether an earlier attempt of this request had an unknown outcome, and so may have been executed.</summary>
    public bool FollowsUnknown { get; init; }

    /// <summary>The exit code of a command that fails because of this reply.</summary>
    public ExitCode ExitCode { get; init; } = ExitCode.ClusterRefused;

    /// <summary>Whether the queue, user or other resource in the path of the request does not exist.</summary>
    public bool IsMissing => Status == HttpStatusCode.NotFound && !Is(Reason.NoSuchVirtualHost);

    /// <summary>Whether the request has failed, but this attempt or an earlier attempt may have an effect.</summary>
    public bool IsUncertain => Kind == ReplyKind.Unknown || (Kind != ReplyKind.Done && FollowsUnknown);

    /// <summary>
    /// The HTTP status of the response; null if there is no response, or if the login or a certificate was refused.
    /// </summary>
    internal HttpStatusCode? Status { get; private init; }

    internal bool HasTimedOut { get; init; }

    /// <summary>Whether the request has failed for this reason.</summary>
    public bool Is(Reason reason) => Error?.Code == reason.Token;

    /// <summary>The JSON of each item of a list in the body; empty if the body has no such list.</summary>
    public IEnumerable<JsonElement> Items(string list) =>
        Json.ValueKind == JsonValueKind.Object && Json.TryGetProperty(list, out JsonElement items) ? items.EnumerateArray() : [];

    /// <summary>Returns the body of a success.</summary>
    /// <param name="adviceIfUncertain">Added to the error if <see cref="IsUncertain"/>.</param>
    /// <exception cref="CommandFailedException">The request was not executed, or its outcome is unknown.</exception>
    public JsonElement Required(string? adviceIfUncertain = null) => Kind == ReplyKind.Done ? Json
        : throw Failure(IsUncertain && adviceIfUncertain is not null ? $"{Problem}; {adviceIfUncertain}" : Problem);

    /// <summary>Returns the exception that ends a command because of this reply.</summary>
    public CommandFailedException Failure(string message) => new(ExitCode, message)
    {
        Problem = this switch
        {
            { Error.Code: not null } => Error,
            { IsUncertain: true } => ProblemResponse.Of(Reason.OutcomeUnknown, message),
            { Kind: ReplyKind.Unavailable } => ProblemResponse.Of(Unreachable, message),
            _ => null,
        },
    };

    /// <summary>
    /// Returns the outcome and the problem. The ToString that the compiler generates would read <see cref="ApiReply{T}.Value"/>,
    /// which throws after a failure.
    /// </summary>
    public sealed override string ToString() => $"{Kind} {Problem}";

    internal static ApiReply Of(HttpResponseMessage response, JsonElement json, string node)
    {
        (HttpStatusCode status, bool hasRetryAfter) = (response.StatusCode, response.Headers.RetryAfter is not null);
        bool isDone = status is HttpStatusCode.OK or HttpStatusCode.Created or HttpStatusCode.Accepted;
        if (isDone && json.ValueKind == JsonValueKind.Object)
        {
            return new ApiReply(ReplyKind.Done, json) { Status = status };
        }

        ProblemResponse? error = ApiJson.ErrorOf(response, json);
        string? code = error?.Code;
        bool isUnavailable = hasRetryAfter && (status == HttpStatusCode.ServiceUnavailable || code == Reason.Overloaded.Token);
        ReplyKind kind = isUnavailable ? ReplyKind.Unavailable
            : code == Reason.OutcomeUnknown.Token || code == Reason.Internal.Token ? ReplyKind.Unknown
            : ReplyKind.Refused;

        // The management API, whose errors have no type, uses the same code for a missing virtual host.
        string problem = code == Reason.NotFound.Token && error!.Type != ""
            ? $"{node} does not support this command; upgrade the node to a newer version of raftmq"
            : ErrorText.Of(error) ?? $"{node} responded {(int)status} without a reason; is it the client address of a node?";
        return new ApiReply(kind, json, problem) { Status = status, Error = error };
    }
}

/// <summary>A reply whose body, after a success, is a record of RaftMQ.Contracts.</summary>
internal sealed record ApiReply<T> : ApiReply
    where T : class
{
    internal ApiReply(ApiReply reply)
        : base(reply)
    {
    }

    /// <summary>The body of a success.</summary>
    /// <exception cref="CommandFailedException">The request was not executed, or its outcome is unknown.</exception>
    public T Value => field ??= ApiJson.TryRead<T>(Required()) ?? throw new CommandFailedException(
        ExitCode.ClusterRefused, "the response has an unknown format; is the address the client address of a node?");
}
