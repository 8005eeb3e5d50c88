using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Security;
using RaftMQ.Testing.Http;

namespace RaftMQ.Http.Tests.Users;

/// <summary>Tokens of an OpenID Connect provider on a port of this machine.</summary>
public sealed class OpenIdLoginTests : IAsyncLifetime
{
    private static readonly RSA _key = RSA.Create(2048);
    private static readonly RSA _foreignKey = RSA.Create(2048);

    private WebApplication _provider = null!;
    private SecuredService _node = null!;

    private string Issuer => _provider.Urls.First();

    public async ValueTask InitializeAsync()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        _provider = builder.Build();
        _provider.Urls.Add("http://127.0.0.1:0");
        RSAParameters key = _key.ExportParameters(includePrivateParameters: false);
        (string n, string e) = (Base64Url.EncodeToString(key.Modulus), Base64Url.EncodeToString(key.Exponent));
        _provider.MapGet(
            "/.well-known/openid-configuration", () => Results.Json(new { issuer = Issuer, jwks_uri = Issuer + "/keys" }));
        _provider.MapGet("/keys", () => Results.Json(new { keys = new[] { new { kty = "RSA", kid = "1", use = "sig", n, e } } }));
        await _provider.StartAsync();
        var settings = new OpenIdSettings { Issuer = Issuer, Audience = "raftmq" };
        _node = await SecuredService.StartAsync(
            options => options with { VerifyOpenId = OpenIdProvider.VerifierOf(settings, NullLogger.Instance) });
        await _node.AddUserAsync("ada", "monitor");
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _provider.DisposeAsync();
    }

    [Fact]
    public async Task A_valid_token_logs_in_as_its_user_until_it_expires()
    {
        string token = Token();

        (await _node.With(token).Get("/v1/whoami")).ShouldRespond(200, """{"user":"ada","role":"monitor"}""");
        (await _node.TryAsync("192.0.2.1", "", token)).ShouldBe("ok");
        _node.Clock.AdvanceTo(TimeSpan.FromMinutes(11));
        (await _node.With(token).Get("/v1/whoami")).Status.ShouldBe(401);
    }

    [Fact]
    public async Task All_other_tokens_are_refused()
    {
        string[] parts = Token().Split('.');
        Dictionary<string, string> tokens = new()
        {
            ["unknown user"] = Token(user: "eve"),
            ["guest"] = Token(user: "guest"),
            ["node"] = Token(user: "raftmq-node"),
            ["other audience"] = Token(audience: "wiki"),
            ["other issuer"] = Token(issuer: "https://other.example"),
            ["expired"] = Token(minutes: -1),
            ["foreign key"] = Token(key: _foreignKey),
            ["changed"] = $"{parts[0]}.{Token(user: "admin").Split('.')[1]}.{parts[2]}",
            ["unsigned"] = $"{Encode(new { alg = "none" })}.{parts[1]}.",
            ["no JSON"] = "eyJ.a.b",
        };
        foreach ((string name, string token) in tokens)
        {
            (await _node.With(token).Get("/v1/whoami")).Status.ShouldBe(401, name);
        }
    }

    [Fact]
    public async Task A_provider_that_is_down_refuses_its_tokens_and_nothing_else()
    {
        string token = Token();
        await _provider.StopAsync(TestContext.Current.CancellationToken);

        (await _node.With(token).Get("/v1/whoami")).Status.ShouldBe(401);
        (await _node.As("ada").Get("/v1/whoami")).Status.ShouldBe(200);
    }

    private string Token(
        string user = "ada", string audience = "raftmq", string? issuer = null, int minutes = 10, RSA? key = null)
    {
        long exp = DateTimeOffset.UtcNow.AddMinutes(minutes).ToUnixTimeSeconds();
        string signed = Encode(new { alg = "RS256", kid = "1" }) + "."
            + Encode(new { iss = issuer ?? Issuer, aud = audience, sub = user, exp });
        byte[] signature =
            (key ?? _key).SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return $"{signed}.{Base64Url.EncodeToString(signature)}";
    }

    private static string Encode(object value) => Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(value));
}
