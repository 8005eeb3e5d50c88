using RabbitMQ.Client;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>What a client may send by mistake or on purpose.</summary>
public sealed class InvalidInputTests
{
    private const int Mutations = 1_000;

    [Fact]
    public async Task Changed_cut_and_random_bytes_close_only_their_own_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        byte[] session = Session();
        (await RawClient.SendAsync(cluster, session)).ShouldBe("ConnectionCloseOk", "the session is valid before it is changed");

        var random = new Random(1);
        for (int i = 0; i < Effort.Of(quick: Mutations / 10, gate: Mutations / 4, full: Mutations); i++)
        {
            (await RawClient.SendAsync(cluster, Changed(session, random))).ShouldNotContain("INTERNAL_ERROR");
        }

        cluster.Logs.Lines.ShouldAllBe(line => line.Contains("without confirms"));
        await using IConnection connection = await cluster.ConnectAsync();
        connection.IsOpen.ShouldBeTrue();
    }

    /// <summary>The bytes of a client that declares, publishes, consumes and leaves.</summary>
    private static byte[] Session()
    {
        byte[] properties = new MessageProperties
        {
            ContentType = "text/plain",
            Expiration = "60000",
            Headers = FieldTable.Of([new("a", 1L), new("b", FieldTable.Of([new("c", "d")]))]),
        }.Encode().ToArray();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ExchangeDeclare, (ushort)0, "news", "topic", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "work", (byte)0, FieldTable.Of([new("x-max-length", 10L)]));
        frames.Add(1, AmqpMethod.QueueBind, (ushort)0, "work", "news", "a.*", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "news", "a.b", (byte)1);
        frames.Content(1, properties, "hello"u8, 131_072);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "work", (byte)0);
        frames.Add(1, AmqpMethod.BasicNack, 0UL, (byte)3);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "work", "me", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicCancel, "me", (byte)0);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "bye", 0u);
        return frames.Written.ToArray();
    }

    private static byte[] Changed(byte[] session, Random random)
    {
        byte[] changed = [.. session];
        for (int i = random.Next(1, 4); i > 0; i--)
        {
            changed[random.Next(8, changed.Length)] = (byte)random.Next(256);
        }

        return random.Next(4) == 0 ? changed[..random.Next(changed.Length)] : changed;
    }
}
