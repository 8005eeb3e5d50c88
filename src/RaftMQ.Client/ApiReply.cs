using System.Net;
using System.Text.Json;
using RaftMQ.Contracts;

namespace RaftMQ.Client;

/// <summary>The answer to a request, or the reason why there is none.</summary>
/// <param name="Kind">What became of the request.</param>
/// <param name="Json">The body; <see cref="JsonValueKind.Undefined"/> if it was not JSON.</param>
/// <param name="Problem">What happened and what to do, in one line; empty after a
/// success.</param>
internal sealed record ApiReply(ReplyKind Kind, JsonElement Json, string Problem = "")
{
    /// <summary>The code of the error, or null.</summary>
    public string? Code => ErrorText.CodeOf(Json);

    /// <summary>Whether something that the path of the request names does not exist.</summary>
    public bool IsMissing { get; private init; }

    /// <summary>Whether an earlier attempt may have been carried out.</summary>
    public bool FollowsUnknown { get; init; }

    /// <summary>Whether it has failed, but this or an earlier attempt may have an effect.</summary>
    public bool IsUncertain => Kind == ReplyKind.Unknown || (Kind != ReplyKind.Done && FollowsUnknown);

    /// <summary>The exit code if the request was not carried out.</summary>
    public ExitCode ExitCode { get; init; } = ExitCode.ClusterRefused;

    /// <summary>A list in the body; empty if there is none.</summary>
    public IEnumerable<JsonElement> Items(string name) =>
        Json.ValueKind == JsonValueKind.Object && Json.TryGetProperty(name, out JsonElement items) ? items.EnumerateArray() : [];

    /// <summary>The body of a success.</summary>
    /// <exception cref="CommandFailedException">The request was not carried out, or that is
    /// unknown.</exception>
    public JsonElement Required() =>
        Kind == ReplyKind.Done ? Json : throw new CommandFailedException(ExitCode, Problem);

    /// <summary>Reads an answer.</summary>
    /// <param name="status">Its status.</param>
    /// <param name="canRetry">Whether it has the header <c>Retry-After</c>.</param>
    /// <param name="json">Its body.</param>
    /// <param name="node">The address of the node.</param>
    public static ApiReply Of(HttpStatusCode status, bool canRetry, JsonElement json, string node)
    {
        bool isDone = status is HttpStatusCode.OK or HttpStatusCode.Created or HttpStatusCode.Accepted;
        if (isDone && json.ValueKind == JsonValueKind.Object)
        {
            return new ApiReply(ReplyKind.Done, json);
        }

        string? code = ErrorText.CodeOf(json);
        bool isUnavailable = canRetry && (status == HttpStatusCode.ServiceUnavailable || code == Reason.Overloaded.Token);
        ReplyKind kind = isUnavailable ? ReplyKind.Unavailable
            : code == Reason.OutcomeUnknown.Token || code == Reason.Internal.Token ? ReplyKind.Unknown
            : ReplyKind.Refused;
        string problem = code == Reason.NotFound.Token
            ? $"{node} does not support this command; a newer program may"
            : ErrorText.Of(json) ?? $"{node} answered {(int)status} without a reason; is it the client address of a node?";
        bool isMissing = status == HttpStatusCode.NotFound && code != Reason.NoSuchVirtualHost.Token;
        return new ApiReply(kind, json, problem) { IsMissing = isMissing };
    }
}
