using System.Buffers.Text;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Security;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>Tokens of an OpenID Connect provider on a port of this machine. The browser tests have a complete provider.</summary>
public sealed class OpenIdLoginTests : IAsyncLifetime
{
    private const string AllOfShop = """[{"vhost":"/","configure":".*","write":".*","read":".*"}]""";

    private const string IssuerOfAccessTokens = "http://adfs.example/adfs/services/trust";

    private static readonly RSA[] Keys = [RSA.Create(2048), RSA.Create(2048)];
    private static readonly UserOfGroup[] Groups = [new("mq-admins", "admin"), new("shop-team", "shop"), new("old", "gone")];

    /// <summary>The clock that decides when the keys are fetched again.</summary>
    private readonly TestClock _keyClock = new();

    private WebApplication _provider = null!;
    private SecuredService _node = null!;
    private int[] _published = [0];
    private bool _isDown;
    private string? _otherIssuer;
    private string? _otherKeys;
    private int _fetches;

    private string Issuer => _provider.Urls.First();

    private TestCluster Cluster => _node.Http.Cluster;

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        _provider = builder.Build();
        _provider.Urls.Add("http://127.0.0.1:0");
        _provider.MapGet("/.well-known/openid-configuration", (HttpRequest request) =>
        {
            Interlocked.Increment(ref _fetches);

            // Like a web firewall, this provider needs a user agent. The last field has a wrong type.
            return _isDown || request.Headers.UserAgent.Count == 0 ? Results.NotFound() : Results.Json(new
            {
                issuer = _otherIssuer ?? Issuer,
                access_token_issuer = IssuerOfAccessTokens,
                jwks_uri = Issuer + "/keys",
                token_endpoint = "https://tokens.example/t",
                request_parameter_supported = "no",
            });
        });
        _provider.MapGet("/keys", () => _otherKeys ?? JsonSerializer.Serialize(new { keys = _published.Select(PublicKeyOf) }));
        await _provider.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _provider.DisposeAsync();
    }

    [Fact]
    public async Task A_valid_token_logs_in_as_its_user_until_it_expires()
    {
        await StartAsync();
        string token = Token();

        (await WhoAmI(token)).ShouldRespond(200, """{"user":"ada","role":"monitor","permissions":[]}""");
        (await _node.TryAsync("192.0.2.1", "", token)).ShouldBe("ok");
        _node.Clock.AdvanceTo(TimeSpan.FromMinutes(11));
        (await WhoAmI(token)).Status.ShouldBe(401);
    }

    [Fact]
    public async Task All_other_tokens_are_refused_with_their_reason_and_are_not_logged()
    {
        await StartAsync();
        string[] parts = Token().Split('.');
        (string Token, string Reason)[] cases =
        [
            (Token(user: "eve"), "there is no user"),
            (Token(user: "guest"), "there is no user"),
            (Token(user: "raftmq-node"), "there is no user"),
            (Token(user: ""), "claim \"sub\""),
            (Token(user: new string('a', 256)), "claim \"sub\""),
            (Token(audience: "wiki"), "oidc.audience"),
            (Token(issuer: "https://other.example"), "oidc.issuer"),
            (Token(minutes: -1), "has expired"),
            (Token(minutes: -60), "has expired"),
            (Token(minutes: null), "no expiry time"),
            (Token(minutes: 120, validInMinutes: 60), "not valid yet"),
            (Token(key: 1), "no valid signature"),
            ($"{parts[0]}.{Token(user: "admin").Split('.')[1]}.{parts[2]}", "no valid signature"),
            ($"{Encode(new { alg = "none" })}.{parts[1]}.", "no valid signature"),
            ($"{Encode(new { alg = "HS256", kid = "0" })}.{parts[1]}.{parts[2]}", "no valid signature"),
            ($"{Encode(new { alg = "EdDSA", kid = "0" })}.{parts[1]}.{parts[2]}", "choose RS256"),
            ("eyJ.a.b", "malformed"),
        ];

        foreach ((string token, string reason) in cases)
        {
            Reply refused = await WhoAmI(token);
            refused.Status.ShouldBe(401, reason);
            refused.Detail.ShouldContain(reason);
        }

        Cluster.ClientErrors.Lines.ShouldNotBeEmpty();
        Cluster.ClientErrors.Lines.Concat(Cluster.Logs.Lines).ShouldAllBe(line => !line.Contains("eyJ"));
    }

    [Fact]
    public async Task An_access_token_may_have_the_second_issuer_that_the_provider_names()
    {
        await StartAsync();

        (await WhoAmI(Token(issuer: IssuerOfAccessTokens))).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 401)]
    public async Task A_program_without_the_claim_for_people_logs_in_only_if_a_group_chooses_its_user(bool hasGroups, int status)
    {
        await StartAsync(hasGroups ? Groups : null, change: settings => settings with { UserClaim = "email" });

        (await WhoAmI(Token("shop", groups: "shop-team"))).Status.ShouldBe(status);
    }

    [Fact]
    public async Task A_token_with_many_groups_logs_in_over_AMQP_and_omitted_groups_are_explained()
    {
        await StartAsync(Groups);
        string[] groups = [.. Enumerable.Range(0, 400).Select(i => $"{i:D36}"), "shop-team"];

        await using IConnection client = await Cluster.LogInAsync("", Token(groups: groups));

        client.IsOpen.ShouldBeTrue();
        (await WhoAmI(Token(moreClaims: """{"_claim_names":{"groups":"src1"}}"""))).Detail.ShouldContain("too many groups");
    }

    [Fact]
    public async Task A_new_key_with_a_known_id_works_at_once()
    {
        await StartAsync();
        await WhoAmI(Token());

        _otherKeys = JsonSerializer.Serialize(new { keys = new[] { PublicKeyOf(1) } }).Replace("\"kid\":\"1\"", "\"kid\":\"0\"");

        (await WhoAmI(Token(key: 1, keyId: 0))).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("email")]
    [InlineData("phone_number")]
    public async Task Only_a_verified_value_names_a_user(string claim)
    {
        await StartAsync(change: settings => settings with { UserClaim = claim });
        List<int> statuses = [];

        foreach (string proof in (string[])["true", "\"true\"", "false", "\"false\"", "null", "[true, false]"])
        {
            string claims = $$"""{"{{claim}}": "shop", "{{claim}}_verified": {{proof}}}""";
            statuses.Add((await WhoAmI(Token("stranger", moreClaims: claims))).Status);
        }

        statuses.ShouldBe([200, 200, 401, 401, 401, 401]);
        (await WhoAmI(Token(moreClaims: $$"""{"{{claim}}": "shop"}"""))).Detail.ShouldContain($"\"{claim}_verified\" is not");
    }

    [Fact]
    public async Task Without_groups_a_token_cannot_name_an_administrator()
    {
        await StartAsync();
        (await WhoAmI(Token("shop"))).Status.ShouldBe(200);

        await _node.As("admin").Patch("/v1/users/shop", """{"role": "admin"}""");

        foreach (string user in (string[])["admin", "shop"])
        {
            (await WhoAmI(Token(user))).Detail.ShouldContain($"cannot choose the administrator \"{user}\"");
        }
    }

    [Fact]
    public async Task The_first_listed_group_of_a_token_chooses_the_user_and_the_name_does_not()
    {
        await StartAsync(Groups);

        (await WhoAmI(Token(groups: (string[])["other", "shop-team", "mq-admins"])))
            .ShouldRespond(200, """{"user":"admin","role":"admin","person":"ada"}""");
        (await WhoAmI(Token("admin", groups: "shop-team")))
            .ShouldRespond(
            200, $$"""{"user":"shop","role":"none","person":"admin","permissions":{{AllOfShop}}}""");
        (await WhoAmI(Token(groups: "old"))).Detail.ShouldContain("there is no user \"gone\"");
        foreach (object? groups in (object?[])[null, "MQ-ADMINS", "mq-admins shop-team", new { mqAdmins = "mq-admins" }])
        {
            Reply refused = await WhoAmI(Token("admin", groups: groups));
            refused.Status.ShouldBe(401);
            refused.Detail.ShouldContain("no group of oidc.groups in its claim \"groups\"");
        }

        (await Should.ThrowAsync<BrokerUnreachableException>(Cluster.LogInAsync("", Token()))).InnerException!.Message
            .ShouldContain("ACCESS_REFUSED");
    }

    [Fact]
    public async Task The_audit_log_and_the_list_of_connections_name_the_person()
    {
        await StartAsync(Groups);
        await using IConnection client = await Cluster.LogInAsync("", Token("bob", groups: "shop-team"));

        await _node.With(Token("ada\naudit: forged", groups: "mq-admins")).Put("/v1/vhosts/new");

        _node.Audit[^1].ShouldMatch(
            @"^audit: admin from 127.0.0.1 \(open-id\): .*; done; client ""[^""]*""; person ada\?audit: forged$");
        JsonElement listed = (await _node.Http.Get("/v1/connections?search=bob")).Json.GetProperty("connections")[0];
        $"{listed.GetProperty("user")} {listed.GetProperty("person")}".ShouldBe("shop bob");
    }

    [Fact]
    public async Task Persons_of_one_user_share_neither_idempotency_keys_nor_connections()
    {
        await StartAsync(Groups);
        await _node.As("admin").Put("/v1/queues/jobs");
        foreach (string person in (string[])["ada", "bob", "ada"])
        {
            await _node.With(Token(person, groups: "shop-team")).Post("/v1/queues/jobs/messages", """{"body":"m"}""", key: "k");
        }

        (await _node.Http.BodiesOf("/v1/queues/jobs")).Length.ShouldBe(2);
        await using IConnection client = await Cluster.LogInAsync("", Token("ada", groups: "shop-team"));
        await client.UpdateSecretAsync(Token("ada", minutes: 20, groups: "shop-team"), "it expires");
        (await Should.ThrowAsync<OperationInterruptedException>(
            client.UpdateSecretAsync(Token("bob", groups: "shop-team"), "no"))).Message
                .ShouldContain("another user, or to another person");
    }

    [Fact]
    public async Task Keys_rotate_while_a_client_publishes()
    {
        await StartAsync();
        await using IConnection client = await Cluster.LogInAsync("", Token("shop"));
        IChannel channel = await client.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("jobs");

        _published = [0, 1];
        await client.UpdateSecretAsync(Token("shop", key: 1), "the first use of the new key");
        await channel.BasicPublishAsync("", "jobs", new byte[1]);
        (await WhoAmI(Token(key: 0))).Status.ShouldBe(200);

        _published = [1];
        _keyClock.Advance(TimeSpan.FromMinutes(5));
        await Eventually.TrueAsync(async () => (await WhoAmI(Token(key: 0))).Status == 401, () => "the old key still works");
        (await WhoAmI(Token(key: 1))).Status.ShouldBe(200);
        await channel.BasicPublishAsync("", "jobs", new byte[1]);
    }

    [Fact]
    public async Task Unknown_keys_cause_at_most_one_request_to_the_provider_in_a_second()
    {
        await StartAsync();
        long began = Stopwatch.GetTimestamp();
        int before = _fetches;

        await Task.WhenAll(Enumerable.Range(0, 10).Select(async client =>
        {
            for (int i = 0; i < 3; i++)
            {
                await _node.TryAsync($"192.0.2.{client}", "", Token(key: 1));
            }
        }));

        (_fetches - before).ShouldBeInRange(3, 1 + (int)Math.Ceiling(Stopwatch.GetElapsedTime(began).TotalSeconds));
    }

    [Theory]
    [InlineData("is down")]
    [InlineData("sends an error as its keys")]
    [InlineData("names another issuer")]
    public async Task A_node_keeps_its_keys_while_the_provider(string fault)
    {
        await StartAsync();
        await WhoAmI(Token());

        (_isDown, _published) = (fault == "is down", [1]);
        _otherKeys = fault == "sends an error as its keys" ? """{"error":"busy"}""" : null;
        _otherIssuer = fault == "names another issuer" ? "https://other.example" : null;

        (await WhoAmI(Token(key: 1, issuer: _otherIssuer))).Status.ShouldBe(401);
        (await WhoAmI(Token())).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("""{"keys":[]}""")]
    [InlineData("""{"keys":null}""")]
    [InlineData("""{"keys":[null,{"kty":"RSA","n":1}]}""")]
    [InlineData("{}")]
    [InlineData("""{"keys":[{"kty":"RSA","use":"enc","n":"AQAB","e":"AQAB"},{"kty":"new"},{"kty":"RSA","kid":"0"}]}""")]
    public async Task A_provider_without_a_usable_key_has_withdrawn_all_keys(string keys)
    {
        await StartAsync();
        (await WhoAmI(Token())).Status.ShouldBe(200);

        _otherKeys = keys;

        (await StatusAsync(key: 1)).ShouldBe(401);
        (await StatusAsync(key: 0)).ShouldBe(401);
        _otherKeys = null;
        (await StatusAsync(key: 0)).ShouldBe(200);

        async Task<int> StatusAsync(int key) =>
            (await _keyClock.AdvanceUntilAsync(WhoAmI(Token(key: key)), TimeSpan.FromSeconds(1))).Status;
    }

    [Fact]
    public async Task Only_access_tokens_without_critical_extensions_log_in()
    {
        await StartAsync();
        foreach (string type in "JWT jwt at+jwt at+JWT application/at+jwt application/jwt Bearer JOSE".Split(' '))
        {
            string token = Token(header: $$"""{"typ":"{{type}}","x":1}""", moreClaims: """{"typ":"Bearer","events":["read"]}""");
            (await WhoAmI(token)).Status.ShouldBe(200, type);
        }

        string[] headers =
        [
            """{"typ":"logout+jwt"}""", """{"typ":"application/Logout+JWT"}""", """{"typ":"secevent+jwt"}""",
            """{"typ":"id_token+jwt"}""", """{"typ":["logout+jwt"]}""", """{"crit":["x"],"x":1}""", """{"crit":"x"}""",
            """{"crit":[]}""",
        ];
        string[] claims = ["""{"events":{"logout":{}}}""", """{"typ":"Logout"}""", """{"typ":"Refresh"}"""];
        foreach (string header in headers)
        {
            (await WhoAmI(Token(header: header))).Status.ShouldBe(401, header);
        }

        foreach (string claim in claims)
        {
            (await WhoAmI(Token(moreClaims: claim))).Detail.ShouldContain("not an access token");
        }
    }

    [Fact]
    public async Task Other_claims_can_name_the_person_and_the_groups()
    {
        await StartAsync(Groups, change: settings => settings with { UserClaim = "groups", GroupClaim = "sub" });

        (await WhoAmI(Token("shop-team", groups: "ada"))).ShouldRespond(
            200, $$"""{"user":"shop","role":"none","person":"ada","permissions":{{AllOfShop}}}""");
    }

    [Fact]
    public async Task A_node_without_keys_is_unavailable_for_tokens_and_counts_no_failed_login()
    {
        _isDown = true;
        await StartAsync();

        Reply[] replies = await Task.WhenAll(Enumerable.Range(0, 40).Select(i => WhoAmI(Token($"user{i}"))));

        replies.ShouldAllBe(reply => reply.Status == 503 && reply.Reason == "no-provider-keys");
        (await _node.As("ada").Get("/v1/whoami")).Status.ShouldBe(200);
        _isDown = false;
        (await WhoAmI(Token())).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("console")]
    [InlineData(null)]
    public async Task Only_a_console_with_a_client_id_learns_of_the_provider_and_may_connect_to_it(string? clientId)
    {
        await StartAsync(change: settings => settings with { ClientId = clientId, Scopes = "openid groups" });
        await WhoAmI(Token());

        JsonElement file = (await _node.With(null).Get("/console/sign-in.json")).Json;
        string policy = (await _node.With(null).Get("/console/")).Headers["Content-Security-Policy"];

        (file.GetProperty("issuer").GetString(), file.GetProperty("clientId").GetString(), file.GetProperty("scopes").GetString())
            .ShouldBe(clientId is null ? default : (Issuer, clientId, "openid groups"));
        policy.ShouldContain(
            clientId is null ? "connect-src 'self';" : $"connect-src 'self' {Issuer} https://tokens.example:443;");
    }

    private static object PublicKeyOf(int id)
    {
        RSAParameters key = Keys[id].ExportParameters(includePrivateParameters: false);
        (string n, string e) = (Base64Url.EncodeToString(key.Modulus), Base64Url.EncodeToString(key.Exponent));
        return new { kty = "RSA", kid = $"{id}", use = "sig", n, e };
    }

    private static string Encode(object value) => Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(value));

    private static string EncodeWith(string json, IEnumerable<KeyValuePair<string, object?>> fields) =>
        Encode(fields.Concat(JsonSerializer.Deserialize<Dictionary<string, object?>>(json)!).ToDictionary());

    private async Task StartAsync(UserOfGroup[]? groups = null, Func<OpenIdSettings, OpenIdSettings>? change = null)
    {
        var settings = new OpenIdSettings { Issuer = Issuer, Audience = "raftmq", Groups = groups ?? [] };
        settings = change?.Invoke(settings) ?? settings;
        _node = await SecuredService.StartAsync(
            options => options with { OpenId = OpenIdProvider.Start(settings, _keyClock, NullLogger.Instance) });
        await _node.AddUserAsync("ada", "monitor");
        await _node.AddUserAsync("shop");
        await _node.PermitAsync("shop", ".*", ".*", ".*");
    }

    private Task<Reply> WhoAmI(string token) => _node.With(token).Get("/v1/whoami");

    private string Token(
        string user = "ada", string audience = "raftmq", string? issuer = null, int? minutes = 10, int key = 0,
        object? groups = null, int validInMinutes = -120, string header = "{}", string moreClaims = "{}", int? keyId = null)
    {
        Dictionary<string, object?> claims = new()
        {
            ["iss"] = issuer ?? Issuer,
            ["aud"] = audience,
            ["sub"] = user,
            ["exp"] = minutes is null ? null : DateTimeOffset.UtcNow.AddMinutes(minutes.Value).ToUnixTimeSeconds(),
            ["nbf"] = DateTimeOffset.UtcNow.AddMinutes(validInMinutes).ToUnixTimeSeconds(),
            ["groups"] = groups,
        };
        string signed = EncodeWith(header, [new("alg", "RS256"), new("kid", $"{keyId ?? key}")]) + "."
            + EncodeWith(moreClaims, claims.Where(claim => claim.Value is not null));
        byte[] signature =
            Keys[key].SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }
}
