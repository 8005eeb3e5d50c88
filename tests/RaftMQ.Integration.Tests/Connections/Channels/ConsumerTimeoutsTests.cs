using RabbitMQ.Client;
using RaftMQ.Integration.Tests.Amqp;

namespace RaftMQ.Integration.Tests.Connections.Channels;

public sealed class ConsumerTimeoutsTests : ChannelTest
{
    [Fact]
    public async Task The_channels_of_a_connection_time_out_one_after_the_other_each_with_the_timeout_of_its_queue()
    {
        IChannel late = await HangAsync(1_200_000);
        IChannel early = await HangAsync(600_000);

        Cluster.Clock.Advance(TimeSpan.FromSeconds(700));
        await TestCluster.EventuallyAsync(() => early.IsClosed);
        await late.MessageCountAsync("q1200000");
        Cluster.Clock.Advance(TimeSpan.FromSeconds(700));
        await TestCluster.EventuallyAsync(() => late.IsClosed);

        early.CloseReason!.ReplyText.ShouldContain(" 600000 ms");
        late.CloseReason!.ReplyText.ShouldContain(" 1200000 ms");
    }

    private async Task<IChannel> HangAsync(int timeoutMs)
    {
        string queue = $"q{timeoutMs}";
        await DeclareAsync(queue, ("x-consumer-timeout", timeoutMs));
        await Channel.BasicPublishAsync("", queue, new byte[1]);
        await WhenReadyAsync(queue, 1);
        IChannel hung = await Connection.CreateChannelAsync();
        (await hung.BasicGetAsync(queue, autoAck: false)).ShouldNotBeNull();
        return hung;
    }
}
