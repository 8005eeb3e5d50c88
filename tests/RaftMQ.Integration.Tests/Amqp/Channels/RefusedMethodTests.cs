using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Methods that are not allowed or not supported. The codes are RabbitMQ's.</summary>
public sealed class RefusedMethodTests
{
    private readonly FrameWriter _frames = RawClient.WithChannel();

    [Fact]
    public async Task A_consumer_tag_cannot_be_used_twice()
    {
        _frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        _frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "me", (byte)0, default(FieldTable));
        _frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "me", (byte)0, default(FieldTable));

        (await SendAsync()).ShouldStartWith("ConnectionClose 530");
    }

    [Fact]
    public async Task A_channel_with_transactions_cannot_have_confirms()
    {
        _frames.Add(1, AmqpMethod.TxSelect);
        _frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);

        (await SendAsync()).ShouldStartWith("ChannelClose 406");
    }

    [Fact]
    public async Task A_channel_with_confirms_cannot_have_transactions()
    {
        _frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        _frames.Add(1, AmqpMethod.TxSelect);

        (await SendAsync()).ShouldStartWith("ChannelClose 406");
    }

    [Fact]
    public async Task An_immediate_publish_is_not_supported()
    {
        _frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)2);

        (await SendAsync()).ShouldStartWith("ConnectionClose 540");
    }

    [Fact]
    public async Task A_prefetch_size_is_not_supported()
    {
        _frames.Add(1, AmqpMethod.BasicQos, 1_000u, (ushort)0, (byte)0);

        (await SendAsync()).ShouldStartWith("ConnectionClose 540");
    }

    [Fact]
    public async Task Stopping_the_flow_of_a_channel_is_not_supported()
    {
        _frames.Add(1, AmqpMethod.ChannelFlow, (byte)0);

        (await SendAsync()).ShouldStartWith("ConnectionClose 540");
    }

    [Fact]
    public async Task A_channel_above_the_limit_closes_the_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(limits: options => options with { MaxChannels = 2 });
        _frames.Add(2, AmqpMethod.ChannelOpen, "");
        (await RawClient.SendAsync(cluster, _frames.Written.ToArray())).ShouldBe("ChannelOpenOk");

        _frames.Add(3, AmqpMethod.ChannelOpen, "");

        (await RawClient.SendAsync(cluster, _frames.Written.ToArray())).ShouldStartWith("ConnectionClose 530");
    }

    private async Task<string> SendAsync()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        return await RawClient.SendAsync(cluster, _frames.Written.ToArray());
    }
}
