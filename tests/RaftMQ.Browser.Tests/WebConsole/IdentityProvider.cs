using System.Security.Claims;
using Microsoft.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenIddict.Abstractions;
using OpenIddict.Server;
using OpenIddict.Server.AspNetCore;

namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>
/// A real OpenID Connect provider: OpenIddict, without a database. It requires PKCE, and asks only for a name and a group.
/// </summary>
public sealed class IdentityProvider : IAsyncDisposable
{
    public const string ClientId = "raftmq-console";

    private const string Form = """
        <!doctype html><title>Provider</title>
        <form method="post" action="">{0}
        <label>Name <input name="name"></label><label>Group <input name="group"></label>
        <button>Continue</button><button name="deny" value="1">Deny</button></form>
        """;

    private readonly WebApplication _app;

    public IdentityProvider()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddCors().AddOpenIddict().AddServer(server =>
        {
            server.SetIssuer(Issuer).SetAuthorizationEndpointUris("authorize").SetTokenEndpointUris("token")
                .AllowAuthorizationCodeFlow().RequireProofKeyForCodeExchange().AcceptAnonymousClients()
                .AddEphemeralEncryptionKey().AddEphemeralSigningKey().DisableAccessTokenEncryption().EnableDegradedMode()
                .UseAspNetCore().EnableAuthorizationEndpointPassthrough().DisableTransportSecurityRequirement();
            server.AddEventHandler<OpenIddictServerEvents.ValidateAuthorizationRequestContext>(handler =>
                handler.UseInlineHandler(request => Check(request, request.ClientId, request.RedirectUri)));
            server.AddEventHandler<OpenIddictServerEvents.ValidateTokenRequestContext>(handler =>
                handler.UseInlineHandler(request => Check(request, request.ClientId, request.Request.RedirectUri)));
        });
        _app = builder.Build();
        _app.Urls.Add(Issuer);
        _app.UseCors(cors => cors.AllowAnyOrigin());
        _app.UseAuthentication();
        _app.MapMethods("/authorize", ["GET", "POST"], Authorize);
    }

    /// <summary>The name <c>localhost</c> makes the provider another site than the nodes, as in real life.</summary>
    public string Issuer { get; } = $"http://localhost:{FreePorts.TakeAddress().Port}/";

    /// <summary>The audience of the next tokens.</summary>
    public string Audience { get; set; } = "raftmq";

    public TimeSpan Lifetime { get; set; } = TimeSpan.FromHours(1);

    public Task StartAsync() => _app.StartAsync();

    public Task StopAsync() => _app.StopAsync();

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static ValueTask Check(OpenIddictServerEvents.BaseValidatingContext request, string? client, string? redirect)
    {
        if (client != ClientId || redirect?.EndsWith("/console/", StringComparison.Ordinal) != true)
        {
            request.Reject(OpenIddictConstants.Errors.InvalidClient);
        }

        return ValueTask.CompletedTask;
    }

    private IResult Authorize(HttpContext context)
    {
        const string Scheme = OpenIddictServerAspNetCoreDefaults.AuthenticationScheme;
        OpenIddictRequest request = context.GetOpenIddictServerRequest()!;
        if (HttpMethods.IsGet(context.Request.Method))
        {
            string fields = string.Concat(
                request.GetParameters().Select(each => $"<input type=hidden name='{each.Key}' value='{each.Value}'>"));
            return Results.Content(Form.Replace("{0}", fields, StringComparison.Ordinal), "text/html");
        }

        var person = new ClaimsIdentity(Scheme);
        person.SetClaim("sub", (string?)request["name"]).SetClaims("groups", ["staff", (string)request["group"]!])
            .SetScopes(request.GetScopes()).SetResources(Audience).SetAccessTokenLifetime(Lifetime)
            .SetDestinations(_ => [OpenIddictConstants.Destinations.AccessToken]);
        return request.HasParameter("deny") ? Results.Forbid(null, [Scheme]) : Results.SignIn(new(person), null, Scheme);
    }
}
