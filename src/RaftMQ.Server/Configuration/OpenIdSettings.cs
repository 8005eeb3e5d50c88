namespace RaftMQ.Server.Configuration;

/// <summary>The OpenID Connect provider whose tokens a node accepts.</summary>
internal sealed record OpenIdSettings
{
    /// <summary>The address of the provider, as in its tokens; null for none.</summary>
    public string? Issuer { get; init; }

    /// <summary>The audience that a token must name.</summary>
    public string? Audience { get; init; }

    /// <summary>The claim with the name of the user.</summary>
    public string UserClaim { get; init; } = "sub";
}
