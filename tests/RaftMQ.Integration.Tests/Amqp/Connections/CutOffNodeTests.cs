using System.Collections.Concurrent;
using System.Net.Sockets;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Node;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>A node that is cut off disconnects its clients (src/RaftMQ.Replica/README.md#serving-permit).</summary>
public sealed class CutOffNodeTests
{
    private static readonly Dictionary<string, object?> SingleActive = new() { ["x-single-active-consumer"] = true };

    [Fact, Slow]
    public async Task A_connection_is_closed_before_the_next_single_active_consumer_gets_its_message()
    {
        await using TestCluster cluster = await StartAsync();
        (uint node, uint other) = FollowersOf(cluster);
        await using IConnection first = await cluster.ConnectAsync(node);
        await using IConnection second = await cluster.ConnectAsync(other);
        var seen = new ConcurrentQueue<string>();
        IChannel channel = await ConsumeAsync(first, _ => seen.Enqueue("first"));
        await ConsumeAsync(second, message => seen.Enqueue($"second, {message.Redelivered}, {first.CloseReason?.ReplyCode}"));
        await channel.BasicPublishAsync("", "a", "one"u8.ToArray());
        await TestCluster.EventuallyAsync(() => seen.Count == 1);

        cluster.Lose(node, _ => true);

        await TestCluster.EventuallyAsync(() => seen.Count == 2);
        seen.ShouldBe(["first", "second, True, 320"]);
        first.CloseReason!.ReplyText.ShouldContain(Wording.Of("cut off", "CloseReasons.cs"));
    }

    [Fact]
    public async Task No_message_is_delivered_between_the_end_of_a_permit_and_the_closing_of_its_connections()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        int received = 0;
        await ConsumeAsync(connection, _ => received++);

        // Callbacks run in reverse order. So this callback delays the closing, as a pause of the process can.
        ServingPermit permit = cluster.Node.Status.Permit!;
        var mayClose = new TaskCompletionSource();
        await using CancellationTokenRegistration delay = permit.Ended.Register(() => mayClose.Task.Wait(TestCluster.Patience));
        permit.End();
        var publish = new Publish(MessageContent.For(QueueName.Of("a"), "one"u8.ToArray()));
        await cluster.QueuesOf(1).SubmitAsync(QueueRequest.Of(publish), null, default);
        await TestCluster.EventuallyAsync(() => received > 0 || cluster.Node.Settles > 0);
        mayClose.SetResult();

        await TestCluster.EventuallyAsync(() => !connection.IsOpen);
        received.ShouldBe(0);
    }

    [Fact, Slow]
    public async Task The_stock_client_uses_the_next_address_while_a_node_is_cut_off()
    {
        await using TestCluster cluster = await StartAsync();
        (uint node, uint other) = FollowersOf(cluster);
        var factory = new ConnectionFactory { EndpointResolverFactory = addresses => new InOrder(addresses) };
        AmqpTcpEndpoint[] both = [new("127.0.0.1", cluster.PortOf(node)), new("127.0.0.1", cluster.PortOf(other))];
        for (int i = 0; i < 2; i++)
        {
            cluster.Lose(node, _ => true);
            await TestCluster.EventuallyAsync(() => !Listens(cluster, node));
            await using IConnection during = await factory.CreateConnectionAsync(both);
            during.Endpoint.Port.ShouldBe(cluster.PortOf(other));

            cluster.Lose(node, null);
            await TestCluster.EventuallyAsync(() => Listens(cluster, node));
            await using IConnection after = await factory.CreateConnectionAsync(both);
            after.Endpoint.Port.ShouldBe(cluster.PortOf(node));
        }
    }

    [Fact]
    public async Task A_node_that_reaches_no_leader_closes_a_new_connection_before_it_asks_for_a_password()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            3, options => options with
            {
                Replica = options.Replica with { LeaderWaitMilliseconds = 300, CutOffMilliseconds = 60_000 },
            });
        cluster.Lose(1, _ => true);
        await TestCluster.EventuallyAsync(() => cluster.Leader is not (null or 1));
        using var client = new RawConnection(cluster);

        await client.SendAsync(RawClient.WithChannel().Written[..8]);

        await Assert.ThrowsAnyAsync<IOException>(client.ReadFrameAsync);
    }

    [Fact]
    public async Task An_unknown_outcome_closes_the_connection_and_gets_neither_a_nack_nor_a_later_ack()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { LastConfirmsMs = 60_000 });
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ConfirmSelectOk);
        var results = new TaskCompletionSource();
        cluster.Node.Pause = results.Task;
        for (int i = 1; i <= 2; i++)
        {
            cluster.Node.LosesResults = i == 1;
            var publish = new FrameWriter();
            publish.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            publish.Content(1, [0, 0], "m"u8, 4_096);
            await client.SendAsync(publish.Written);
            await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Count == i);
        }

        results.SetResult();

        (AmqpMethod method, ReadOnlyMemory<byte> arguments) =
            await client.ReadAsync(AmqpMethod.BasicAck, AmqpMethod.BasicNack, AmqpMethod.ConnectionClose);
        (method, new ArgumentReader(arguments).Short()).ShouldBe((AmqpMethod.ConnectionClose, (ushort)320));
    }

    [Fact]
    public async Task A_message_that_was_certainly_not_stored_gets_a_nack_before_the_node_sends_its_client_away()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, [0, 0], "m"u8, 4_096);
        cluster.Node.IsRefusing = true;

        await client.SendAsync(frames.Written);

        (await client.ReadAsync(AmqpMethod.BasicNack, AmqpMethod.ConnectionClose)).Method.ShouldBe(AmqpMethod.BasicNack);
        new ArgumentReader((await client.ReadAsync(AmqpMethod.ConnectionClose)).Arguments).Short().ShouldBe((ushort)320);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task No_close_is_confirmed_whose_acknowledgements_the_node_could_not_execute(ushort channel)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)2, 0U);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, [0, 0], "m"u8, 4_096);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicGetOk);
        cluster.Node.IsRefusing = true;
        var last = new FrameWriter();
        last.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        last.Add(channel, channel == 0 ? AmqpMethod.ConnectionClose : AmqpMethod.ChannelClose, (ushort)200, "", 0U);

        await client.SendAsync(last.Written);
        await TestCluster.EventuallyAsync(() => cluster.Node.Refused >= 4);
        cluster.Node.Status.Permit!.End();

        (await client.ReadAsync(AmqpMethod.ChannelCloseOk, AmqpMethod.ConnectionCloseOk, AmqpMethod.ConnectionClose))
            .Method.ShouldBe(AmqpMethod.ConnectionClose);
    }

    private static Task<TestCluster> StartAsync() => TestCluster.StartAsync(
        3, options => options with
        {
            Replica = options.Replica with { CutOffMilliseconds = 3_000, LostNodeMilliseconds = 5_000 },
        });

    private static (uint, uint) FollowersOf(TestCluster cluster)
    {
        uint? leader = cluster.Leader;
        return (cluster.Nodes.First(node => node != leader), cluster.Nodes.Last(node => node != leader));
    }

    private static async Task<IChannel> ConsumeAsync(IConnection connection, Action<BasicDeliverEventArgs> receive)
    {
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", durable: true, exclusive: false, autoDelete: false, SingleActive);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            receive(message);
            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync("a", autoAck: false, consumer);
        return channel;
    }

    private static bool Listens(TestCluster cluster, uint node)
    {
        try
        {
            using var client = new TcpClient("127.0.0.1", cluster.PortOf(node));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>Keeps the order of the addresses. The default resolver shuffles them.</summary>
    private sealed class InOrder(IEnumerable<AmqpTcpEndpoint> addresses) : IEndpointResolver
    {
        public IEnumerable<AmqpTcpEndpoint> All() => addresses;
    }
}
