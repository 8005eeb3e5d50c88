using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Tokens;

namespace RaftMQ.Server.Security;

/// <summary>
/// Verifies the JWTs of an OpenID Connect provider. The library reads the provider's keys and checks the tokens. This class
/// decides when the keys are fetched, and which stored user a token stands for (src/RaftMQ.Server/README.md#single-sign-on).
/// </summary>
internal sealed partial class OpenIdProvider : IOpenIdProvider
{
    private const int MaxNameCharacters = 255;

    /// <summary>How long a key that the provider has withdrawn still works.</summary>
    private static readonly TimeSpan KeyLifetime = TimeSpan.FromMinutes(5);

    /// <summary>Any client can name an unknown key, so this limits the requests to the provider.</summary>
    private static readonly TimeSpan MinFetchInterval = TimeSpan.FromSeconds(1);

    /// <summary>The values of the header <c>typ</c> that providers give to access tokens (RFC 8725, section 3.11).</summary>
    private static readonly string[] AccessTokenTypes = ["jwt", "at+jwt", "bearer", "jose", "jws"];

    /// <summary>The claims that name a program, whose token (client credentials) has no claims about a person.</summary>
    private static readonly string[] ProgramClaims = ["sub", "client_id"];

    /// <summary>How long a login waits for the keys. The request for them goes on, so a later login finds them.</summary>
    private static readonly TimeSpan LoginWait = TimeSpan.FromSeconds(4);

    private static readonly HttpClient Http = new(
        new SocketsHttpHandler
        {
            PooledConnectionLifetime = KeyLifetime,
            ConnectCallback = ClientCredentials.Connector.ConnectAsync,
        })
    {
        Timeout = TimeSpan.FromSeconds(30),
        MaxResponseContentBufferSize = 1 << 20,

        // Common web firewalls refuse a request without this header.
        DefaultRequestHeaders = { UserAgent = { new("raftmq", typeof(OpenIdProvider).Assembly.GetName().Version!.ToString(3)) } },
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
    private volatile Discovery? _known;

    /// <summary>The fetch that has not begun yet, if somebody needs one.</summary>
    private Task? _nextFetch;

    /// <summary>Completes when the next fetch may begin.</summary>
    private Task _pause = Task.CompletedTask;

    private OpenIdProvider(OpenIdSettings settings, TimeProvider clock, ILogger logger)
    {
        (_settings, _issuer, _clock, _logger) = (settings, new Uri(settings.Issuer!), clock, logger);
        _refresh = clock.CreateTimer(state => _ = NextFetchAsync(), null, TimeSpan.Zero, KeyLifetime);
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
            _ = NextFetchAsync();
        }

        Uri tokenEndpoint = Uri.TryCreate(_known?.TokenEndpoint, UriKind.Absolute, out Uri? url) ? url : _issuer;
        return _settings.ClientId is { } client ? new(_issuer, tokenEndpoint, client, _settings.Scopes ?? "openid") : null;
    }

    public async Task<OpenIdResult> VerifyAsync(string token)
    {
        TokenValidationResult? result = await ValidateAsync(token);

        // The key may be new, also if its id is known.
        if (result is null or { Exception: SecurityTokenInvalidSignatureException })
        {
            await NextFetchAsync().WaitAsync(LoginWait, TimeProvider.System)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            result = await ValidateAsync(token) ?? throw new ProblemException(new Problem(Reason.NoProviderKeys));
        }

        // The text of an exception may quote the token. The library checks the signature before the claims.
        return result.Exception switch
        {
            null => LoginOf((JsonWebToken)result.SecurityToken),
            SecurityTokenExpiredException => Refused("has expired"),
            SecurityTokenNoExpirationException => Refused("has no expiry time (claim \"exp\")"),
            SecurityTokenNotYetValidException => Refused("is not valid yet; check the clocks of the provider and of this node"),
            SecurityTokenInvalidAudienceException => Refused($"is not for the audience \"{_settings.Audience}\" (oidc.audience)"),
            SecurityTokenInvalidIssuerException => Refused($"is not from the issuer {_settings.Issuer} (oidc.issuer)"),
            SecurityTokenInvalidSignatureException when _tokens.ReadJsonWebToken(token).Alg is "EdDSA" or "Ed25519" =>
                Refused("is signed with EdDSA, which RaftMQ cannot verify; choose RS256, PS256 or ES256 at the provider"),
            _ => Refused("is malformed, or has no valid signature of the provider"),
        };
    }

    public void Dispose() => _refresh.Dispose();

    private static OpenIdResult Refused(string why) => new(null, $"the JWT {why}");

    private static string? TextOf(JsonElement document, string field) =>
        document.TryGetProperty(field, out JsonElement value) && value.ValueKind == JsonValueKind.String
            ? value.GetString()
            : null;

    /// <summary>
    /// Reads one entry of a key set, and ignores a malformed entry (RFC 7517, section 5). The library would refuse the whole set,
    /// and the node would keep keys that the provider has withdrawn.
    /// </summary>
    private static IList<SecurityKey> SigningKeysOf(JsonElement key)
    {
        try
        {
            return new JsonWebKeySet { Keys = { new JsonWebKey(key.GetRawText()) } }.GetSigningKeys();
        }
        catch (ArgumentException)
        {
            return [];
        }
    }

    /// <summary>A provider signs other tokens with the same keys. The library checks neither the type nor <c>crit</c>.</summary>
    /// <returns>Null for an access token that this node understands.</returns>
    private static string? WhyUnusable(JsonWebToken token)
    {
        JsonElement header = JsonElement.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedHeader));
        if (header.TryGetProperty("crit", out _))
        {
            // This node knows no extension (RFC 7515, section 4.1.11).
            return "needs an extension that RaftMQ does not support (header \"crit\")";
        }

        if (header.TryGetProperty("typ", out JsonElement type) && !AccessTokenTypes.Contains(
            $"{type}".Replace("application/", "", StringComparison.OrdinalIgnoreCase), StringComparer.OrdinalIgnoreCase))
        {
            return "is not an access token (header \"typ\")";
        }

        // A logout token may have no type, but it has events (RFC 8417). Keycloak names the type in a claim. ID tokens pass,
        // because some providers name the audience only in them.
        string? claim = token.Claims.FirstOrDefault(each => each is { Type: "events", ValueType: JsonClaimValueTypes.Json }
            or { Type: "typ", Value: "Logout" or "Refresh" or "Offline" })?.Type;
        return claim is null ? null : $"is not an access token (claim \"{claim}\")";
    }

    private OpenIdResult LoginOf(JsonWebToken token)
    {
        if (WhyUnusable(token) is { } why)
        {
            return Refused(why);
        }

        string userClaim = _settings.UserClaim ?? "sub";
        if (_settings.Groups.Count > 0 && ValuesOf(userClaim) is [])
        {
            // The name gives no rights here, because a group chooses the user.
            userClaim = Array.Find(ProgramClaims, each => ValuesOf(each) is not []) ?? userClaim;
        }

        if (ValuesOf(userClaim) is not [{ Length: > 0 and <= MaxNameCharacters } name])
        {
            return Refused($"needs exactly one string of 1 to {MaxNameCharacters} characters in its claim \"{userClaim}\"");
        }

        var login = new Login(name, LoginMethod.OpenId) { ExpiresAt = new DateTimeOffset(token.ValidTo, TimeSpan.Zero) };
        if (_settings.Groups.Count == 0)
        {
            // Many providers let a person type any address or number (OpenID Connect Core 1.0, sections 5.1 and 5.7).
            string proof = $"{userClaim}_verified";
            bool isTyped = userClaim is "email" or "phone_number";
            return isTyped && !(ValuesOf(proof) is [var value] && value.Equals("true", StringComparison.OrdinalIgnoreCase))
                ? Refused($"names its user by the claim \"{userClaim}\", but its claim \"{proof}\" is not true; let the "
                    + "provider verify the value and send that claim, or choose the user with oidc.groups")
                : new(login, null);
        }

        string claim = _settings.GroupClaim ?? "groups";
        string[] groups = ValuesOf(claim);
        if (_settings.Groups.FirstOrDefault(pair => groups.Contains(pair.Group)) is { } first)
        {
            return new(login with { User = first.User, Person = name }, null);
        }

        // Entra ID replaces a long list by a reference (OpenID Connect Core 1.0, section 5.6.2).
        return token.TryGetPayloadValue("_claim_names", out JsonElement omitted)
            && omitted.ValueKind == JsonValueKind.Object && omitted.TryGetProperty(claim, out _)
            ? Refused($"of \"{name}\" lacks its claim \"{claim}\", because the person has too many groups; "
                + "let the provider send only the groups that are assigned to the application")
            : Refused($"of \"{name}\" has no group of oidc.groups in its claim \"{claim}\"");

        string[] ValuesOf(string type) => [.. token.Claims.Where(each => each.Type == type).Select(each => each.Value)];
    }

    /// <returns>Null if no fetch has succeeded yet.</returns>
    private async Task<TokenValidationResult?> ValidateAsync(string token) => _known is { } known
        ? await _tokens.ValidateTokenAsync(token, new TokenValidationParameters
        {
            ValidIssuers = known.Issuers,
            ValidAudience = _settings.Audience,
            IssuerSigningKeys = known.SigningKeys,
        })
        : null;

    /// <summary>Waits for a fetch that begins after this call. All waiting callers share it. The task never fails.</summary>
    private Task NextFetchAsync()
    {
        lock (_gate)
        {
            return _nextFetch ??= Task.Run(async () =>
            {
                await _pause;
                Task fetch;
                lock (_gate)
                {
                    fetch = Task.Run(FetchAsync);
                    (_nextFetch, _pause) = (null, Task.WhenAll(fetch, Task.Delay(MinFetchInterval, _clock)));
                }

                await fetch;
            });
        }
    }

    private async Task FetchAsync()
    {
        string issuer = _settings.Issuer!.TrimEnd('/');
        string address = $"{issuer}/.well-known/openid-configuration";
        string? problem;
        try
        {
            var documents = new HttpDocumentRetriever(Http) { RequireHttps = !_issuer.IsLoopback };

            // The library's parser would refuse the whole document for a wrong type in a field that nobody reads.
            JsonElement document = JsonElement.Parse(await documents.GetDocumentAsync(address, CancellationToken.None));
            string keysUrl = TextOf(document, "jwks_uri") ?? throw new IOException("the document has no jwks_uri");
            JsonElement keySet = JsonElement.Parse(await documents.GetDocumentAsync(keysUrl, CancellationToken.None));
            if (!keySet.TryGetProperty("keys", out JsonElement keys) && keySet.GetPropertyCount() > 0)
            {
                // This is probably an error message, which withdraws no key.
                throw new IOException($"{keysUrl} does not contain a key set");
            }

            // The issuers must be equal (OpenID Connect Discovery 1.0, section 4.3). AD FS names a second one for access tokens.
            string? named = TextOf(document, "issuer");
            var fetched = new Discovery(
                [.. new[] { named, TextOf(document, "access_token_issuer") }.OfType<string>()],
                TextOf(document, "token_endpoint"),
                keys.ValueKind == JsonValueKind.Array ? [.. keys.EnumerateArray().SelectMany(SigningKeysOf)] : []);
            problem = named?.TrimEnd('/') != issuer ? $"the document names the issuer \"{named}\"" : null;
            _known = problem is null ? fetched : _known;
            if (problem is null && fetched.SigningKeys.Count == 0 && _warnings.TryTake(out _))
            {
                LogNoKeys(_logger, address);
            }
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            problem = failure.GetBaseException().Message;
        }

        if (problem is not null && _warnings.TryTake(out _))
        {
            LogFetchFailed(_logger, address, problem);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "OpenIdProviderUnreachable",
        Message = "cannot fetch the keys of the OpenID Connect provider from {Address}; keys that this node already has stay "
            + "valid; check oidc.issuer: {Reason}")]
    private static partial void LogFetchFailed(ILogger logger, string address, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "OpenIdProviderWithoutKeys",
        Message = "the OpenID Connect provider at {Address} lists no usable signing key, so all its tokens are refused; add an "
            + "RSA or EC signing key at the provider")]
    private static partial void LogNoKeys(ILogger logger, string address);

    /// <summary>What the provider has published.</summary>
    private sealed record Discovery(string[] Issuers, string? TokenEndpoint, IReadOnlyList<SecurityKey> SigningKeys);
}
