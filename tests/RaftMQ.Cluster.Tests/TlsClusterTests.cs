using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using RaftMQ.Server.Tests.Security;

namespace RaftMQ.Cluster.Tests;

/// <summary>Three real nodes with TLS on all ports.</summary>
[Collection("cluster")]
public sealed class TlsClusterTests
{
    private static readonly byte[] AmqpHeader = "AMQP\0\0\t\u0001"u8.ToArray();

    [CiFact]
    public async Task Clients_connect_with_a_valid_certificate_or_none_and_a_third_node_joins_over_https()
    {
        using SecureCluster secure = await SecureCluster.StartAsync(3, initialMembers: 2);
        ServeCluster cluster = secure.Serve;
        cluster.Start(3);
        (int code, string output) = await cluster.OperateAsync(1, ["add", "3", .. cluster.AddressesOf(3)]);
        code.ShouldBe(0, output + cluster.Outputs());
        Node leader = await cluster.LeaderAsync(allMembers: true);

        await CheckCertificatesAsync(secure);
        await CheckAmqpAsync(secure);
        Node follower = cluster.Nodes.First(node => node != leader);
        string large = new('m', 900_000);
        (await follower.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await follower.PublishAsync("orders", large)).IsDone.ShouldBeTrue();
        (await leader.PopAsync("orders")).Message.ShouldBe(large);
        Answer report = await leader.SendAsync(HttpMethod.Get, "/v1/node", null, null);
        ((int)JsonNode.Parse(report.Body)!["certificateDaysLeft"]!).ShouldBe(729);
        (await CurlAsync($"http://{secure.PlainHttpOf(1)}/healthz/live")).ShouldBe("200");
        (await CurlAsync($"http://{cluster[1].Address}/healthz/live")).ShouldBe("400");
        cluster.Outputs().ShouldContain($"clients at https://{cluster[1].Address}");
        cluster.Outputs().ShouldContain($"AMQP clients at amqps://{secure.AmqpsOf(1)}");
        cluster.Outputs().ShouldNotContain(secure.AdminPassword);
    }

    [CiFact]
    public async Task Certificates_are_renewed_and_the_authority_is_replaced_without_a_failed_request()
    {
        using SecureCluster secure = await SecureCluster.StartAsync();
        ServeCluster cluster = secure.Serve;
        (await cluster[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        string old = Path.Combine(secure.Secrets, "..", "old");
        await secure.SecureAsync("client", "shop");
        Directory.Move(Path.Combine(secure.Secrets, "clients", "shop"), old);
        using var stop = new CancellationTokenSource();
        Task<int[]> load = Task.WhenAll(cluster.Nodes.Select(node => Task.Run(() => PublishAsync(node, stop.Token))));

        await RenewAllAsync(secure);
        await secure.SecureAsync("authority", "add");
        await CopyToAllAsync(secure);
        await RenewAllAsync(secure);
        (await CurlAsync(secure, old)).ShouldBe("200");
        await secure.SecureAsync("authority", "remove-old");
        await CopyToAllAsync(secure);
        (await CurlAsync(secure, old)).ShouldBe("000");

        await stop.CancelAsync();
        (await load).ShouldAllBe(published => published > 10);

        // On a busy disk a copy may pause so long that a node warns of the unfinished files.
        cluster.Outputs().Split('\n').Where(line => line.Contains("stay in force") && !line.Contains("; copy ")).ShouldBeEmpty();

        // The connections between the nodes are older than the change. A restart opens new ones.
        await cluster.StopAsync(2);
        cluster.Start(2);
        await cluster.UntilCaughtUpAsync(2);
        await cluster.UntilEqualAsync();
    }

    private static async Task<int> PublishAsync(Node node, CancellationToken stop)
    {
        int published = 0;
        for (; !stop.IsCancellationRequested; published++)
        {
            Answer answer = await node.PublishAsync("orders", "m");
            answer.Status.ShouldBe(HttpStatusCode.OK, answer.Body);
        }

        return published;
    }

    private static async Task RenewAllAsync(SecureCluster secure)
    {
        await Task.WhenAll(secure.Serve.Nodes.Select(node => secure.SecureAsync("node", $"n{node.Id}")));
        await CopyToAllAsync(secure);
        foreach (Node node in secure.Serve.Nodes)
        {
            (await secure.Certificates.IsInUseAsync(node.Id, node.Address)).ShouldBeTrue();
        }
    }

    /// <summary>Gives the new files to one node after the other, and then to the client.</summary>
    private static async Task CopyToAllAsync(SecureCluster secure)
    {
        foreach (Node node in secure.Serve.Nodes)
        {
            int Renewals() => secure.Serve.Process(node.Id).Output.AsSpan().Count("use the new certificates");
            int before = Renewals();
            secure.CopyCertificates(node.Id);
            await Eventually.TrueAsync(() => Renewals() > before, secure.Serve.Outputs);
        }

        secure.ReloadClient();
    }

    private static async Task CheckCertificatesAsync(SecureCluster secure)
    {
        var authority = new TestAuthority(
            X509Certificate2.CreateFromPemFile(secure.AuthorityFile, Path.ChangeExtension(secure.AuthorityFile, "key")));
        (X509Certificate2? Own, bool IsServed)[] clients =
        [
            (authority.Client("shop"), true), (null, true), (authority.Client("shop", days: -1), false),
            (new TestAuthority().Node(), false),
        ];
        foreach ((X509Certificate2? own, bool isServed) in clients)
        {
            string? folder = own is null ? null : authority.WriteFolder(Path.Combine(secure.Secrets, "..", "client"), own);
            (await CurlAsync(secure, folder)).ShouldBe(isServed ? "200" : "000");

            using var http = new HttpClient(new SocketsHttpHandler { SslOptions = authority.ClientOptions(own) });
            Exception? refusal = await Record.ExceptionAsync(
                () => http.GetStringAsync(new Uri(secure.Serve[1].Url, "/healthz/live")));
            (refusal?.GetType()).ShouldBe(isServed ? null : typeof(HttpRequestException));
        }
    }

    private static async Task CheckAmqpAsync(SecureCluster secure)
    {
        await using SslStream without = await secure.OpenAsync(secure.AmqpsOf(1));
        await using SslStream with = await secure.OpenAsync(secure.AmqpsOf(1), new SslApplicationProtocol("amqp"));
        using var plain = new TcpClient("127.0.0.1", secure.PlainAmqpOf(1).Port);
        with.NegotiatedApplicationProtocol.ToString().ShouldBe("amqp");
        foreach (Stream stream in new Stream[] { without, with, plain.GetStream() })
        {
            await stream.WriteAsync(AmqpHeader);
            byte[] answer = new byte[11];
            await stream.ReadExactlyAsync(answer).AsTask().WaitAsync(Eventually.Patience);
            answer[7..].ShouldBe([0, 10, 0, 10], "connection.start");
        }
    }

    private static Task<string> CurlAsync(SecureCluster secure, string? folder) => CurlAsync(
    [
        $"{secure.Serve[1].Url}healthz/live", "--cacert", secure.AuthorityFile,
        .. folder is null ? Array.Empty<string>() : ["--cert", $"{folder}/tls.crt", "--key", $"{folder}/tls.key"],
    ]);

    /// <returns>The status of the answer; 000 if there is no answer.</returns>
    private static async Task<string> CurlAsync(params string[] arguments)
    {
        string[] all = ["-s", "-m", "30", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", .. arguments];
        using Process curl = Process.Start(new ProcessStartInfo("curl", all) { RedirectStandardOutput = true })!;
        return await curl.StandardOutput.ReadToEndAsync();
    }
}
