using EasyNetQ;
using Microsoft.Extensions.DependencyInjection;

namespace RaftMQ.Integration.Tests.Frameworks;

/// <summary>EasyNetQ, used as in its quick start.</summary>
public sealed class EasyNetQTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_subscriber_gets_what_is_published()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        await using ServiceProvider services = Connect(cluster);
        IBus bus = services.GetRequiredService<IBus>();
        var got = new TaskCompletionSource<string>();
        await using SubscriptionResult subscription =
            await bus.PubSub.SubscribeAsync<Greeting>("test", message => got.TrySetResult(message.Text));

        await bus.PubSub.PublishAsync(new Greeting { Text = "hello" });

        (await got.Task.WaitAsync(Patience)).ShouldBe("hello");
    }

    [Fact]
    public async Task A_request_gets_its_response()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using ServiceProvider services = Connect(cluster);
        IBus bus = services.GetRequiredService<IBus>();
        await using IAsyncDisposable responder =
            await bus.Rpc.RespondAsync<Greeting, Reply>(message => new Reply { Text = message.Text + "!" });

        Reply response = await bus.Rpc.RequestAsync<Greeting, Reply>(new Greeting { Text = "hello" });

        response.Text.ShouldBe("hello!");
    }

    [Fact]
    public async Task A_scheduled_message_is_delivered_later()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using ServiceProvider services = Connect(cluster);
        IBus bus = services.GetRequiredService<IBus>();
        var got = new TaskCompletionSource<DateTime>();
        await using SubscriptionResult subscription =
            await bus.PubSub.SubscribeAsync<Greeting>("test", _ => got.TrySetResult(DateTime.UtcNow));
        DateTime due = DateTime.UtcNow.AddSeconds(1);

        await bus.Scheduler.FuturePublishAsync(new Greeting { Text = "later" }, TimeSpan.FromSeconds(1));

        (await got.Task.WaitAsync(Patience)).ShouldBeGreaterThan(due.AddMilliseconds(-50));
    }

    private static ServiceProvider Connect(TestCluster cluster)
    {
        var services = new ServiceCollection();
        services.AddLogging();
        string nodes = string.Join(',', cluster.Nodes.Select(node => $"127.0.0.1:{cluster.PortOf(node)}"));
        services.AddEasyNetQ($"host={nodes};publisherConfirms=true").UseSystemTextJson();
        return services.BuildServiceProvider();
    }
}

public sealed class Greeting
{
    public string Text { get; set; } = "";
}

public sealed class Reply
{
    public string Text { get; set; } = "";
}
