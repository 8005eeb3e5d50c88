using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Session;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>
/// What the clients of a single node see while its disk syncs, and after a crash (src/RaftMQ.Replica/README.md#early-delivery).
/// </summary>
public sealed class EarlyDeliveryTests
{
    [Fact]
    public async Task Only_the_messages_of_classic_queues_leave_while_the_disk_syncs()
    {
        var syncs = new HeldSyncs();
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with { WrapFiles = syncs.Wrap });
        await using IConnection publishing = await cluster.ConnectAsync(), early = await cluster.ConnectAsync();
        await using IConnection strict = await cluster.ConnectAsync();
        using HeldSyncs released = syncs;
        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        IChannel publisher = await publishing.CreateChannelAsync(new CreateChannelOptions(true, true));
        IChannel getter = await early.CreateChannelAsync();
        await getter.QueueDeclareAsync("polled", durable: true, exclusive: false, autoDelete: false);
        ChannelReader<string> classic = await ConsumeAsync(early, "classic");
        ChannelReader<string>[] others = [await ConsumeAsync(strict, "quorum"), await ConsumeAsync(strict, "stream")];

        syncs.Hold();
        Task[] confirms = [.. from queue in (string[])["stream", "quorum", "polled", "classic"]
                              select publisher.BasicPublishAsync("", queue, "m"u8.ToArray()).AsTask()];
        (await classic.ReadAsync().AsTask().WaitAsync(TestCluster.Patience)).ShouldBe("m");
        Task<string> list = http.GetStringAsync("/v1/queues");
        (await getter.BasicGetAsync("polled", autoAck: false)).ShouldNotBeNull().Body.ToArray().ShouldBe("m"u8.ToArray());
        (await http.GetAsync("/v1/overview")).EnsureSuccessStatusCode();

        confirms.Append(list).ShouldAllBe(task => !task.IsCompleted);
        others.ShouldAllBe(consumer => consumer.Count == 0);
        syncs.Release();
        await Task.WhenAll([.. confirms, list, .. others.Select(consumer => consumer.ReadAsync().AsTask())])
            .WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task A_scan_that_may_have_seen_an_entry_fails_if_its_sync_never_ends()
    {
        var syncs = new HeldSyncs();
        await using TestCluster cluster = await TestCluster.StartWithAsync(1, plan => plan with { WrapFiles = syncs.Wrap });
        using HeldSyncs released = syncs;
        BrokerSession session = await cluster.BrokerOf(1).LogInAsync(
            new RaftMQ.Broker.Security.Credentials(System.Net.IPAddress.Loopback), new PlainConnection(CancellationToken.None));
        await cluster.CreateHostAsync("first");
        IQueueService node = cluster.QueuesOf(1);
        bool hasLastItem = false;

        Task scan = Task.Run(() => session.ScanInStepsAsync(_ => Enumerable.Range(0, Steps.Items + 1), item =>
        {
            if (item == 0)
            {
                syncs.Hold();
                _ = node.SubmitAsync(QueueRequest.Of(new CreateVirtualHost(Utf8Text.Of("second"))), null, default).AsTask();
                SpinWait.SpinUntil(() => node.Status.AppliedIndex > node.Status.CommitIndex, TestCluster.Patience);
            }

            Volatile.Write(ref hasLastItem, item == Steps.Items);
        }));
        await TestCluster.EventuallyAsync(() => Volatile.Read(ref hasLastItem));

        await Should.ThrowAsync<ProblemException>(() => cluster.NodeClock.AdvanceUntilAsync(scan, TimeSpan.FromSeconds(1)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Waiting_messages_are_marked_after_a_crash_and_not_after_an_orderly_stop(bool crashes)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using (IConnection before = await cluster.ConnectAsync())
        {
            IChannel publisher = await before.CreateChannelAsync(new CreateChannelOptions(true, true));
            await publisher.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
            await publisher.BasicPublishAsync("", "orders", "1"u8.ToArray());
            await publisher.BasicPublishAsync("", "orders", "2"u8.ToArray());
            await before.CloseAsync();
        }

        await (crashes ? Task.CompletedTask : cluster.HostOf(1).Node.StopAsync(handOver: true));
        await cluster.Embedded.Nodes[0].RestartAsync();

        await using IConnection after = await cluster.ConnectAsync();
        IChannel channel = await after.CreateChannelAsync();
        (await channel.BasicGetAsync("orders", autoAck: true))!.Redelivered.ShouldBe(crashes);
        using var http = new HttpClient { BaseAddress = cluster.Urls[0] };
        using HttpResponseMessage received = await http.PostAsJsonAsync("/v1/queues/orders/receive", new { });
        ((bool)(await received.Content.ReadFromJsonAsync<JsonNode>())!["messages"]![0]!["redelivered"]!).ShouldBe(crashes);
    }

    /// <summary>Declares and consumes a queue whose name is its type. Returns the bodies of the deliveries.</summary>
    private static async Task<ChannelReader<string>> ConsumeAsync(IConnection connection, string type)
    {
        var bodies = Channel.CreateUnbounded<string>();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync(type, true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = type });
        await channel.BasicQosAsync(0, 10, global: false);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) => bodies.Writer.WriteAsync(Encoding.UTF8.GetString(delivery.Body.Span)).AsTask();
        await channel.BasicConsumeAsync(type, autoAck: false, consumer);
        return bodies.Reader;
    }
}
