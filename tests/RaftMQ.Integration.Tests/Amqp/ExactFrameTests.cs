using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Details of frames that the stock client hides.</summary>
public sealed class ExactFrameTests
{
    private const int FrameBytes = 131_072;

    [Fact]
    public async Task No_method_gets_a_response_after_a_publish_has_closed_the_channel()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = WithQueue();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "missing", "", (byte)0);
        frames.Content(1, default, default, FrameBytes);
        frames.Add(1, AmqpMethod.QueuePurge, (ushort)0, "a", (byte)0);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldStartWith("ChannelClose 404");
    }

    [Fact]
    public async Task An_error_of_the_connection_names_its_method()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = WithQueue();
        frames.Add(1, AmqpMethod.BasicRecover, (byte)0);
        await client.SendAsync(frames.Written);

        var close = new ArgumentReader((await client.ReadAsync(AmqpMethod.ConnectionClose)).Arguments);

        $"{close.Short()} {close.ShortText()} {(AmqpMethod)close.Long()}"
            .ShouldBe("540 NOT_IMPLEMENTED - requeue=false BasicRecover");
    }

    [Fact]
    public async Task A_property_that_is_not_text_keeps_its_bytes_when_headers_are_added()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        byte[] correlationId = [200, .. Enumerable.Repeat((byte)0xFF, 200)];
        FrameWriter frames = WithQueue();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, [0x04, 0, .. correlationId], default, FrameBytes);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "me", (byte)0, default(FieldTable));
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicDeliver);

        frames.Clear();
        frames.Add(1, AmqpMethod.BasicReject, 1UL, (byte)1);
        await client.SendAsync(frames.Written);

        await client.ReadAsync(AmqpMethod.BasicDeliver);
        (await client.ReadFrameAsync())[^202..^1].ShouldBe(correlationId);
    }

    [Fact]
    public async Task A_get_has_a_higher_tag_than_the_deliveries_that_wait_before_it()
    {
        const int Prefetch = 200;
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = WithQueue();
        for (int i = 0; i <= Prefetch; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(1, default, new byte[60_000], FrameBytes);
        }

        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)Prefetch, (byte)0);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "me", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "done", (byte)0, default(FieldTable));
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() =>
            cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of("done")), default).AsTask().Result.Value is not null);

        new ArgumentReader((await client.ReadAsync(AmqpMethod.BasicGetOk)).Arguments).LongLong().ShouldBe(Prefetch + 1UL);
    }

    [Fact]
    public async Task An_argument_of_type_L_is_a_number_and_does_not_hide_later_arguments()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        byte[] arguments = [13, .. "x-message-ttlL"u8, 0, 0, 0, 1, 0, 0, 0, 0, 12, .. "x-max-lengthb"u8, 7];
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, new FieldTable(arguments));
        FieldTable same = FieldTable.Of([new("x-message-ttl", 1L << 32), new("x-max-length", 7L)]);
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, same);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("QueueDeclareOk");
    }

    [Fact]
    public async Task An_argument_of_an_unknown_type_is_a_syntax_error()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        byte[] arguments = [1, .. "a?"u8];
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, new FieldTable(arguments));

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldStartWith("ConnectionClose 502");
    }

    [Fact]
    public async Task A_header_of_an_unknown_type_is_kept_when_headers_are_added()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        byte[] headers = [1, .. "aU"u8, 0, 7];
        FrameWriter frames = WithQueue();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, new MessageProperties { Headers = new FieldTable(headers) }.Encode(), default, FrameBytes);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "me", (byte)0, default(FieldTable));
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicDeliver);

        frames.Clear();
        frames.Add(1, AmqpMethod.BasicReject, 1UL, (byte)1);
        await client.SendAsync(frames.Written);

        await client.ReadAsync(AmqpMethod.BasicDeliver);
        (await client.ReadFrameAsync())[^6..^1].ShouldBe(headers);
    }

    private static FrameWriter WithQueue()
    {
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        return frames;
    }
}
