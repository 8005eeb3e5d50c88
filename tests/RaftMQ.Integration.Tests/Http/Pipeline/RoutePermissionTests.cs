using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http;
using RaftMQ.Http.Pipeline;
using RaftMQ.Http.Previews;
using RaftMQ.Queues.Users;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Pipeline;

/// <summary>Every route with every kind of credentials.</summary>
public sealed class RoutePermissionTests
{
    private static readonly string[] AllRoutes =
        [.. Routes.All.Concat(Routes.Management).Select(route => $"{route.Method} {route.Path}")];

    /// <summary>Requests that are permitted, but name something that is not there or may not change.</summary>
    private static readonly string[] Unsuccessful =
    [
        "GET /healthz/standby",
        "PUT /api/cluster-name", "GET /api/nodes/{node}/memory", "GET /api/global-parameters/{parameter}",
        "PUT /api/global-parameters/{parameter}", "DELETE /api/global-parameters/{parameter}",
        "PUT /api/parameters/{component}/{vhost}/{parameter}", "DELETE /api/parameters/{component}/{vhost}/{parameter}",
        "GET /api/health/checks/port-listener/{port}",
        "GET /api/health/checks/node-is-quorum-critical", "GET /api/health/checks/node-is-mirror-sync-critical",
        "GET /api/nodes/{node}", "GET /api/connections/{connection}", "GET /api/connections/{connection}/channels",
        "DELETE /api/connections/{connection}", "DELETE /v1/vhosts/{vhost}", "DELETE /api/vhosts/{vhost}", "PUT /v1/users/{user}",
        "DELETE /v1/connections/{connection}", "DELETE /v1/connections/{connection}/channels/{channel}",
        "GET /api/channels/{channel}", "GET /api/connections/{connection}/sessions",
    ];

    private readonly RouteSamples _samples = new();

    /// <summary>Requests that only read share a node.</summary>
    public static TheoryData<string> Groups =>
        ["GET", .. AllRoutes.Where(route => !route.StartsWith("GET ", StringComparison.Ordinal))];

    [Fact]
    public void The_test_has_exactly_the_routes_of_a_node() => ExpectedAccess.Routes.Keys.ShouldBe(AllRoutes, ignoreOrder: true);

    [Fact]
    public void A_node_with_a_route_without_a_requirement_does_not_start()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore();
        using WebApplication app = builder.Build();
        app.MapRead("/v1/new", _ => Task.CompletedTask);

        Should.Throw<InvalidOperationException>(() => app.Complete())
            .Message.ShouldContain("GET /v1/new");
    }

    [Theory]
    [MemberData(nameof(Groups))]
    public async Task Each_gets_the_expected_response_and_a_refusal_changes_nothing(string group)
    {
        await using SecuredService node = await SecuredService.StartAsync(options =>
            options with { MaxFailedLogins = 9_999, MaxFailedLoginsPerAddress = 9_999, MaxFailedLoginsPerUser = 9_999 });
        await _samples.FillAsync(node);
        foreach (string route in AllRoutes.Where(route => route == group || route.Split(' ')[0] == group))
        {
            string[] permitted = ExpectedAccess.Routes[route].Permitted;
            (ulong, ulong) before = node.Http.Node.State;
            foreach (string credential in ExpectedAccess.AllCredentials.Except(permitted))
            {
                int expected = ExpectedAccess.Invalid.Split(' ').Contains(credential) ? 401 : 403;
                (await _samples.SendAsync(node, route, credential)).Status.ShouldBe(expected, $"{route} with {credential}");
            }

            node.Http.Node.State.ShouldBe(before, route);
            node.Http.Node.Changes.ShouldBeEmpty(route);

            // The first permitted user must succeed. This shows that the other users were refused for their permissions.
            Reply first = await _samples.SendAsync(node, route, permitted[0]);
            (first.Status < 300).ShouldBe(!Unsuccessful.Contains(route), $"{route}: {first.Status} {first.Body}");
            foreach (string credential in permitted)
            {
                (await _samples.SendAsync(node, route, credential)).Status
                    .ShouldNotBeOneOf([401, 403, 500], $"{route} with {credential}");
            }
        }
    }

    [Fact]
    public async Task A_dry_run_needs_the_permissions_of_its_change_and_changes_nothing()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await _samples.FillAsync(node);
        string[] routes =
        [
            .. HttpApi.Routes.Where(route => DryRun.IsAllowedBy(route.Metadata))
                .Select(route => $"{RouteConventions.MethodsOf(route)[0]} {RouteConventions.PathOf(route)}"),
            .. AllRoutes.Where(route => route.Contains("/api/previews/", StringComparison.Ordinal)),
        ];
        routes.Length.ShouldBeGreaterThan(20);
        (ulong, ulong) before = node.Http.Node.State;
        foreach (string route in routes)
        {
            string[] permitted = ExpectedAccess.Routes[route].Permitted;
            foreach (string credential in ExpectedAccess.AllCredentials.Except(ExpectedAccess.Invalid.Split(' ')))
            {
                Reply reply = await _samples.SendAsync(node, route, credential, "?dryRun=true");
                int expected = !permitted.Contains(credential) ? 403 : Unsuccessful.Contains(route) ? 400 : 200;
                (reply.Status, reply.Header("Content-Type") == PreviewResponse.MediaType)
                    .ShouldBe((expected, expected == 200), $"{route} with {credential}: {reply.Body}");
            }

            node.Http.Node.State.ShouldBe(before, route);
        }
    }

    [Fact]
    public async Task The_metrics_port_serves_the_metrics_without_a_login_and_no_other_route()
    {
        IPEndPoint port = FreePorts.TakeAddress();
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with
        {
            Listeners = [.. plan.Listeners, new Listener(ListenerKind.Metrics, port)],
            MetricsEnabled = true,
            RabbitMqMetrics = true,
        });
        await using var node = new Service(cluster);
        await node.Put("/v1/queues/jobs");
        using var client = new HttpClient { BaseAddress = new Uri($"http://{port}") };
        string[] paths = [.. AllRoutes.Select(route => RouteSamples.Parameter().Replace(route.Split(' ')[1], "jobs")).Distinct()];
        string[] odd = ["/", "/console", "/metrics/", "/METRICS", "/metrics/../v1/users", "/metrics/%2E%2E/v1/users"];

        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        List<string> found = [];
        foreach (string path in paths.Union(odd))
        {
            foreach (string method in new[] { "GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS" })
            {
                var url = new Uri($"http://{port}{path}", asWritten);
                using var request = new HttpRequestMessage(new HttpMethod(method), url);
                using HttpResponseMessage response = await client.SendAsync(request, TestContext.Current.CancellationToken);
                response.Headers.ConnectionClose.ShouldBe(true);
                found.AddRange(response.StatusCode == HttpStatusCode.NotFound ? [] : [$"{method} {path} {response.StatusCode}"]);
            }
        }

        string[] open = ["/metrics", "/metrics/per-object", "/metrics/detailed"];
        found.ShouldBe(open.SelectMany(path => new[] { $"GET {path} OK", $"HEAD {path} OK" }), ignoreOrder: true);
        await node.Put("/v1/users/guest", """{"password": "no longer guest", "role": "admin"}""");
        (await node.Get("/metrics")).Status.ShouldBe(401);
        (await client.GetStringAsync("/metrics/per-object", TestContext.Current.CancellationToken)).ShouldContain("\"jobs\"");
    }

    [Fact]
    public async Task The_login_of_the_metrics_port_is_a_monitor_even_if_an_administrator_has_its_name()
    {
        await using Service node = await Service.StartAsync();
        var caller = new Caller(node.Broker, Login.MetricsPort, IPAddress.Loopback);
        await node.Put($"/v1/users/{caller.Login.User}", """{"role": "admin"}""");
        string all = """{"configure": ".*", "write": ".*", "read": ".*"}""";
        node.Login = "guest:guest";
        (await node.Put($"/api/permissions/%2F/{caller.Login.User}", all)).Status.ShouldBe(201);

        (caller.Role, caller.MayUse(0)).ShouldBe((UserRole.Monitor, false));
    }
}
