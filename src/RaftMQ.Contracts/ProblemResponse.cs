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
    /// <summary>The exchange that the problem is about.</summary>
    public string? Exchange { get; init; }

    /// <summary>The virtual host that the problem is about, or in which it has occurred. Missing for the default one.</summary>
    public string? Vhost { get; init; }

    /// <summary>The user that the problem is about.</summary>
    public string? User { get; init; }

    /// <summary>The policy that does not exist.</summary>
    public string? Policy { get; init; }

    /// <summary>For a program that writes its own message: what happened in this case, as a clause without advice.</summary>
    public string? Summary { get; init; }

    /// <summary>True if the general advice of the code applies. A program may replace that advice with its own.</summary>
    public bool? GeneralAdvice { get; init; }

    /// <summary>What to do, as a clause, if this case has its own advice.</summary>
    public string? Advice { get; init; }

    /// <summary>Creates a problem that names no queue, limit or field.</summary>
    public static ProblemResponse Of(Reason reason, string detail) => new(
        $"urn:raftmq:error:{reason.Token}", $"{char.ToUpperInvariant(reason.Title[0])}{reason.Title.AsSpan(1)}", reason.Status,
        reason.Token, detail);
}

/// <summary>The request was executed. The response has no fields.</summary>
public sealed record EmptyResponse;
