using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.Extensions.Options;

namespace RaftMQ.Server.Security;

/// <summary>
/// Verifies the tokens of an OpenID Connect provider with ASP.NET's own handler, which fetches and renews the provider's keys.
/// The handler needs an HTTP request and AMQP has none, so each token gets an artificial request.
/// </summary>
internal sealed partial class OpenIdProvider : IOptionsMonitor<JwtBearerOptions>
{
    private static readonly TimeSpan _fetchTimeout = TimeSpan.FromSeconds(10);
    private static readonly AuthenticationScheme _scheme =
        new(JwtBearerDefaults.AuthenticationScheme, null, typeof(JwtBearerHandler));

    private readonly string _userClaim;
    private readonly ILogger _logger;
    private readonly RateLimit _limiter = new();

    /// <param name="settings">Must have an issuer and an audience.</param>
    public OpenIdProvider(OpenIdSettings settings, ILogger logger)
    {
        (_userClaim, _logger) = (settings.UserClaim, logger);
        CurrentValue = new JwtBearerOptions
        {
            Authority = settings.Issuer,
            Audience = settings.Audience,
            RequireHttpsMetadata = !new Uri(settings.Issuer!).IsLoopback,
            BackchannelTimeout = _fetchTimeout,
            MapInboundClaims = false,
        };
        new JwtBearerPostConfigureOptions().PostConfigure(_scheme.Name, CurrentValue);
    }

    public JwtBearerOptions CurrentValue { get; }

    public JwtBearerOptions Get(string? name) => CurrentValue;

    public IDisposable? OnChange(Action<JwtBearerOptions, string?> listener) => null;

    /// <summary>
    /// Creates the function that verifies tokens. This method is not inlined, so that only a node with a provider loads the JWT
    /// library.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static Func<string, Task<OpenIdLogin?>> VerifierOf(OpenIdSettings settings, ILogger logger) =>
        new OpenIdProvider(settings, logger).VerifyAsync;

    /// <summary>The claims of a token; null if the token is not valid.</summary>
    public async Task<OpenIdLogin?> VerifyAsync(string token)
    {
        var request = new DefaultHttpContext();
        request.Request.Headers.Authorization = $"Bearer {token}";
        var handler = new JwtBearerHandler(this, NullLoggerFactory.Instance, UrlEncoder.Default);
        await handler.InitializeAsync(_scheme, request);
        AuthenticateResult result = await handler.AuthenticateAsync();
        if (result.Principal?.FindAll(_userClaim).ToArray() is [var user] && result.Properties?.ExpiresUtc is { } end)
        {
            return new OpenIdLogin(user.Value, end);
        }

        // The text of the failure may quote the token, so only its kind is logged.
        if (_limiter.TryTake(out int suppressed))
        {
            string why = result.Failure?.GetType().Name ?? $"it has no single claim \"{_userClaim}\"";
            LogRefused(_logger, why, CurrentValue.Authority!, suppressed);
        }

        return null;
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "OpenIdTokenRefused",
        Message = "refused a JWT: {Why}; check oidc.audience, oidc.userClaim, and that this node can reach {Issuer} "
            + "({Suppressed} similar lines were left out before this one)")]
    private static partial void LogRefused(ILogger logger, string why, string issuer, int suppressed);
}
