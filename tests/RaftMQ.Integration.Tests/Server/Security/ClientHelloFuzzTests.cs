using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.RegularExpressions;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Security;

/// <summary>A real node gets changed first messages of TLS on its three ports.</summary>
public sealed class ClientHelloFuzzTests : NodeProcessTestBase
{
    private const byte HandshakeRecord = 22;
    private const int RecordHeaderBytes = 5;
    private const int HelloHeaderBytes = RecordHeaderBytes + 4;
    private const long MaxMemoryBytes = 400 * 1024 * 1024;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly TestAuthority _authority = new();
    private readonly int _amqpPort = FreePorts.Take();

    private int[] Ports => [ClientPort, _amqpPort, PeerPort];

    [Fact, Slow]
    public Task Each_connection_is_closed_and_the_node_continues() => SendAsync(inputs: 300, seed: 1);

    [Fact(Explicit = true)]
    public Task Many_connections_are_closed_and_the_node_continues() => SendAsync(
        int.Parse(Environment.GetEnvironmentVariable("RAFTMQ_INPUTS") ?? "100000", CultureInfo.InvariantCulture),
        Random.Shared.Next());

    private async Task SendAsync(int inputs, int seed)
    {
        Process node = await StartNodeAsync();
        Task<string> log = node.StandardError.ReadToEndAsync(Cancelled);
        byte[][] hellos = [await HelloAsync(SslProtocols.Tls13), await HelloAsync(SslProtocols.Tls12)];
        var random = new Random(seed);
        int continued = 0;
        long began = Stopwatch.GetTimestamp();
        for (int i = 0; i < inputs; i++)
        {
            byte[] input = Changed(hellos[random.Next(hellos.Length)], random);
            continued += FirstByteOfResponse(Ports[i % Ports.Length], input) == HandshakeRecord ? 1 : 0;
        }

        node.Refresh();
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"seed {seed}: {inputs} connections, {inputs / Stopwatch.GetElapsedTime(began).TotalSeconds:0} a second, "
            + $"{continued} got a ServerHello; the node needed at most {node.PeakWorkingSet64 >> 20} MiB");
        continued.ShouldBeInRange(inputs / 50, inputs - (inputs / 50));
        node.PeakWorkingSet64.ShouldBeLessThan(MaxMemoryBytes);
        await ShouldCompleteHandshakesAsync();
        await Stop(node);
        (await EndOf(node)).ShouldBe(0);
        string lines = await log;
        Assert.False(Regex.IsMatch(lines, @"Exception|internal error|\b(error|fatal) "), $"seed {seed}\n{lines}");
    }

    private async Task<Process> StartNodeAsync()
    {
        ConfigurationFile file = FileOf($$"""
            {"nodeId": 1, "dataFolder": "data", "amqpListen": "127.0.0.1:{{_amqpPort}}",
             "members": [{"node": 1, "client": "127.0.0.1:{{ClientPort}}", "peer": "127.0.0.1:{{PeerPort}}"}]}
            """);
        string folder = _authority.WriteFolder(Path.Combine(file.Folder, "tls"), _authority.Node());
        Process node = Start("serve", "--config", file.Path, "--tls-folder", folder);
        await UntilSaid(node, "leader of term");
        return node;
    }

    private async Task ShouldCompleteHandshakesAsync()
    {
        foreach (int port in Ports)
        {
            using var client = new TcpClient("127.0.0.1", port);
            await using var tls = new SslStream(client.GetStream());
            SslClientAuthenticationOptions options = _authority.ClientOptions(_authority.Node());
            await tls.AuthenticateAsClientAsync(options, Cancelled).WaitAsync(Limit, Cancelled);
        }
    }

    /// <summary>Records what a real client sends first. The client gets no response.</summary>
    private async Task<byte[]> HelloAsync(SslProtocols version)
    {
        using var sent = new MemoryStream();
        await using var tls = new SslStream(sent);
        SslClientAuthenticationOptions options = _authority.ClientOptions();
        options.EnabledSslProtocols = version;
        options.ApplicationProtocols = [SslApplicationProtocol.Http11, new SslApplicationProtocol("amqp")];
        await Should.ThrowAsync<IOException>(() => tls.AuthenticateAsClientAsync(options, Cancelled));
        return sent.ToArray();
    }

    /// <summary>Sends the input and nothing more, and reads until the node closes.</summary>
    private static int FirstByteOfResponse(int port, byte[] input)
    {
        using var client = new TcpClient(AddressFamily.InterNetwork) { ReceiveTimeout = (int)Limit.TotalMilliseconds };
        client.Connect(IPAddress.Loopback, port);
        using NetworkStream stream = client.GetStream();
        int first = -1;
        try
        {
            stream.Write(input);
            client.Client.Shutdown(SocketShutdown.Send);
            first = stream.ReadByte();
            stream.CopyTo(Stream.Null);
        }
        catch (Exception end) when (end is IOException or SocketException)
        {
            bool hangs = end.InnerException is SocketException { SocketErrorCode: SocketError.TimedOut };
            hangs.ShouldBeFalse($"port {port} does not close the connection after {Convert.ToHexString(input)}");
        }

        return first;
    }

    /// <summary>Changes bytes. A shortened message often gets correct outer lengths.</summary>
    private static byte[] Changed(byte[] valid, Random random)
    {
        byte[] bytes = random.Next(5) == 0 ? valid[..random.Next(1, valid.Length)] : [.. valid];
        if (bytes.Length > HelloHeaderBytes && random.Next(2) == 0)
        {
            BinaryPrimitives.WriteInt16BigEndian(bytes.AsSpan(RecordHeaderBytes - 2), (short)(bytes.Length - RecordHeaderBytes));
            BinaryPrimitives.WriteInt16BigEndian(bytes.AsSpan(HelloHeaderBytes - 2), (short)(bytes.Length - HelloHeaderBytes));
        }

        for (int i = random.Next(1, 5); i > 0; i--)
        {
            // The random key at the end is the longest part.
            int at = random.Next(random.Next(2) == 0 ? bytes.Length : Math.Min(bytes.Length, 300));
            bytes[at] = (byte)(random.Next(3) == 0 ? 255 * random.Next(2) : random.Next(256));
        }

        return bytes;
    }
}
