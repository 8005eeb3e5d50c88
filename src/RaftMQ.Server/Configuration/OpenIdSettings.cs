namespace RaftMQ.Server.Configuration;

/// <summary>The OpenID Connect provider whose tokens a node accepts.</summary>
internal sealed record OpenIdSettings
{
    /// <summary>The address of the provider, as in its tokens; null for none.</summary>
    public string? Issuer { get; init; }

    /// <summary>The audience that a token must name.</summary>
    public string? Audience { get; init; }

    /// <summary>The claim with the name of the user; null for <c>sub</c>.</summary>
    public string? UserClaim { get; init; }

    /// <summary>The claim with the groups; null for <c>groups</c>.</summary>
    public string? GroupClaim { get; init; }

    /// <summary>The first pair whose group is in a token decides. Without pairs, the user claim names the stored user.</summary>
    public IReadOnlyList<UserOfGroup> Groups { get; init; } = [];

    /// <summary>The id of the console at the provider; null if the console offers no sign-in.</summary>
    public string? ClientId { get; init; }

    /// <summary>The scopes that the console requests, separated by spaces; null for <c>openid</c>.</summary>
    public string? Scopes { get; init; }
}

/// <summary>The members of a group of the provider have the rights of this stored user.</summary>
internal sealed record UserOfGroup(string Group, string User);
