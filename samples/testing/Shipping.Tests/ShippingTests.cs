using System.Collections.Concurrent;
using MassTransit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RabbitMQ.Client;
using RaftMQ.Client;
using RaftMQ.Embedded;
using Xunit;

namespace Shipping.Tests;

public sealed class ShippingTests
{
    private readonly TestCarrier _carrier = new();

    [Fact]
    public async Task A_failed_order_is_shipped_ten_minutes_later()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        using IHost worker = await StartWorkerAsync(broker);
        _carrier.IsClosed = true;
        await worker.Services.GetRequiredService<IBus>().Publish(new OrderPlaced(1));
        await UntilAsync(async () => await DelayedAsync(broker) == 1);

        _carrier.IsClosed = false;
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(9));
        Assert.Equal(1, await DelayedAsync(broker));
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(1));
        await UntilAsync(async () => _carrier.Shipped.Contains(1));
        await worker.StopAsync();
    }

    [Fact]
    public async Task No_order_is_lost_when_the_leader_dies()
    {
        await using EmbeddedBroker cluster = await EmbeddedBroker.StartAsync(new() { Nodes = 3 });
        using IHost worker = await StartWorkerAsync(cluster);
        IBus bus = worker.Services.GetRequiredService<IBus>();
        _carrier.IsClosed = true;
        await Task.WhenAll(Enumerable.Range(1, 20).Select(number => bus.Publish(new OrderPlaced(number))));
        await UntilAsync(async () =>
            await DelayedAsync(cluster) == 20 && (await cluster.Client.GetQueueAsync("orders")).Held == 0);

        await cluster.Leader.KillAsync();

        _carrier.IsClosed = false;
        await cluster.AdvanceTimeAsync(TimeSpan.FromMinutes(10));
        await UntilAsync(async () => _carrier.Shipped.Distinct().Count() == 20);
        await worker.StopAsync();
    }

    [Fact]
    public async Task A_message_that_is_not_an_order_ends_in_the_error_queue()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        using IHost worker = await StartWorkerAsync(broker);
        await using IConnection connection = await new ConnectionFactory { Uri = broker.AmqpUri }.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("orders_error", durable: true, exclusive: false, autoDelete: false);

        await channel.BasicPublishAsync("", "orders", "not JSON"u8.ToArray());

        await UntilAsync(async () => await channel.MessageCountAsync("orders_error") == 1);
        Assert.Empty(_carrier.Shipped);
        await worker.StopAsync();
    }

    private async Task<IHost> StartWorkerAsync(EmbeddedBroker broker)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton<ICarrier>(_carrier).AddShipping(broker.AmqpUri);
        IHost worker = builder.Build();
        await worker.StartAsync();
        return worker;
    }

    /// <summary>MassTransit declares the delayed exchange of an endpoint with its first delayed message.</summary>
    private static async Task<long> DelayedAsync(EmbeddedBroker broker)
    {
        try
        {
            return (await broker.Client.GetExchangeAsync("orders_delay")).Messages;
        }
        catch (RaftMQException failure) when (failure.Code == "no-such-exchange")
        {
            return 0;
        }
    }

    /// <summary>The worker runs on other threads, so a test waits for its effects.</summary>
    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await condition())
        {
            await Task.Delay(10, timeout.Token);
        }
    }

    private sealed class TestCarrier : ICarrier
    {
        public bool IsClosed { get; set; }

        public ConcurrentQueue<int> Shipped { get; } = [];

        public void Ship(int order) => Shipped.Enqueue(IsClosed ? throw new IOException("the carrier is closed") : order);
    }
}
