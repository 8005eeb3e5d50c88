using System.Collections.Concurrent;
using MassTransit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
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
        await broker.WaitUntilIdleAsync();

        _carrier.IsClosed = false;
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(9));
        Assert.Empty(_carrier.Shipped);
        await broker.AdvanceTimeAsync(TimeSpan.FromMinutes(1));
        Assert.Equal([1], _carrier.Shipped);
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
        await cluster.WaitUntilIdleAsync();

        await cluster.Leader.KillAsync();

        _carrier.IsClosed = false;
        await cluster.AdvanceTimeAsync(TimeSpan.FromMinutes(10));

        // The broker waits 8 s for a worker that reconnects, but MassTransit may need longer.
        Assert.Equal(Enumerable.Range(1, 20), (await _carrier.WaitForOrdersAsync(20)).Order());
        await worker.StopAsync();
    }

    [Fact]
    public async Task A_message_that_is_not_an_order_ends_in_the_error_queue()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync();
        using IHost worker = await StartWorkerAsync(broker);

        await broker.Client.PublishAsync("orders", "not JSON");

        ReceivedMessage failed = await broker.Client.WaitForMessageAsync("orders_error", TimeSpan.FromMinutes(1));
        Assert.Equal("not JSON", failed.Text);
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

    private sealed class TestCarrier : ICarrier
    {
        private readonly SemaphoreSlim _news = new(0);

        public bool IsClosed { get; set; }

        public ConcurrentQueue<int> Shipped { get; } = [];

        public void Ship(int order)
        {
            Shipped.Enqueue(IsClosed ? throw new IOException("the carrier is closed") : order);
            _news.Release();
        }

        /// <summary>Returns each order once, because a fail-over may deliver an order twice.</summary>
        public async Task<IEnumerable<int>> WaitForOrdersAsync(int count)
        {
            while (Shipped.Distinct().Count() < count)
            {
                Assert.True(await _news.WaitAsync(TimeSpan.FromMinutes(1)), "no further order is shipped");
            }

            return Shipped.Distinct();
        }
    }
}
