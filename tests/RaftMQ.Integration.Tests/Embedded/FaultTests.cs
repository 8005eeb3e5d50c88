using System.Net.Sockets;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

public sealed class FaultTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_killed_leader_drops_its_clients_and_loses_no_confirmed_message(int nodes)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = nodes });
        await broker.Client.CreateQueueAsync("orders");
        List<string> confirmed = [];
        for (int round = 0; round < 3; round++)
        {
            EmbeddedNode leader = broker.Leader;
            await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
            var closed = new TaskCompletionSource<ShutdownEventArgs>();
            connection.ConnectionShutdownAsync += (_, why) => Task.FromResult(closed.TrySetResult(why));
            IChannel channel = await connection.ConfirmingChannelAsync();
            string[] bodies = [.. Enumerable.Range(0, 100).Select(i => $"{round}.{i}")];
            await Task.WhenAll(bodies.Select(body => channel.PublishAsync("orders", body).AsTask()));
            confirmed.AddRange(bodies);

            await leader.KillAsync();

            (await closed.Task.WaitAsync(Eventually.Patience)).Initiator.ShouldBe(ShutdownInitiator.Library);
            using var probe = new TcpClient();
            await Should.ThrowAsync<SocketException>(probe.ConnectAsync(leader.AmqpUri.Host, leader.AmqpUri.Port));
            await leader.RestartAsync();
        }

        (await broker.DrainAsync("orders")).ShouldBe(confirmed, ignoreOrder: true);
    }

    [Fact]
    public async Task A_leader_that_is_cut_off_confirms_nothing_and_catches_up()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        await broker.Client.CreateQueueAsync("orders");
        await broker.Client.CreateQueueAsync("uncertain");
        EmbeddedNode old = broker.Leader;
        await using IConnection isolated = await Clients.ConnectAsync(old.AmqpUri);
        IChannel channel = await isolated.ConfirmingChannelAsync();

        await old.CutOffAsync();
        broker.Leader.ShouldNotBe(old);
        Task waiting = channel.PublishAsync("uncertain", "from the minority").AsTask();
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        await (await connection.ConfirmingChannelAsync()).PublishAsync("orders", "from the majority");
        waiting.IsCompletedSuccessfully.ShouldBeFalse();

        await old.ReconnectAsync();
        await broker.Nodes.First(node => node != old).KillAsync();
        await using IConnection again = await Clients.ConnectAsync(old.AmqpUri);
        (await (await again.CreateChannelAsync()).MessageCountAsync("orders")).ShouldBe(1u);
    }

    [Fact]
    public async Task A_minority_has_no_leader_until_a_node_returns()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        await broker.Client.CreateQueueAsync("orders");
        EmbeddedNode first = broker.Leader;
        await first.KillAsync();
        await broker.Client.PublishAsync("orders", "on two nodes");
        await broker.Leader.KillAsync();

        Should.Throw<InvalidOperationException>(() => broker.Leader).Message.ShouldContain("1 of 3 nodes");
        await first.RestartAsync();
        (await broker.DrainAsync("orders")).ShouldBe(["on two nodes"]);
    }

    [Fact]
    public async Task Faults_that_cannot_happen_are_refused()
    {
        EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        await Should.ThrowAsync<InvalidOperationException>(() => broker.Leader.CutOffAsync());
        await broker.DisposeAsync();
        await broker.DisposeAsync();
        await Should.ThrowAsync<ObjectDisposedException>(broker.Nodes[0].RestartAsync());
        await Should.ThrowAsync<ObjectDisposedException>(broker.AdvanceTimeAsync(TimeSpan.Zero));
    }
}
