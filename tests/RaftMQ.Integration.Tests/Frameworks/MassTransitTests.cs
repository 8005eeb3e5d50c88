using System.Collections.Concurrent;
using MassTransit;
using RaftMQ.Queues;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Frameworks;

/// <summary>MassTransit, with what its users usually configure.</summary>
public sealed class MassTransitTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_published_message_reaches_its_consumer_after_retries()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        int attempts = 0;
        var done = new TaskCompletionSource<int>();
        IBusControl bus = BusOf(cluster, host => host.ReceiveEndpoint("orders", endpoint =>
        {
            endpoint.UseMessageRetry(retry => retry.Immediate(3));
            endpoint.Handler<OrderPlaced>(context =>
            {
                if (++attempts < 3)
                {
                    throw new InvalidOperationException("not yet");
                }

                done.TrySetResult(context.Message.Number);
                return Task.CompletedTask;
            });
        }));
        await using IAsyncDisposable running = await RunAsync(bus);

        await bus.Publish(new OrderPlaced(4711));

        (await done.Task.WaitAsync(Patience)).ShouldBe(4711);
        attempts.ShouldBe(3);
    }

    [Fact]
    public async Task A_message_that_always_fails_goes_to_the_error_queue()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var failed = new TaskCompletionSource<string?>();
        IBusControl bus = BusOf(cluster, host =>
        {
            host.ReceiveEndpoint("orders", endpoint =>
                endpoint.Handler<OrderPlaced>(_ => throw new InvalidOperationException("never")));
            host.ReceiveEndpoint("orders_error", endpoint =>
            {
                endpoint.ConfigureConsumeTopology = false;
                endpoint.Handler<OrderPlaced>(context =>
                {
                    failed.TrySetResult(context.ReceiveContext.TransportHeaders.Get<string>("MT-Fault-Message"));
                    return Task.CompletedTask;
                });
            });
        });
        await using IAsyncDisposable running = await RunAsync(bus);

        await bus.Publish(new OrderPlaced(4711));

        (await failed.Task.WaitAsync(Patience)).ShouldBe("never");
    }

    [Fact]
    public async Task A_request_gets_its_response()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        IBusControl bus = BusOf(cluster, host => host.ReceiveEndpoint("prices", endpoint =>
            endpoint.Handler<PriceOf>(context => context.RespondAsync(new Price(context.Message.Number * 2)))));
        await using IAsyncDisposable running = await RunAsync(bus);

        Response<Price> response = await bus.Request<PriceOf, Price>(new PriceOf(21), timeout: RequestTimeout.After(s: 30));

        response.Message.Amount.ShouldBe(42);
    }

    [Fact]
    public async Task A_scheduled_message_comes_at_its_time()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var arrived = new TaskCompletionSource<DateTime>();
        IBusControl bus = BusOf(cluster, host =>
        {
            host.UseDelayedMessageScheduler();
            host.ReceiveEndpoint("orders", endpoint => endpoint.Handler<OrderPlaced>(_ =>
            {
                arrived.TrySetResult(DateTime.UtcNow);
                return Task.CompletedTask;
            }));
        });
        await using IAsyncDisposable running = await RunAsync(bus);
        DateTime due = DateTime.UtcNow.AddSeconds(1);

        await bus.CreateDelayedMessageScheduler().ScheduleSend(new Uri("queue:orders"), due, new OrderPlaced(4711));

        (await arrived.Task.WaitAsync(Patience)).ShouldBeGreaterThan(due.AddMilliseconds(-50));
    }

    [Fact]
    public async Task A_scheduled_publish_reaches_a_subscriber_that_starts_during_the_delay()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        IBusControl publisher = BusOf(cluster, host => host.UseDelayedMessageScheduler());
        await using IAsyncDisposable publishing = await RunAsync(publisher);
        await publisher.CreateDelayedMessageScheduler().SchedulePublish(DateTime.UtcNow.AddHours(1), new OrderPlaced(4711));
        var arrived = new TaskCompletionSource<int>();
        IBusControl subscriber = BusOf(cluster, host => host.ReceiveEndpoint("orders", endpoint =>
            endpoint.Handler<OrderPlaced>(context => Task.FromResult(arrived.TrySetResult(context.Message.Number)))));
        await using IAsyncDisposable subscribing = await RunAsync(subscriber);

        await cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(55));
        arrived.Task.IsCompleted.ShouldBeFalse();
        await cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromMinutes(5));

        (await arrived.Task.WaitAsync(Patience)).ShouldBe(4711);
    }

    [Fact]
    public async Task A_policy_and_a_header_keep_each_group_in_order()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        Policy policy = new Policy(0, Utf8Text.Of("p"), default, 0, PolicyScope.Queues)
            .Define(new SettingChanges().Set(QueueSetting.MaxPerGroup, 1), out _)!;
        await cluster.QueuesOf(1).SubmitAsync(QueueRequest.Of(new SetPolicy(policy)), null, default);
        var handled = new ConcurrentQueue<int>();
        IBusControl bus = BusOf(cluster, host => host.ReceiveEndpoint("orders", endpoint =>
            endpoint.Handler<OrderPlaced>(async context =>
            {
                // The first message is slow: it ends only after the whole other group.
                await Eventually.TrueAsync(() => context.Message.Number > 0 || handled.Contains(7), () => "no other group");
                handled.Enqueue(context.Message.Number);
            })));
        await using IAsyncDisposable running = await RunAsync(bus);

        foreach (int number in Enumerable.Range(0, 8))
        {
            await bus.Publish(new OrderPlaced(number), context => context.Headers.Set("x-group-id", $"customer-{number % 2}"));
        }

        await Eventually.TrueAsync(() => handled.Count == 8, () => string.Join(' ', handled));
        handled.ShouldBe([1, 3, 5, 7, 0, 2, 4, 6]);
    }

    private static IBusControl BusOf(TestCluster cluster, Action<IRabbitMqBusFactoryConfigurator> configure) =>
        Bus.Factory.CreateUsingRabbitMq(configurator =>
        {
            configurator.Host("raftmq", "/", host => host.UseCluster(nodes =>
            {
                foreach (uint node in cluster.Nodes)
                {
                    nodes.Node($"127.0.0.1:{cluster.PortOf(node)}");
                }
            }));
            configure(configurator);
        });

    private static async Task<IAsyncDisposable> RunAsync(IBusControl bus)
    {
        await bus.StartAsync().WaitAsync(Patience);
        return new Running(bus);
    }

    private sealed class Running(IBusControl bus) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync() => await bus.StopAsync();
    }
}

public sealed record OrderPlaced(int Number);

public sealed record PriceOf(int Number);

public sealed record Price(int Amount);
