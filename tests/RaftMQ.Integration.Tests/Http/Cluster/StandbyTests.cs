using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using RabbitMQ.Client;
using RaftMQ.Contracts;
using RaftMQ.Integration.Tests.Cli;
using RaftMQ.Node;
using RaftMQ.Replica.Peers;

namespace RaftMQ.Integration.Tests.Http.Cluster;

/// <summary>What clients and operators see of a standby. Nodes 1 and 2 vote, and node 3 is the standby.</summary>
public sealed class StandbyTests : IAsyncLifetime
{
    private readonly HttpClient _http = new();
    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartWithAsync(3, plan => plan with { MetricsEnabled = true });
        _http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String("guest:guest"u8));
        string peer = _cluster.QueuesOf(1).Status.Membership!.Members[2].PeerAddress;
        await SucceedAsync("cluster remove 3");

        // Node 2 forwards the change to the leader.
        var standby = new { client = _cluster.Urls[2].Authority, peer, standby = true };
        (await _http.PutAsJsonAsync(new Uri(_cluster.Urls[1], "/v1/cluster/members/3"), standby)).EnsureSuccessStatusCode();
        await SucceedAsync($"cluster add 3 --standby --client {standby.client} --peer {peer}");
        await TestCluster.EventuallyAsync(
            () => _cluster.QueuesOf(3).Status is { Leader: not null, Phase: NodePhase.Standby, IsStaleStandby: false });
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_standby_serves_only_its_status_and_backups_until_it_is_promoted()
    {
        foreach (string path in (string[])["/healthz/standby", "/healthz/live", "/v1/node", "/v1/cluster", "/v1/backup"])
        {
            (await ReasonOfAsync(3, path)).ShouldBeNull(path);
        }

        foreach (string path in (string[])["/healthz/ready", "/v1/queues", "/v1/users", "/v1/cluster/limits", "/api/queues"])
        {
            (await ReasonOfAsync(3, path)).ShouldBe("standby", path);
        }

        (await ReasonOfAsync(1, "/healthz/standby")).ShouldBe("not-ready");
        (await GetAsync(3, "/metrics")).ShouldContain("\nraftmq_node_standby 1");
        await Eventually.TrueAsync(async () => !await IsAmqpOpenAsync(), () => "the AMQP port stays open");

        (await SucceedAsync("cluster promote 3 --replaces 2")).ShouldStartWith("done; members: 1, 3;");

        await Eventually.TrueAsync(IsAmqpOpenAsync, () => "the AMQP port stays closed");
        await using IConnection connection = await _cluster.ConnectAsync(3);
        await (await connection.CreateChannelAsync()).QueueDeclareAsync("orders", durable: true, exclusive: false);
        (await SucceedAsync("cluster promote 3")).ShouldStartWith("node 3 is already a voter");
    }

    [Fact]
    public async Task A_standby_lets_its_users_in_when_all_voters_are_lost()
    {
        foreach (string role in (string[])["admin", "monitor"])
        {
            var user = new { password = "a long password", role };
            (await _http.PutAsJsonAsync(new Uri(_cluster.Urls[0], $"/v1/users/{role}"), user)).EnsureSuccessStatusCode();
        }

        await TestCluster.EventuallyAsync(() => _cluster.QueuesOf(3).Status.Accounts.FindUser("monitor") is not null);
        _cluster.Lose(1, _ => true);
        _cluster.Lose(2, _ => true);

        LogIn("admin:a long password");
        (await ReasonOfAsync(3, "/v1/backup")).ShouldBeNull();
        LogIn("admin:a wrong password");
        (await ReasonOfAsync(3, "/v1/backup")).ShouldBe(Reason.NotAuthenticated.Token);
        LogIn("monitor:a long password");
        (await ReasonOfAsync(3, "/v1/cluster")).ShouldBeNull();
        (await _http.GetAsync(new Uri(_cluster.Urls[2], "/v1/backup"))).StatusCode.ShouldBe(HttpStatusCode.Forbidden);

        void LogIn(string login) => _http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(login)));
    }

    [Fact]
    public async Task A_standby_that_restarts_without_a_leader_refuses_a_backup_of_its_old_snapshot()
    {
        await GetAsync(3, "/v1/backup");
        _cluster.Lose(1, message => message.To.Node.Value == 3);
        _cluster.Lose(2, message => message.To.Node.Value == 3);

        using var started = new CancellationTokenSource();
        Task restart = _cluster.Embedded.Nodes[2].RestartAsync(started.Token);
        await TestCluster.EventuallyAsync(() => _cluster.Embedded.Nodes[2].Status is { IsStaleStandby: true });
        await started.CancelAsync();
        await restart.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        (await ReasonOfAsync(3, "/v1/backup")).ShouldBe("not-ready");
        _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("newer:a long password"u8));
        (await ReasonOfAsync(3, "/v1/cluster")).ShouldBe("not-ready");
        _http.DefaultRequestHeaders.Authorization = null;
        _cluster.Lose(1, null);
        _cluster.Lose(2, null);
        await Eventually.TrueAsync(async () => await ReasonOfAsync(3, "/v1/backup") is null, () => "the standby stays stale");
    }

    [Fact]
    public async Task The_leader_shows_the_lag_and_asks_the_standby_nothing()
    {
        int questions = 0;
        _cluster.Lose(1, message => message is PeerRpcMessage { To.Node.Value: 3 } && Interlocked.Increment(ref questions) > 0);
        await TestCluster.EventuallyAsync(() => _cluster.QueuesOf(1).Status.Standbys is [{ LagMs: 0 }]);

        (await SucceedAsync("cluster status")).ShouldMatch(@"\n3     standby .*  lag \d\.\d s");
        (await GetAsync(1, "/metrics")).ShouldContain("\nraftmq_standby_lag_seconds{peer=\"3\"} ");
        JsonElement overview = JsonElement.Parse(await GetAsync(1, "/v1/overview"));
        overview.GetProperty("nodes")[2].GetProperty("role").GetString().ShouldBe("standby");
        overview.GetProperty("problems").EnumerateArray().Select(each => $"{each.GetProperty("code")}").ShouldBe(["two-voters"]);
        JsonElement.Parse(await GetAsync(1, "/api/nodes")).GetArrayLength().ShouldBe(2);
        await GetAsync(1, "/v1/connections");
        await GetAsync(1, "/api/overview");
        questions.ShouldBe(0);
    }

    [Fact]
    public async Task A_standby_that_replaces_a_member_is_refused_at_once()
    {
        var request = new { client = "far:1", peer = "far:2", standby = true, replaces = 1 };

        HttpResponseMessage response = await _http.PutAsJsonAsync(new Uri(_cluster.Urls[0], "/v1/cluster/members/4"), request);

        response.StatusCode.ShouldBe(HttpStatusCode.BadRequest);
        (await response.Content.ReadAsStringAsync()).ShouldContain("a standby cannot replace a member");
    }

    private Task<string> GetAsync(int node, string path) => _http.GetStringAsync(new Uri(_cluster.Urls[node - 1], path));

    private async Task<string?> ReasonOfAsync(int node, string path)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(_cluster.Urls[node - 1], path));
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.IsSuccessStatusCode ? null : response.Headers.GetValues(HeaderNames.Reason).Single();
    }

    private async Task<bool> IsAmqpOpenAsync()
    {
        using var probe = new TcpClient();
        Task connecting = probe.ConnectAsync(IPAddress.Loopback, _cluster.PortOf(3));
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return connecting.IsCompletedSuccessfully;
    }

    private async Task<string> SucceedAsync(string command)
    {
        (int code, string output, string error) =
            await Commands.RunAsync([.. command.Split(' '), "--url", $"{_cluster.Urls[0]}"]);
        code.ShouldBe(0, error);
        return output;
    }
}
