namespace RaftMQ.Contracts;

/// <summary>A new token, with which a program logs in as a user.</summary>
/// <param name="Description">At most 255 bytes, without control characters.</param>
/// <param name="ExpiresInMs">The lifetime: by default 90 days, at most ten years.</param>
[Example("""{"user": "shop", "description": "the web shop", "expiresInMs": 86400000}""")]
public sealed record CreateTokenRequest(
    string User, string Description = "",
    [property: Range(1d, 3_653 * CreateTokenRequest.DayMs)] long ExpiresInMs = 90 * CreateTokenRequest.DayMs)
{
    private const long DayMs = 24 * 3_600_000L;
}

/// <summary>A token of a user.</summary>
/// <param name="ExpiresMs">When the token expires, in milliseconds since 1970.</param>
/// <param name="Token">The secret. Only the response that creates the token has it.</param>
public sealed record TokenResponse(string Id, string User, string Description, long ExpiresMs, string? Token = null);

/// <summary>All tokens, without their secrets.</summary>
public sealed record TokenListResponse(IReadOnlyList<TokenResponse> Tokens);

/// <summary>The token of a login.</summary>
/// <param name="Token">The token; null unless the request was authenticated with the password of a stored user.</param>
public sealed record LoginResponse([property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Token);
