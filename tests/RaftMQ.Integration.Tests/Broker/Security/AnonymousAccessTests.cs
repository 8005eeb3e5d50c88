using System.Net;
using RaftMQ.Client;
using RaftMQ.Client.Login;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>When a client without credentials, or with those of the guest, is an administrator.</summary>
public sealed class AnonymousAccessTests
{
    private const string Boss = """{"password": "correct horse", "role": "admin"}""";

    [Theory]
    [InlineData("Forwarded")]
    [InlineData("x-forwarded-for")]
    [InlineData("X-Forwarded-Proto")]
    [InlineData("X-Forwarded-Anything")]
    [InlineData("X-Real-IP")]
    [InlineData("Via")]
    public async Task A_request_through_a_proxy_is_not_from_this_machine(string header)
    {
        await using Service node = await Service.StartAsync();
        await node.Put("/v1/users/boss", Boss);
        using var proxy = new HttpClient { BaseAddress = node.Cluster.Urls[0] };
        proxy.DefaultRequestHeaders.TryAddWithoutValidation(header, "127.0.0.1");

        HttpStatusCode[] statuses =
            [await GetAsync(null, ""), await GetAsync("guest", "guest"), await GetAsync("boss", SecuredService.Password)];

        statuses.ShouldBe([HttpStatusCode.Unauthorized, HttpStatusCode.Unauthorized, HttpStatusCode.OK]);
        (await node.Get("/v1/users")).Status.ShouldBe(200);

        async Task<HttpStatusCode> GetAsync(string? user, string password)
        {
            proxy.DefaultRequestHeaders.Authorization = user is null ? null : ClientCredentials.Basic(user, password);
            using HttpResponseMessage response = await proxy.GetAsync("/v1/users", TestContext.Current.CancellationToken);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task By_default_only_the_probes_and_our_own_clients_need_no_credentials()
    {
        await using TestCluster cluster =
            await TestCluster.StartWithAsync(1, plan => plan with { Access = plan.Access with { Policy = new() } });
        await using var node = new Service(cluster);
        using var proxy = new HttpClient { BaseAddress = cluster.Urls[0], DefaultRequestHeaders = { { "Via", "1.1 proxy" } } };

        foreach (string path in (string[])["/v1/backup", "/v1/whoami", "/topic", "/api/overview", "/metrics"])
        {
            (await node.Get(path)).Status.ShouldBe(401, path);
        }

        node.Broker.AllowsAnonymous.ShouldBeFalse();
        (await node.Get("/healthz/ready")).Status.ShouldBe(200);
        (await node.Get("/status")).Status.ShouldBe(200);
        (await proxy.GetAsync("/status", TestContext.Current.CancellationToken)).StatusCode.ShouldBe(HttpStatusCode.Unauthorized);
        (await Commands.RunAsync("user", "list", "--url", $"{cluster.Urls[0]}")).Code.ShouldBe(0);
        await (await cluster.ConnectAsync()).DisposeAsync();
        using var client = new RaftMQClient(new() { Nodes = cluster.Urls });
        await client.CreateQueueAsync("jobs");
    }
}
