using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Startup;

/// <summary>A node whose addresses or certificates cannot be used when it starts, for example after a reboot.</summary>
public sealed class StartRetryTests : NodeProcessTestBase
{
    [Fact, Slow]
    public async Task A_node_waits_for_a_client_port_in_use()
    {
        using var other = new TcpListener(IPAddress.Loopback, ClientPort);
        other.Start();

        ConfigurationFile file = ServeFile();
        Process node = Start("serve", "--config", file.Path);

        (await UntilLogged(node, LogEvent.WaitingToStart)).ShouldContain($"{ClientPort}");
        Directory.Exists(Path.Combine(file.Folder, "data")).ShouldBeFalse();
        other.Stop();
        await UntilLeader();
    }

    [Fact, Slow]
    public async Task A_node_waits_for_a_peer_port_used_by_an_outgoing_connection()
    {
        using var far = new TcpListener(IPAddress.Loopback, 0);
        far.Start();
        using var connection = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

        // Without a bind, Linux may give the same port to connections of other tests, which would keep it for a minute.
        connection.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        connection.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, false);
        await connection.ConnectAsync(far.LocalEndpoint, Cancelled);
        int port = ((IPEndPoint)connection.LocalEndPoint!).Port;

        Process node = Start("serve", "--config", FileOf($$"""
            {"nodeId": 1, "dataFolder": "data",
             "members": [{"node": 1, "client": "127.0.0.1:{{ClientPort}}", "peer": "127.0.0.1:{{port}}"}]}
            """).Path);

        (await UntilLogged(node, LogEvent.WaitingToStart)).ShouldContain($"{port}");

        // A reset, so that the port does not stay in TIME_WAIT.
        connection.LingerState = new LingerOption(enable: true, seconds: 0);
        connection.Dispose();
        await UntilLeader();
    }

    [Fact, Slow]
    public async Task A_node_waits_for_a_clock_that_is_behind_its_certificate_until_it_is_stopped()
    {
        ConfigurationFile file = ServeFile();
        var authority = new TestAuthority { IssuedStartDays = 1 };
        string folder = authority.WriteFolder(Path.Combine(file.Folder, "tls"), authority.Node());

        Process node = Start("serve", "--config", file.Path, "--tls-folder", folder);

        (await UntilLogged(node, LogEvent.WaitingToStart))
            .ShouldContain(Wording.Of("check the clock of this machine", "CertificateSet.cs"));
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
    }

    [Theory, Slow]
    [InlineData("192.0.2.1")]
    [InlineData("unknown.invalid")]
    public async Task A_node_waits_for_an_address_that_the_machine_does_not_have_yet(string host)
    {
        string file = FileOf($$"""
            {"nodeId": 1, "dataFolder": "data",
             "members": [{"node": 1, "client": "{{host}}:{{ClientPort}}", "peer": "{{host}}:{{PeerPort}}"}]}
            """).Path;

        Process node = Start("serve", "--config", file, "--allow-insecure");

        (await UntilLogged(node, LogEvent.WaitingToStart)).ShouldContain(host);
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
    }
}
