using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Http;
using RaftMQ.Http.Connections;
using RaftMQ.Server.Configuration;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Http;
using RaftMQ.Transport;

namespace RaftMQ.Integration.Tests.Server.Ports;

/// <summary>Clients and peers share one port. The first bytes tell them apart, and no connection blocks another one.</summary>
public sealed class SharedPortTests : IAsyncLifetime
{
    private const int MaxClients = 10;

    private readonly TaskCompletionSource<string> _peerSaid = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Service _node = null!;
    private ClientListener? _listener;

    private IPEndPoint Address => new(IPAddress.Loopback, _listener!.Address.Port);

    public async ValueTask InitializeAsync()
    {
        var connections = new ClientConnections(
            new HttpOptions { MaxConnections = MaxClients }, new ByteBudget(int.MaxValue, TimeProvider.System));
        _node = await Service.StartAsync();
        var service = new HttpService(_node.Broker, _node.Monitor, connections);
        var port = new SharedPort(connections, RespondToPeerAsync, NullLogger.Instance);
        _listener = await ClientListener.StartAsync(
            [new Listener(ListenerKind.Client, new IPEndPoint(IPAddress.Loopback, 0))], connections,
            app => HttpApi.Use(app, service, NullLogger.Instance), NullLoggerFactory.Instance, port.Route);
    }

    public async ValueTask DisposeAsync()
    {
        await _listener!.StopAsync(TimeSpan.FromSeconds(1));
        await _listener.DisposeAsync();
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task A_client_gets_a_response()
    {
        (await RawRequest.SendAsync(Address, RawRequest.Bytes("GET /status", []))).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_half_closed_connection_with_a_request_is_HTTP()
    {
        var input = new Pipe();
        await input.Writer.WriteAsync("GET /status HTTP/1.1\r\n\r\n"u8.ToArray(), Limit);
        await input.Writer.CompleteAsync();
        var pipes = new DuplexPipe(input.Reader, new Pipe().Writer);
        await using var connection = new DefaultConnectionContext(
            "half closed", pipes, pipes)
        { ConnectionClosed = new CancellationToken(canceled: true) };
        bool isHttp = false;
        var connections = new ClientConnections(new HttpOptions(), new ByteBudget(int.MaxValue, TimeProvider.System));
        var port = new SharedPort(connections, RespondToPeerAsync, NullLogger.Instance);

        await port.Route(_ => Task.FromResult(isHttp = true))(connection);

        isHttp.ShouldBeTrue();
    }

    [Fact]
    public async Task A_peer_connection_is_passed_on_with_its_first_byte()
    {
        using TcpClient peer = await ConnectAsync();
        byte[] hello = [.. PeerNetwork.Magic, .. "hello"u8];

        await peer.GetStream().WriteAsync(hello, Limit);

        byte[] response = new byte[4];
        await peer.GetStream().ReadExactlyAsync(response, Limit);
        Encoding.ASCII.GetString(response).ShouldBe("pong");
        (await _peerSaid.Task.WaitAsync(Limit)).ShouldBe(Encoding.ASCII.GetString(hello));
    }

    [Fact]
    public async Task A_peer_that_sends_single_bytes_is_recognised()
    {
        using TcpClient peer = await ConnectAsync();
        peer.NoDelay = true;

        foreach (byte each in PeerNetwork.Magic.ToArray().Concat("hello"u8.ToArray()))
        {
            await peer.GetStream().WriteAsync(new[] { each }, Limit);
        }

        (await _peerSaid.Task.WaitAsync(Limit)).ShouldBe(Encoding.ASCII.GetString(PeerNetwork.Magic) + "hello");
    }

    [Fact]
    public async Task Silent_and_incomplete_connections_do_not_block_others()
    {
        using TcpClient silent = await ConnectAsync();
        using TcpClient half = await ConnectAsync();
        await half.GetStream().WriteAsync("RAFT"u8.ToArray(), Limit);

        (await RawRequest.SendAsync(Address, RawRequest.Bytes("GET /status", []))).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Clients_at_the_connection_limit_do_not_block_peers()
    {
        var clients = new List<TcpClient>();
        try
        {
            for (int i = 0; i < 300; i++)
            {
                clients.Add(await ConnectAsync());
                if (i < MaxClients)
                {
                    await clients[i].GetStream().WriteAsync("GET /status HTTP/1.1\r\nHost: t\r\n\r\n"u8.ToArray(), Limit);
                    await clients[i].GetStream().ReadExactlyAsync(new byte[1], Limit);
                }
            }

            using TcpClient peer = await ConnectAsync();
            await peer.GetStream().WriteAsync((byte[])[.. PeerNetwork.Magic, .. "hello"u8], Limit);

            await _peerSaid.Task.WaitAsync(HttpLimits.SniffTimeout / 2, Limit);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task A_method_with_the_first_letter_of_the_peer_protocol_is_HTTP()
    {
        (await RawRequest.SendAsync(Address, RawRequest.Bytes("RAFTMQ /status", []))).Status.ShouldBe(405);
    }

    [Fact]
    public async Task A_connection_that_ends_before_its_first_byte_is_closed()
    {
        using TcpClient half = await ConnectAsync();
        NetworkStream stream = half.GetStream();
        await stream.WriteAsync("RAFT"u8.ToArray(), Limit);
        half.Client.Shutdown(SocketShutdown.Send);

        int read;
        try
        {
            read = await stream.ReadAsync(new byte[1], Limit);
        }
        catch (IOException)
        {
            read = 0;
        }

        read.ShouldBe(0);
    }

    private sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private static CancellationToken Limit => TestContext.Current.CancellationToken;

    private async Task<TcpClient> ConnectAsync()
    {
        var client = new TcpClient();
        await client.ConnectAsync(Address, Limit);
        return client;
    }

    private async Task RespondToPeerAsync(Stream stream, EndPoint? remote, CancellationToken cancellation)
    {
        byte[] hello = new byte[PeerNetwork.Magic.Length + "hello".Length];
        await stream.ReadExactlyAsync(hello, cancellation);
        await stream.WriteAsync("pong"u8.ToArray(), cancellation);
        await stream.FlushAsync(cancellation);
        _peerSaid.SetResult(Encoding.ASCII.GetString(hello));
    }
}
