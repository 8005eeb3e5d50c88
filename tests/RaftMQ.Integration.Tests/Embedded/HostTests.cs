using System.Net.Sockets;
using RabbitMQ.Client;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

/// <summary>What brokers do to their process. No other test may run meanwhile.</summary>
[Collection(nameof(HostTests))]
[CollectionDefinition(nameof(HostTests), DisableParallelization = true)]
public sealed class HostTests
{
    [Fact]
    public async Task Twenty_brokers_share_nothing_and_leave_nothing()
    {
        (TextWriter output, TextWriter errors) = (Console.Out, Console.Error);
        using var console = new StringWriter();
        Console.SetOut(console);
        Console.SetError(console);
        (WeakReference Broker, Uri[] Addresses)[] ended;
        try
        {
            ended = await RunAsync(20);
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(errors);
        }

        console.ToString().ShouldBeEmpty();
        foreach (Uri address in ended.SelectMany(each => each.Addresses))
        {
            using var probe = new TcpClient();
            await Should.ThrowAsync<SocketException>(probe.ConnectAsync(address.Host, address.Port));
        }

        // A thread, a timer or a static field of a node would keep the broker alive, because the node refers to it.
        await Eventually.TrueAsync(AreAllCollected, () => "a disposed broker is still reachable", TimeSpan.FromSeconds(20));

        bool AreAllCollected()
        {
            GC.Collect();
            return !ended.Any(each => each.Broker.IsAlive);
        }
    }

    private static async Task<(WeakReference, Uri[])[]> RunAsync(int count)
    {
        EmbeddedBroker[] brokers = await Task.WhenAll(
            Enumerable.Range(0, count).Select(i => EmbeddedBroker.StartAsync(new() { Nodes = i == 0 ? 3 : 1 })));
        await Task.WhenAll(brokers.Select(async (broker, i) =>
        {
            await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
            IChannel channel = await connection.ConfirmingChannelAsync();
            await channel.DeclareAsync("orders");
            await channel.PublishAsync("orders", $"{i}");
            await broker.PublishAsync("orders", "delayed", TimeSpan.FromHours(1));
        }));

        await brokers[0].AdvanceTimeAsync(TimeSpan.FromDays(1));
        for (int i = 0; i < count; i++)
        {
            (await brokers[i].DrainAsync("orders")).ShouldBe(i == 0 ? ["0", "delayed"] : [$"{i}"]);
        }

        await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
        return [.. brokers.Select(broker => (new WeakReference(broker), new[] { broker.AmqpUri, broker.HttpUri }))];
    }
}
