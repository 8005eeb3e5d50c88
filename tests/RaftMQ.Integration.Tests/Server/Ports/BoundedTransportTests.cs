using System.Net;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Server.Ports;

/// <summary>Only a limited number of connections is accepted. The others wait in the queue of the kernel.</summary>
public sealed class BoundedTransportTests
{
    private static CancellationToken Never => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_connection_over_the_limit_is_accepted_when_another_closes()
    {
        var queue = new KernelQueue(3);
        IConnectionListener listener = await new BoundedTransport(queue, maxOpen: 2).BindAsync(queue.EndPoint, Never);
        ConnectionContext first = (await listener.AcceptAsync(Never))!;
        await listener.AcceptAsync(Never);

        ValueTask<ConnectionContext?> third = listener.AcceptAsync(Never);
        (third.IsCompleted, queue.Accepted).ShouldBe((false, 2));
        await first.DisposeAsync();
        await first.DisposeAsync();

        (await third).ShouldNotBeNull();
        listener.AcceptAsync(Never).IsCompleted.ShouldBeFalse("a connection that is disposed twice leaves one place");
    }

    [Fact]
    public async Task Listeners_at_two_addresses_share_one_limit()
    {
        var queue = new KernelQueue(3);
        var transport = new BoundedTransport(queue, maxOpen: 2);
        IConnectionListener one = await transport.BindAsync(queue.EndPoint, Never);
        IConnectionListener other = await transport.BindAsync(queue.EndPoint, Never);
        await one.AcceptAsync(Never);
        await other.AcceptAsync(Never);

        other.AcceptAsync(Never).IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task An_unbound_listener_stops_waiting_for_a_free_connection()
    {
        var queue = new KernelQueue(2);
        IConnectionListener listener = await new BoundedTransport(queue, maxOpen: 1).BindAsync(queue.EndPoint, Never);
        await listener.AcceptAsync(Never);
        ValueTask<ConnectionContext?> waiting = listener.AcceptAsync(Never);

        await listener.UnbindAsync(Never);

        (await waiting).ShouldBeNull();
    }

    private sealed class KernelQueue(int waiting) : IConnectionListenerFactory, IConnectionListener
    {
        public int Accepted { get; private set; }

        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 1);

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            ValueTask.FromResult<IConnectionListener>(this);

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            ValueTask.FromResult<ConnectionContext?>(Accepted++ < waiting ? new DefaultConnectionContext() : null);

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
