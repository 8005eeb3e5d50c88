using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using RaftMQ.Contracts;

namespace RaftMQ.Cluster.Tests.Security;

/// <summary>Three real nodes with TLS on all ports.</summary>
public sealed class TlsClusterTests
{
    private static readonly byte[] AmqpHeader = "AMQP\0\0\t\u0001"u8.ToArray();

    [Fact, Slow]
    public async Task Clients_connect_with_a_valid_certificate_or_none_and_a_third_node_joins_over_https()
    {
        using ServeCluster cluster = await ServeCluster.StartWithTlsAsync(3, initialMembers: 2);

        // Nothing listens at this address for joining, so the node must ask the other members of its file.
        cluster.WriteConfiguration(3, 3, joinsAt: 3, members: [1, 2, 3]);
        cluster.Start(3);
        (int code, string output) = await cluster.OperateAsync(1, ["add", "3", .. cluster.AddressesOf(3)]);
        code.ShouldBe(0, output + cluster.Outputs());
        NodeClient leader = await cluster.LeaderAsync(allMembers: true);

        await CheckCertificatesAsync(cluster);
        await CheckAmqpAsync(cluster);
        NodeClient follower = cluster.Nodes.First(node => node != leader);
        string large = new('m', 900_000);
        (await follower.CreateAsync("orders")).IsDone.ShouldBeTrue();
        (await follower.PublishAsync("orders", large)).IsDone.ShouldBeTrue();
        (await leader.PopAsync("orders")).Message.ShouldBe(large);
        NodeResponse report = await leader.SendAsync(HttpMethod.Get, "/v1/node", null, null);
        report.Body.As<NodeReport>().CertificateDaysLeft.ShouldBe(729);
        (await CurlAsync($"http://{cluster.MachineOf(1).PlainClient}/healthz/live")).ShouldBe("200");
        (await CurlAsync($"http://{cluster[1].Address}/healthz/live")).ShouldBe("400");
        cluster.Process(1).Output.LinesOf(LogEvent.Listening).First().ShouldContain($"https://{cluster[1].Address}");
        cluster.Process(1).Output.LinesOf(LogEvent.ProtocolListening)
            .ShouldContain(line => line.Contains($"amqps://{cluster.MachineOf(1).Amqp}"));
        cluster.Outputs().ShouldNotContain(cluster.Certificates.AdminPassword);
    }

    [Fact, Slow(Tier.Full)]
    public async Task Certificates_are_renewed_and_the_authority_is_replaced_without_a_failed_request()
    {
        using ServeCluster cluster = await ServeCluster.StartWithTlsAsync();
        (await cluster[1].CreateAsync("orders")).IsDone.ShouldBeTrue();
        string old = Path.Combine(cluster.Certificates.Secrets, "..", "old");
        await cluster.Certificates.RunAsync("client", "shop");
        Directory.Move(Path.Combine(cluster.Certificates.Secrets, "clients", "shop"), old);
        using var stop = new CancellationTokenSource();
        Task<int[]> load = Task.WhenAll(cluster.Nodes.Select(node => Task.Run(() => PublishAsync(node, stop.Token))));

        await RenewAllAsync(cluster);
        await cluster.Certificates.RunAsync("authority", "add");
        await CopyToAllAsync(cluster);
        await RenewAllAsync(cluster);
        (await CurlAsync(cluster, old)).ShouldBe("200");
        await cluster.Certificates.RunAsync("client", "admin");
        await cluster.Certificates.RunAsync("authority", "remove-old");
        await CopyToAllAsync(cluster);
        (await CurlAsync(cluster, old)).ShouldBe("000");

        await stop.CancelAsync();
        (await load).ShouldAllBe(published => published > 10);

        // On a busy disk a copy may pause so long that a node warns of the unfinished files.
        cluster.Outputs().LinesOf(LogEvent.CertificatesNotRenewed)
            .ShouldAllBe(line => line.Contains(Wording.Of("; copy ", "CertificateSet.cs")));

        // The connections between the nodes are older than the change. A restart opens new ones.
        await cluster.StopAsync(2);
        cluster.Start(2);
        await cluster.UntilCaughtUpAsync(2);
        await cluster.UntilEqualAsync();
    }

    private static async Task<int> PublishAsync(NodeClient node, CancellationToken stop)
    {
        int published = 0;
        for (; !stop.IsCancellationRequested; published++)
        {
            NodeResponse response = await node.PublishAsync("orders", "m");
            response.Status.ShouldBe(HttpStatusCode.OK, response.Body);
        }

        return published;
    }

    private static async Task RenewAllAsync(ServeCluster cluster)
    {
        await Task.WhenAll(cluster.Nodes.Select(node => cluster.Certificates.RunAsync("node", $"n{node.Id}")));
        await CopyToAllAsync(cluster);
        foreach (NodeClient node in cluster.Nodes)
        {
            (await cluster.Certificates.IsInUseAsync(node.Id, node.Address)).ShouldBeTrue();
        }
    }

    /// <summary>Gives the new files to one node after the other, and then to the client.</summary>
    private static async Task CopyToAllAsync(ServeCluster cluster)
    {
        foreach (NodeClient node in cluster.Nodes)
        {
            int Renewals() => cluster.Process(node.Id).Output.AsSpan().Count("use the new certificates");
            int before = Renewals();
            cluster.Certificates.CopyToNode(node.Id);
            await Eventually.TrueAsync(() => Renewals() > before, cluster.Outputs);
        }

        cluster.Certificates.ReloadClient();
    }

    private static async Task CheckCertificatesAsync(ServeCluster cluster)
    {
        var authority = cluster.Certificates.LoadAuthority();
        (X509Certificate2? Own, bool IsServed)[] clients =
        [
            (authority.Client("shop"), true), (null, true), (authority.Client("shop", days: -1), false),
            (new TestAuthority().Node(), false),
        ];
        foreach ((X509Certificate2? own, bool isServed) in clients)
        {
            string? folder = own is null ? null
                : authority.WriteFolder(Path.Combine(cluster.Certificates.Secrets, "..", "client"), own);
            (await CurlAsync(cluster, folder)).ShouldBe(isServed ? "200" : "000");

            using var http = new HttpClient(new SocketsHttpHandler { SslOptions = authority.ClientOptions(own) });
            Exception? refusal = await Record.ExceptionAsync(
                () => http.GetStringAsync(new Uri(cluster[1].Url, "/healthz/live")));
            (refusal?.GetType()).ShouldBe(isServed ? null : typeof(HttpRequestException));
        }
    }

    private static async Task CheckAmqpAsync(ServeCluster cluster)
    {
        await using SslStream without = await cluster.Certificates.OpenAsync(cluster.MachineOf(1).Amqp!);
        await using SslStream with =
            await cluster.Certificates.OpenAsync(cluster.MachineOf(1).Amqp!, new SslApplicationProtocol("amqp"));
        using var plain = new TcpClient("127.0.0.1", cluster.MachineOf(1).PlainAmqp!.Port);
        with.NegotiatedApplicationProtocol.ToString().ShouldBe("amqp");
        foreach (Stream stream in new Stream[] { without, with, plain.GetStream() })
        {
            await stream.WriteAsync(AmqpHeader);
            byte[] response = new byte[11];
            await stream.ReadExactlyAsync(response).AsTask().WaitAsync(Eventually.Patience);
            response[7..].ShouldBe([0, 10, 0, 10], "connection.start");
        }
    }

    private static Task<string> CurlAsync(ServeCluster cluster, string? folder) => CurlAsync(
    [
        $"{cluster[1].Url}healthz/live", "--cacert", cluster.Certificates.AuthorityFile,
        .. folder is null ? Array.Empty<string>() : ["--cert", $"{folder}/tls.crt", "--key", $"{folder}/tls.key"],
    ]);

    /// <returns>The status of the response; 000 if there is no response.</returns>
    private static async Task<string> CurlAsync(params string[] arguments)
    {
        string[] all = ["-s", "-m", "30", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", .. arguments];
        return (await Shell.RunOtherAsync("curl", all)).Output;
    }
}
