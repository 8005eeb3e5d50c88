using RabbitMQ.Client;
using RaftMQ.Amqp.Wire;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Broker.Publishing;

/// <summary>A worker publishes a result and acknowledges its input, again and again, without waiting.</summary>
public sealed class FencedSettlementsTests : ChannelTest
{
    private const int Inputs = 20;

    /// <param name="refused">The result with this number goes to the deleted exchange.</param>
    [Theory]
    [InlineData(1, false)]
    [InlineData(8, false)]
    [InlineData(8, true)]
    [InlineData(Inputs, true)]
    public async Task Nothing_takes_effect_after_a_publish_that_the_engine_refuses(int refused, bool sendsEachAlone)
    {
        using RawConnection worker = await StartWorkerAsync();
        var results = new TaskCompletionSource();
        Cluster.Node.HoldsResults = results.Task;

        var frames = new FrameWriter();
        for (int number = 1; number <= Inputs; number++)
        {
            AddStep(frames, number, isRefused: number == refused);
            if (sendsEachAlone || number == Inputs)
            {
                int before = Cluster.Node.Settles;
                await worker.SendAsync(frames.Written);
                await TestCluster.EventuallyAsync(() => Cluster.Node.Settles > before);
                frames.Clear();
            }
        }

        results.SetResult();
        await worker.ReadAsync(AmqpMethod.ChannelClose);
        frames.Add(1, AmqpMethod.ChannelCloseOk);
        await worker.SendAsync(frames.Written);

        await TestCluster.EventuallyAsync(() => Queue("inputs").Held == 0);
        (Queue("inputs").Ready, Queue("results").Ready).ShouldBe((Inputs - refused + 1, refused - 1));
    }

    [Fact]
    public async Task The_errors_of_other_channels_do_not_make_a_publisher_repeat_its_messages()
    {
        using RawConnection worker = await StartWorkerAsync();
        IChannel honest = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await honest.BasicPublishAsync("", "results", new byte[1]);
        var frames = new FrameWriter();
        AddStep(frames, 1, isRefused: true);
        await worker.SendAsync(frames.Written);
        await worker.ReadAsync(AmqpMethod.ChannelClose);
        int before = Cluster.Node.Submitted.Count(kind => kind == OperationKind.Publish);

        await honest.BasicPublishAsync("", "results", new byte[1]);

        Cluster.Node.Submitted.Count(kind => kind == OperationKind.Publish).ShouldBe(before + 1);
    }

    private static void AddStep(FrameWriter frames, int number, bool isRefused)
    {
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, isRefused ? "gone" : "", "results", (byte)0);
        frames.Content(1, default, new byte[100], 4_096);
        frames.Add(1, AmqpMethod.BasicAck, (ulong)number, (byte)0);
    }

    private static async Task ConsumeInputsAsync(RawConnection worker, FrameWriter frames)
    {
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "inputs", "tag", (byte)0, default(FieldTable));
        await worker.SendAsync(frames.Written);
        for (int i = 0; i < Inputs; i++)
        {
            await worker.ReadAsync(AmqpMethod.BasicDeliver);
        }
    }

    /// <summary>The worker's connection has cached the exchange "gone". So only the engine knows that it is deleted.</summary>
    private async Task<RawConnection> StartWorkerAsync()
    {
        await FillAsync("inputs", Inputs);
        await DeclareAsync("results");
        await Channel.ExchangeDeclareAsync("gone", "fanout");
        Cluster.Clock.Freeze();
        var worker = new RawConnection(Cluster);
        await ConsumeInputsAsync(worker, RawClient.WithChannel());
        var frames = new FrameWriter();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "gone", "", (byte)0);
        frames.Content(1, default, default, 4_096);
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)0, (byte)0);
        await worker.SendAsync(frames.Written);
        await worker.ReadAsync(AmqpMethod.BasicQosOk);
        await Channel.ExchangeDeleteAsync("gone");
        return worker;
    }

    private QueueInfo Queue(string name) =>
        Cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of(name)), default).AsTask().Result.Value!;
}
