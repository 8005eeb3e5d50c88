using System.Net;
using System.Net.Sockets;
using RaftMQ.Sockets;

namespace RaftMQ.Transport.Tests.Links;

/// <summary>Connections to names whose lookups are slow or fail, and whose addresses do not all work.</summary>
public sealed class HostConnectorTests : IDisposable
{
    private static readonly IPAddress Working = IPAddress.Loopback;
    private static readonly IPAddress Other = IPAddress.Parse("127.0.0.2");

    private readonly List<Socket> _sockets = [];
    private readonly HostConnector _connector;
    private readonly DnsEndPoint _name;
    private Func<Task<IPAddress[]>> _lookUp = () => Task.FromResult<IPAddress[]>([Working]);

    public HostConnectorTests()
    {
        _connector = new HostConnector(_ => _lookUp());
        _name = new DnsEndPoint("node", ((IPEndPoint)Listen(Working, port: 0).LocalEndPoint!).Port);
    }

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_lookup_goes_on_when_its_caller_gives_up()
    {
        var slow = new TaskCompletionSource<IPAddress[]>();
        _lookUp = () => slow.Task;
        await Should.ThrowAsync<OperationCanceledException>(
            _connector.ConnectAsync(_name, Eventually.Patience, new CancellationToken(canceled: true)));

        _lookUp = () => new TaskCompletionSource<IPAddress[]>().Task;
        slow.SetResult([Working]);

        (await ConnectAsync()).ShouldBe(Working);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_last_good_address_is_used_while_the_name_service_is_down(bool hangs)
    {
        await ConnectAsync();

        _lookUp = () => hangs ? new TaskCompletionSource<IPAddress[]>().Task
            : Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain));

        (await ConnectAsync()).ShouldBe(Working);
    }

    [Fact]
    public async Task A_name_that_has_moved_is_followed()
    {
        Listen(Other, _name.Port);
        await ConnectAsync();

        _lookUp = () => Task.FromResult<IPAddress[]>([Other]);

        (await ConnectAsync()).ShouldBe(Other);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_address_that_is_silent_or_refuses_does_not_hide_one_that_works(bool isSilent)
    {
        if (isSilent)
        {
            // A listener whose backlog is full drops further attempts without a reply.
            Listen(Other, _name.Port, backlog: 0);
            _sockets.Add(await _connector.ConnectAsync(new IPEndPoint(Other, _name.Port), Eventually.Patience, Cancelled));
        }

        _lookUp = () => Task.FromResult<IPAddress[]>([Other, Working]);

        (await ConnectAsync()).ShouldBe(Working);
    }

    [Fact]
    public async Task A_rejected_address_is_tried_last()
    {
        Listen(Other, _name.Port);
        _lookUp = () => Task.FromResult<IPAddress[]>([Other, Working]);
        IPAddress first = await ConnectAsync();

        _connector.Reject(_name);

        (await ConnectAsync()).ShouldNotBe(first);
    }

    [Theory]
    [InlineData(false, SocketError.NoData)]
    [InlineData(true, SocketError.ConnectionRefused)]
    public async Task A_failure_names_its_cause(bool hasAddress, SocketError error)
    {
        _lookUp = () => Task.FromResult<IPAddress[]>(hasAddress ? [Other] : []);

        (await Should.ThrowAsync<SocketException>(ConnectAsync)).SocketErrorCode.ShouldBe(error);
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    private Socket Listen(IPAddress address, int port, int backlog = 10)
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(listener);
        listener.Bind(new IPEndPoint(address, port));
        listener.Listen(backlog);
        return listener;
    }

    /// <summary>No attempt has a timeout, so only a connection that works can end the wait.</summary>
    private async Task<IPAddress> ConnectAsync()
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        using Socket socket = await _connector.ConnectAsync(_name, Timeout.InfiniteTimeSpan, patience.Token);
        return ((IPEndPoint)socket.RemoteEndPoint!).Address;
    }
}
