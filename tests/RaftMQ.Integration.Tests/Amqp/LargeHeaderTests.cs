using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Large properties need the write permission, and count as unfinished.</summary>
public sealed class LargeHeaderTests
{
    private const int FrameBytes = 131_072;

    private static readonly MessageProperties Large = new() { Headers = FieldTable.Of([new("h", new string('x', 6_000))]) };

    [Fact]
    public async Task A_user_who_may_not_publish_is_refused_before_the_body()
    {
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("shop", "", "", "");
        FrameWriter frames = RawClient.WithChannel(user: "shop", password: SecuredCluster.Password);
        AddWithoutBody(frames, 1);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldStartWith("ChannelClose 403");
    }

    [Fact]
    public async Task Large_headers_of_all_channels_share_the_limit_and_free_it_again()
    {
        await using TestCluster cluster = await StartAsync(maxMemoryBytes: 100_000);

        (await SendOnChannelsAsync(100)).ShouldBe((AmqpMethod.ConnectionClose, 506));
        (await SendOnChannelsAsync(8)).Method.ShouldBe(AmqpMethod.ConnectionCloseOk);

        Task<(AmqpMethod Method, int Code)> SendOnChannelsAsync(int count)
        {
            FrameWriter frames = RawClient.WithChannel();
            for (ushort channel = 2; channel < 2 + count; channel++)
            {
                frames.Add(channel, AmqpMethod.ChannelOpen, "");
                AddWithoutBody(frames, channel);
            }

            return RawConnection.SendAndCloseAsync(cluster, frames);
        }
    }

    [Fact]
    public async Task Messages_larger_than_the_limit_fit_one_after_the_other()
    {
        await using TestCluster cluster = await StartAsync(maxMemoryBytes: 100);
        FrameWriter frames = RawClient.WithChannel();
        for (ushort channel = 2; channel < 5; channel++)
        {
            frames.Add(channel, AmqpMethod.ChannelOpen, "");
            frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(channel, Large.Encode(), new byte[channel == 3 ? 5_000 : 1], 4_096);
        }

        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ConnectionCloseOk");
    }

    [Fact]
    public async Task A_message_with_usual_headers_passes_while_the_limit_is_reached()
    {
        await using TestCluster cluster = await StartAsync(maxMemoryBytes: 100);
        var usual = new MessageProperties { Headers = FieldTable.Of([new("h", new string('x', 2_000))]) };
        FrameWriter frames = RawClient.WithChannel();
        AddWithoutBody(frames, 1);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(2, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(2, usual.Encode(), new byte[1], FrameBytes);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ConnectionCloseOk");
    }

    private static Task<TestCluster> StartAsync(long maxMemoryBytes) =>
        TestCluster.StartAsync(configure: node => node with { ClientBytes = maxMemoryBytes });

    private static void AddWithoutBody(FrameWriter frames, ushort channel)
    {
        frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        var content = new FrameWriter();
        content.Content(channel, Large.Encode(), new byte[1], FrameBytes);
        frames.Bytes(content.Written.Span[..^(1 + Frame.OverheadBytes)]);
    }
}
