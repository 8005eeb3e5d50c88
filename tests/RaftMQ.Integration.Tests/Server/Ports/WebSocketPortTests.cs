using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Mqtt;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

/// <summary>A WebSocket as a connection. The test has the role of the protocol.</summary>
public sealed class WebSocketPortTests : IAsyncLifetime
{
    private readonly TaskCompletionSource<ConnectionContext> _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _served = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _patience = new(Eventually.Patience);
    private readonly ClientWebSocket _client = new();
    private WebApplication _app = null!;

    private CancellationToken Patience => _patience.Token;

    public async ValueTask InitializeAsync()
    {
        Listener[] port = [new(Protocol.WebMqtt.Listener, new IPEndPoint(IPAddress.Loopback, 0))];
        var options = new MqttOptions { HandshakeMs = 2_000 };
        WebApplicationBuilder builder = KestrelHost.CreateBuilder(
            port, NullLoggerFactory.Instance, sockets => new BoundedTransport(sockets, 8),
            (_, listen) => WebSocketPort.Use(listen, Protocol.WebMqtt, tls: null));
        builder.WebHost.ConfigureKestrel(kestrel => WebSocketPort.SetLimits(kestrel, options));
        _app = builder.Build();
        WebSocketPort.Use(
            _app,
            connection =>
            {
                _accepted.SetResult(connection);
                return _served.Task;
            },
            options);
        await KestrelHost.StartAsync(_app, port);
    }

    public async ValueTask DisposeAsync()
    {
        _served.TrySetResult();
        _client.Dispose();
        await _app.DisposeAsync();
        _patience.Dispose();
    }

    [Theory]
    [InlineData("/ws", "mqtt")]
    [InlineData("/", "mqtt")]
    [InlineData("/mqtt?id=1", "mqttv3.1")]
    public async Task Bytes_pass_in_both_directions_however_the_frames_are_cut(string path, string subprotocol)
    {
        ConnectionContext connection = await ConnectAsync(path, subprotocol);
        byte[] bytes = new byte[200_000];
        new Random(1).NextBytes(bytes);

        Task<byte[]> reading = ReadAsync(connection, bytes.Length);
        await _client.SendAsync(bytes.AsMemory(..1), WebSocketMessageType.Binary, endOfMessage: true, Patience);
        await _client.SendAsync(Memory<byte>.Empty, WebSocketMessageType.Binary, endOfMessage: true, Patience);
        await _client.SendAsync(bytes.AsMemory(1..9), WebSocketMessageType.Binary, endOfMessage: false, Patience);
        await _client.SendAsync(Memory<byte>.Empty, WebSocketMessageType.Binary, endOfMessage: false, Patience);
        await _client.SendAsync(bytes.AsMemory(9..), WebSocketMessageType.Binary, endOfMessage: true, Patience);
        connection.Transport.Output.Write(await reading);
        Task<FlushResult> flush = connection.Transport.Output.FlushAsync(Patience).AsTask();

        byte[] echo = new byte[bytes.Length];
        await WebSocketStream.Create(_client, WebSocketMessageType.Binary).ReadExactlyAsync(echo, Patience);
        echo.ShouldBe(bytes);
        (await flush).IsCompleted.ShouldBeFalse();
        _client.SubProtocol.ShouldBe(subprotocol);
    }

    [Theory]
    [InlineData("/other", "mqtt", HttpStatusCode.NotFound)]
    [InlineData("/ws", "stomp", HttpStatusCode.BadRequest)]
    public async Task Another_path_or_subprotocol_is_refused(string path, string subprotocol, HttpStatusCode status)
    {
        _client.Options.CollectHttpResponseDetails = true;

        await Should.ThrowAsync<WebSocketException>(() => ConnectAsync(path, subprotocol));

        _client.HttpStatusCode.ShouldBe(status);
    }

    [Theory]
    [InlineData("http://localhost:1", "localhost:1", false, false)]
    [InlineData("https://evil.example", "localhost:1", true, false)]
    [InlineData("http://evil.example:80", "evil.example:80", false, true)]
    public async Task The_protocol_learns_which_site_has_connected(string origin, string host, bool isOther, bool isForeign)
    {
        _client.Options.SetRequestHeader("Origin", origin);
        _client.Options.SetRequestHeader("Host", host);

        ConnectionContext connection = await ConnectAsync();

        connection.Features.Get<WebSocketOrigin>().ShouldBe(new WebSocketOrigin(isOther, isForeign));
    }

    [Fact]
    public async Task The_protocol_learns_of_a_proxy()
    {
        _client.Options.SetRequestHeader("X-Forwarded-For", "192.0.2.7");

        (await ConnectAsync()).Features.Get<WebSocketOrigin>().ShouldBe(new(IsOtherSite: false, MayBeRemote: true));
    }

    [Fact]
    public async Task A_text_frame_ends_the_input_and_is_named_in_the_close_frame()
    {
        ConnectionContext connection = await ConnectAsync();

        await _client.SendAsync("x"u8.ToArray(), WebSocketMessageType.Text, endOfMessage: true, Patience);

        (await ReadAsync(connection, 1)).ShouldBeEmpty();
        _served.SetResult();
        (await _client.ReceiveAsync(new byte[1], Patience)).CloseStatus.ShouldBe(WebSocketCloseStatus.InvalidMessageType);
    }

    [Fact]
    public async Task The_last_bytes_of_a_client_arrive_and_then_a_flush_reports_the_closed_socket()
    {
        ConnectionContext connection = await ConnectAsync();

        // More than the connection buffers, so that some bytes are still below it when the socket closes.
        await _client.SendAsync(new byte[24_000], WebSocketMessageType.Binary, endOfMessage: true, Patience);
        _client.Dispose();
        await Eventually.TrueAsync(() => connection.ConnectionClosed.IsCancellationRequested, () => "still open");

        (await ReadAsync(connection, int.MaxValue)).Length.ShouldBe(24_000);
        (await connection.Transport.Output.WriteAsync(new byte[1], Patience)).IsCompleted.ShouldBeTrue();
    }

    [Fact]
    public async Task Both_directions_wait_for_their_reader_until_the_connection_is_aborted()
    {
        ConnectionContext connection = await ConnectAsync();
        byte[] moreThanAllBuffers = new byte[32 * 1024 * 1024];

        Task sending = _client.SendAsync(moreThanAllBuffers, WebSocketMessageType.Binary, endOfMessage: true, Patience);
        Task<FlushResult> flush = connection.Transport.Output.WriteAsync(moreThanAllBuffers, Patience).AsTask();
        byte[] buffered = await ReadAsync(connection, 1);

        (sending.IsCompleted, flush.IsCompleted).ShouldBe((false, false));
        buffered.Length.ShouldBeLessThan(64 * 1024);
        connection.Abort();
        (await flush.WaitAsync(Patience)).IsCompleted.ShouldBeTrue();
        await Should.ThrowAsync<WebSocketException>(sending);
    }

    [Theory]
    [InlineData(0x82)]
    [InlineData(0x8A)]
    public async Task A_flood_of_empty_frames_or_pongs_waits_for_time_slices_and_loses_no_byte(byte opcode)
    {
        using var flooder = new TcpClient();
        await flooder.ConnectAsync(IPAddress.Loopback, new Uri(_app.Urls.First()).Port, Patience);
        NetworkStream frames = flooder.GetStream();
        ReadOnlySpan<byte> upgrade = "GET /ws HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"u8
            + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: mqtt\r\n"u8
            + "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"u8;
        await frames.WriteAsync(upgrade.ToArray(), Patience);
        ConnectionContext connection = await _accepted.Task.WaitAsync(Patience);
        int slices = 0;
        connection.Features.Get<FairReader>()!.Time = new TimeSlices(isHeapAlmostGone: () => ++slices < 0);
        byte[] oneByte = [0x82, 0x81, 0, 0, 0, 0, 7];
        byte[] empty = [opcode, 0x80, 0, 0, 0, 0];
        byte[] flood = [.. oneByte, .. Enumerable.Repeat(empty, 200_000).SelectMany(frame => frame), .. oneByte];

        await frames.WriteAsync(flood, Patience);

        (await ReadAsync(connection, 2)).ShouldBe([7, 7]);
        slices.ShouldBeGreaterThan(0);
    }

    [Fact]
    public async Task A_client_that_sends_no_request_is_closed()
    {
        using var silent = new TcpClient();
        await silent.ConnectAsync(IPAddress.Loopback, new Uri(_app.Urls.First()).Port, Patience);

        (await silent.GetStream().ReadAsync(new byte[1], Patience)).ShouldBe(0);
    }

    private async Task<ConnectionContext> ConnectAsync(string path = "/ws", string subprotocol = "mqtt")
    {
        _client.Options.AddSubProtocol(subprotocol);
        await _client.ConnectAsync(new Uri($"ws://{new Uri(_app.Urls.First()).Authority}{path}"), Patience);
        return await _accepted.Task.WaitAsync(Patience);
    }

    /// <summary>Returns fewer bytes if the input ends.</summary>
    private async Task<byte[]> ReadAsync(ConnectionContext connection, int count)
    {
        PipeReader input = connection.Transport.Input;
        while (true)
        {
            ReadResult read = await input.ReadAsync(Patience);
            byte[] bytes = read.Buffer.ToArray();
            input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (bytes.Length >= count || read.IsCompleted)
            {
                return bytes;
            }
        }
    }
}
