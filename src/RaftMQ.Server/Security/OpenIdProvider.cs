using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace RaftMQ.Server.Security;

/// <summary>
/// Verifies the JWTs of an OpenID Connect provider. The library reads the provider's documents and checks the tokens. This class
/// decides when the keys are fetched, and which stored user a token stands for (decision 68).
/// </summary>
internal sealed partial class OpenIdProvider : IOpenIdProvider
{
    private const int MaxNameCharacters = 255;

    /// <summary>How long a key that the provider has withdrawn still works.</summary>
    private static readonly TimeSpan _keyLifetime = TimeSpan.FromMinutes(5);

    /// <summary>Any client can name an unknown key, so this limits the requests to the provider.</summary>
    private static readonly TimeSpan _minFetchInterval = TimeSpan.FromSeconds(2);

    private static readonly HttpClient _http = new(new SocketsHttpHandler { PooledConnectionLifetime = _keyLifetime })
    {
        Timeout = TimeSpan.FromSeconds(4),
        MaxResponseContentBufferSize = 1 << 20,
    };

    private readonly JsonWebTokenHandler _tokens = new();
    private readonly Lock _gate = new();
    private readonly RateLimit _warnings = new();
    private readonly OpenIdSettings _settings;
    private readonly Uri _issuer;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly ITimer _refresh;

    /// <summary>The result of the last fetch that has succeeded; null before the first.</summary>
    private volatile OpenIdConnectConfiguration? _known;

    private Task? _fetch;
    private long _fetchBegan;

    private OpenIdProvider(OpenIdSettings settings, TimeProvider clock, ILogger logger)
    {
        (_settings, _issuer, _clock, _logger) = (settings, new Uri(settings.Issuer!), clock, logger);
        _refresh = clock.CreateTimer(state => _ = FetchUnlessRecentAsync(), null, TimeSpan.Zero, _keyLifetime);
    }

    /// <summary>
    /// Creates the provider, and begins to fetch its keys. This method is not inlined, so that only a node with a provider loads
    /// the library.
    /// </summary>
    /// <param name="settings">Must have an issuer and an audience.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static IOpenIdProvider Start(OpenIdSettings settings, TimeProvider clock, ILogger logger) =>
        new OpenIdProvider(settings, clock, logger);

    public ConsoleSignIn? DescribeSignIn()
    {
        if (_known is null)
        {
            // The console must load while the provider hangs, so do not wait.
            _ = FetchUnlessRecentAsync();
        }

        Uri tokenEndpoint = Uri.TryCreate(_known?.TokenEndpoint, UriKind.Absolute, out Uri? url) ? url : _issuer;
        return _settings.ClientId is { } client ? new(_issuer, tokenEndpoint, client, _settings.Scopes ?? "openid") : null;
    }

    public async Task<OpenIdResult> VerifyAsync(string token)
    {
        TokenValidationResult? result = await ValidateAsync(token);
        if (result is null or { Exception: SecurityTokenSignatureKeyNotFoundException })
        {
            await FetchUnlessRecentAsync();
            result = await ValidateAsync(token) ?? throw new ProblemException(new Problem(Reason.NoProviderKeys));
        }

        // The text of an exception may quote the token. The library checks the signature before the claims.
        return result.Exception switch
        {
            null => LoginOf((JsonWebToken)result.SecurityToken),
            SecurityTokenExpiredException => Refused("has expired"),
            SecurityTokenNotYetValidException => Refused("is not valid yet; check the clocks of the provider and of this node"),
            SecurityTokenInvalidAudienceException => Refused($"is not for the audience \"{_settings.Audience}\" (oidc.audience)"),
            SecurityTokenInvalidIssuerException => Refused($"is not from the issuer {_settings.Issuer} (oidc.issuer)"),
            _ => Refused("is malformed, or has no valid signature of the provider"),
        };
    }

    public void Dispose() => _refresh.Dispose();

    private static OpenIdResult Refused(string why) => new(null, $"the JWT {why}");

    private OpenIdResult LoginOf(JsonWebToken token)
    {
        if (ValuesOf(_settings.UserClaim) is not [{ Length: > 0 and <= MaxNameCharacters } name])
        {
            return Refused($"needs one text of 1 to {MaxNameCharacters} characters in its claim \"{_settings.UserClaim}\"");
        }

        var login = new Login(name, LoginMethod.OpenId) { ExpiresAt = new DateTimeOffset(token.ValidTo, TimeSpan.Zero) };
        if (_settings.Groups.Count == 0)
        {
            return new(login, null);
        }

        string claim = _settings.GroupClaim ?? "groups";
        string[] groups = ValuesOf(claim);
        return _settings.Groups.FirstOrDefault(pair => groups.Contains(pair.Group)) is { } first
            ? new(login with { User = first.User, Person = name }, null)
            : Refused($"of \"{name}\" has no group of oidc.groups in its claim \"{claim}\"");

        string[] ValuesOf(string type) => [.. token.Claims.Where(each => each.Type == type).Select(each => each.Value)];
    }

    /// <returns>Null if the node has no keys.</returns>
    private async Task<TokenValidationResult?> ValidateAsync(string token) => _known is { SigningKeys.Count: > 0 } known
        ? await _tokens.ValidateTokenAsync(token, new TokenValidationParameters
        {
            ValidIssuer = known.Issuer,
            ValidAudience = _settings.Audience,
            IssuerSigningKeys = known.SigningKeys,
        })
        : null;

    /// <summary>Begins a fetch, unless one is running or has begun within the last two seconds.</summary>
    /// <returns>The latest fetch. It never fails.</returns>
    private Task FetchUnlessRecentAsync()
    {
        lock (_gate)
        {
            if (_fetch is null || (_fetch.IsCompleted && _clock.GetElapsedTime(_fetchBegan) >= _minFetchInterval))
            {
                (_fetchBegan, _fetch) = (_clock.GetTimestamp(), Task.Run(FetchAsync));
            }

            return _fetch;
        }
    }

    private async Task FetchAsync()
    {
        string address = $"{_settings.Issuer!.TrimEnd('/')}/.well-known/openid-configuration";
        try
        {
            var documents = new HttpDocumentRetriever(_http) { RequireHttps = !_issuer.IsLoopback };
            _known = await OpenIdConnectConfigurationRetriever.GetAsync(address, documents, CancellationToken.None);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            if (_warnings.TryTake(out _))
            {
                LogFetchFailed(_logger, address, failure.GetBaseException().Message);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "OpenIdProviderUnreachable",
        Message = "cannot fetch the keys of the OpenID Connect provider from {Address}; keys that this node already has stay "
            + "valid; check oidc.issuer: {Reason}")]
    private static partial void LogFetchFailed(ILogger logger, string address, string reason);
}
