using System.Net;
using System.Net.Sockets;
using RaftMQ.Consensus;
using RaftMQ.Replica.Peers;
using RaftMQ.Storage.Identity;
using RaftMQ.Transport.Tests.Support;

namespace RaftMQ.Transport.Tests;

/// <summary>The caller accepts the connections, as on a port that is shared with HTTP.</summary>
[Collection("loopback")]
public sealed class SharedPortTests
{
    [Fact]
    public async Task A_connection_that_the_caller_accepted_works_like_any_other()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        using var shared = new TcpListener(IPAddress.Loopback, ports[1]);
        shared.Start();
        var one = new ServerIdentity(new ClusterId(42), TestNode.Id(1));
        await using TestNode node = TestNode.Start(one, ports, options => options with { Listen = null });
        using var stop = new CancellationTokenSource();
        Task accepting = AcceptAsync(shared, node.Network, stop.Token);
        await using TestNode other = TestNode.Start(new ServerIdentity(new ClusterId(42), TestNode.Id(2)), ports);

        await Task.WhenAll(node.Events.UntilUp(other.Server), other.Events.UntilUp(node.Server));
        other.Network.TrySend(new StatusReport(other.Server, node.Server, 1)).ShouldBeTrue();
        await node.Events.UntilMessages(1);
        node.Network.TrySend(new StatusReport(node.Server, other.Server, 2)).ShouldBeTrue();
        await other.Events.UntilMessages(1);

        await other.DisposeAsync();
        await node.Events.UntilDown(other.Server);
        await stop.CancelAsync();
        await accepting;
    }

    [Fact]
    public async Task Connections_passed_in_before_the_start_or_after_the_end_are_closed()
    {
        await using TestNode node = TestNode.Prepare(new ServerIdentity(default, TestNode.Id(1)), TestNode.FreePorts(1, 2));
        var early = new ScriptedStream(new byte[100]);
        await node.Network.AcceptAsync(early, null, TestContext.Current.CancellationToken);
        early.IsDisposed.ShouldBeTrue();

        node.Start();
        await node.Network.DisposeAsync();
        var late = new ScriptedStream(new byte[100]);
        await node.Network.AcceptAsync(late, null, TestContext.Current.CancellationToken);
        late.IsDisposed.ShouldBeTrue();
    }

    [Fact]
    public async Task The_caller_can_end_a_connection_that_it_passed_in()
    {
        IReadOnlyDictionary<uint, int> ports = TestNode.FreePorts(1, 2);
        await using TestNode node = TestNode.Start(new ServerIdentity(default, TestNode.Id(1)), ports);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using RawPeer client = await RawPeer.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port);
        using Socket accepted = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken);
        using var ending = new CancellationTokenSource();
        Task serving = node.Network.AcceptAsync(new NetworkStream(accepted), accepted.RemoteEndPoint, ending.Token);
        serving.IsCompleted.ShouldBeFalse();

        await ending.CancelAsync();
        await serving;
    }

    private static async Task AcceptAsync(TcpListener listener, PeerNetwork network, CancellationToken stop)
    {
        var serving = new List<Task>();
        try
        {
            while (true)
            {
                Socket socket = await listener.AcceptSocketAsync(stop);
                var stream = new NetworkStream(socket, ownsSocket: true);
                serving.Add(network.AcceptAsync(stream, socket.RemoteEndPoint, CancellationToken.None));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(serving);
        }
    }
}
