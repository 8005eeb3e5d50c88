using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Node;

namespace RaftMQ.Integration.Tests.Connections.Listening;

public sealed class ServingTransportTests : ConnectionTest
{
    private static readonly IPEndPoint AnyPort = new(IPAddress.Loopback, 0);
    private static readonly IPEndPoint ChosenPort = new(IPAddress.Loopback, 5672);

    private readonly Transport _transport = new();

    [Fact]
    public async Task The_port_is_closed_in_each_time_without_a_permit_and_opens_again_at_the_same_address()
    {
        IConnectionListener listener = await Handler.ListenWhileServing(_transport).BindAsync(AnyPort);
        ServingPermit permit = Broker.Permit!;
        for (int round = 1; round <= 2; round++)
        {
            Task<ConnectionContext?> accepted = listener.AcceptAsync().AsTask();
            Port closed = _transport.Ports.Last();
            closed.IsUnbound.ShouldBeFalse();
            permit.End();
            await TestCluster.EventuallyAsync(() => closed.EmptyAccepts > 0);
            _transport.Ports.Count.ShouldBe(round);

            permit = permit.Continue(long.MaxValue);

            await TestCluster.EventuallyAsync(() => _transport.Ports.Count == round + 1);
            var client = new BareSocket();
            _transport.Ports.Last().Clients.Writer.TryWrite(client);
            (await accepted.WaitAsync(TestCluster.Patience)).ShouldBeSameAs(client);
            (closed.EmptyAccepts, closed.IsDisposed).ShouldBe((1, false));
        }

        _transport.Binds.ShouldBe([AnyPort, ChosenPort, ChosenPort]);
        listener.EndPoint.ShouldBe(ChosenPort);
        await listener.DisposeAsync();
        await TestCluster.EventuallyAsync(() => _transport.Ports.All(port => port.IsUnbound && port.IsDisposed));
    }

    [Fact]
    public async Task A_port_that_another_process_has_taken_is_logged_once_and_tried_until_it_is_free()
    {
        await using IConnectionListener listener = await Handler.ListenWhileServing(_transport).BindAsync(AnyPort);
        _transport.Failures.Enqueue(new AddressInUseException("taken"));
        _transport.Failures.Enqueue(new SocketException());
        Broker.Permit!.End();
        Broker.Permit.Continue(long.MaxValue);
        await Handler.Log.UntilLine("the BARE port 127.0.0.1:5672", "taken");
        _transport.Binds.Count.ShouldBe(2);

        await AdvanceUntilAsync(() => _transport.Ports.Count == 2);

        (_transport.Binds.Count, Handler.Log.Lines.Count).ShouldBe((4, 1));
    }

    [Fact]
    public async Task A_port_that_opens_before_the_first_permit_follows_that_permit_and_can_be_unbound_while_it_is_closed()
    {
        ServingPermit permit = Broker.Permit!;
        Node.Status = Node.Status with { Permit = null };
        await using IConnectionListener listener = await Handler.ListenWhileServing(_transport).BindAsync(AnyPort);
        Task<ConnectionContext?> accepted = listener.AcceptAsync().AsTask();
        Port port = _transport.Ports.Single();
        Clock.Advance(Second);
        port.IsUnbound.ShouldBeFalse();
        Node.Status = Node.Status with { Permit = permit };
        permit.End();
        await AdvanceUntilAsync(() => port.EmptyAccepts > 0);

        await listener.UnbindAsync().AsTask().WaitAsync(TestCluster.Patience);

        (await accepted.WaitAsync(TestCluster.Patience)).ShouldBeNull();
        _transport.Binds.Count.ShouldBe(1);
    }

    [Fact]
    public async Task An_open_port_that_is_unbound_ends_its_accept_and_keeps_its_buffers()
    {
        await using IConnectionListener listener = await Handler.ListenWhileServing(_transport).BindAsync(AnyPort);
        Task<ConnectionContext?> accepted = listener.AcceptAsync().AsTask();

        await listener.UnbindAsync().AsTask().WaitAsync(TestCluster.Patience);

        (await accepted.WaitAsync(TestCluster.Patience)).ShouldBeNull();
        _transport.Ports.Single().IsDisposed.ShouldBeFalse();
    }

    private sealed class Transport : IConnectionListenerFactory
    {
        public ConcurrentQueue<EndPoint> Binds { get; } = new();

        /// <summary>The next binds fail with these exceptions.</summary>
        public ConcurrentQueue<Exception> Failures { get; } = new();

        public ConcurrentQueue<Port> Ports { get; } = new();

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
        {
            Binds.Enqueue(endpoint);
            Port port = Failures.TryDequeue(out Exception? failure) ? throw failure : new Port();
            Ports.Enqueue(port);
            return new(port);
        }
    }

    private sealed class Port : IConnectionListener
    {
        public Channel<ConnectionContext> Clients { get; } = Channel.CreateUnbounded<ConnectionContext>();

        public EndPoint EndPoint => ChosenPort;

        /// <summary>The accepts that have ended because the port is closed.</summary>
        public int EmptyAccepts { get; private set; }

        public bool IsUnbound { get; private set; }

        public bool IsDisposed { get; private set; }

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            if (await Clients.Reader.WaitToReadAsync(cancellationToken))
            {
                return await Clients.Reader.ReadAsync(cancellationToken);
            }

            EmptyAccepts++;
            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            IsUnbound = true;
            Clients.Writer.TryComplete();
            return default;
        }

        public ValueTask DisposeAsync()
        {
            IsDisposed = true;
            return default;
        }
    }
}
