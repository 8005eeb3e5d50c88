namespace RaftMQ.Contracts;

/// <summary>Why a request was refused, or why its outcome is unknown (RFC 9457).</summary>
/// <param name="Type">urn:raftmq:error: followed by the code.</param>
/// <param name="Title">What happened.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Code">The error code, for programs. The meaning of a code never changes.</param>
/// <param name="Detail">The details of this case, and what to do.</param>
/// <param name="Queue">The queue that the problem is about.</param>
/// <param name="Limit">The limit that was reached.</param>
/// <param name="Setting">The setting that caused the refusal.</param>
/// <param name="Field">The field of the request that is wrong.</param>
/// <param name="Messages">After publishing a list: the result of each message.</param>
/// <param name="Results">After settling: done, stale or gone for each receipt.</param>
public sealed record ProblemResponse(
    string Type, string Title, int Status, string Code, string Detail,
    string? Queue = null, long? Limit = null, string? Setting = null, string? Field = null,
    IReadOnlyList<PublishedMessageResponse>? Messages = null, IReadOnlyList<string>? Results = null)
{
    /// <summary>Creates a problem that names no queue, limit or field.</summary>
    public static ProblemResponse Of(Reason reason, string detail) => new(
        $"urn:raftmq:error:{reason.Token}", $"{char.ToUpperInvariant(reason.Title[0])}{reason.Title.AsSpan(1)}", reason.Status,
        reason.Token, detail);
}

/// <summary>The request was executed. The response has no fields.</summary>
public sealed record EmptyResponse;
