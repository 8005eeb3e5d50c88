using RaftMQ.Amqp.Wire;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Rules;
using RaftMQ.Queues.Properties;
using RaftMQ.Server.Ports;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>AMQP 0-9-1.</summary>
internal sealed class AmqpDriver : Driver
{
    private const int FrameBytes = 131_072;

    private static readonly byte None = Bits(false);
    private static readonly byte Durable = Bits(false, true);
    private static readonly byte[] NoProperties = new MessageProperties().Encode();

    public override string Name => "AMQP";

    public override Protocol[] Protocols => [Protocol.Amqp];

    public override UnfinishedHandshake[] Handshakes =>
    [
        new("half of a frame", async scene =>
        {
            byte[] start = [.. "AMQP"u8, 0, 0, 9, 1, 1, 0, 0, 0, 0, 0x1F, 0xF0, .. new byte[8_100]];
            Stream connection = await scene.OpenAsync(scene.AmqpPort);
            await connection.WriteAsync(start);
            return (connection, start.Length);
        }),
    ];

    public override Hold[] Holds =>
    [
        new("half of a message", MemoryUse.Incoming, scene => scene.FloodUnfinishedAsync(
            scene.AmqpPort, _ => AddMessage(Opening(), scene.LargeBytes).Written[..^100].ToArray())),
        new("an open transaction", MemoryUse.Incoming, scene =>
        {
            FrameWriter start = Opening();
            start.Add(1, AmqpMethod.TxSelect);
            byte[] open = AddMessage(start, scene.LargeBytes).Written.ToArray();
            return scene.FloodUnfinishedAsync(scene.AmqpPort, _ => open);
        }),
        new("behind a paused publish", MemoryUse.Paused, scene =>
            scene.FloodAsync(scene.AmqpPort, Opening().Written, AddMessage(new FrameWriter(), 2_000).Written))
        {
            PrepareAsync = scene => scene.FillVirtualHostAsync(),
            StopsTheReader = true,
        },
        new("unread replies", MemoryUse.Buffered, scene =>
        {
            var declare = new FrameWriter();
            declare.Add(1, AmqpMethod.BasicCancel, Scene.LongName(1), None);
            return scene.FloodAsync(scene.AmqpPort, Opening().Written, declare.Written);
        })
        {
            StopsTheReader = true,
        },
        new("unread messages", MemoryUse.Outgoing, async scene =>
        {
            FrameWriter start = Opening();
            start.Add(1, AmqpMethod.BasicConsume, Ticket, Scene.Sink, "", None, NoArguments);
            await (await scene.OpenAsync(scene.AmqpPort)).WriteAsync(start.Written);
        })
        {
            PrepareAsync = scene => scene.FillWithLargeAsync(),
        },
    ];

    public override Pile[] Piles =>
    [
        new("channels with a consumer", (scene, _) => OnManyChannelsAsync(scene, (frames, channel) =>
            frames.Add(channel, AmqpMethod.BasicConsume, Ticket, Scene.Sink, "", None, NoArguments))),
        new("channels with an open transaction", (scene, _) => OnManyChannelsAsync(scene, (frames, channel) =>
        {
            frames.Add(channel, AmqpMethod.TxSelect);
            AddMessage(frames, 10, channel);
        })),
        new("channels that wait for a paused publish", (scene, _) => OnManyChannelsAsync(scene, (frames, channel) =>
            AddMessage(frames, 10, channel).Add(channel, AmqpMethod.BasicCancel, "any", None)))
        {
            PrepareAsync = scene => scene.FillVirtualHostAsync(),
        },
    ];

    public override Store[] Stores =>
    [
        new("publish", Stored.TopicMessage, (scene, n) => PublishAsync(scene, "amq.topic", $"t.{n}")),
        new("publish to a queue", Stored.QueueMessage, (scene, _) => PublishAsync(scene, "", Scene.Sink)),
        new("transaction", Stored.TopicMessage, async (scene, n) =>
        {
            RawChannel channel = await scene.AmqpAsync();
            await channel.ReopenAsync();
            await channel.CallAsync(AmqpMethod.TxSelect);
            channel.Publish("amq.topic", $"t.{n}", Scene.Payload);
            return await TryAsync(scene, AmqpMethod.TxCommit);
        }),
        new("queue", Stored.Record, (scene, n) =>
            TryAsync(scene, AmqpMethod.QueueDeclare, Ticket, Scene.LongName(n), Durable, NoArguments)),
        new("exchange", Stored.Record, (scene, n) =>
            TryAsync(scene, AmqpMethod.ExchangeDeclare, Ticket, Scene.LongName(n), "direct", Durable, NoArguments)),
        new("binding", Stored.Record, (scene, n) =>
            TryAsync(scene, AmqpMethod.QueueBind, Ticket, Scene.Sink, "amq.topic", Scene.LongName(n), None, NoArguments)),
    ];

    public override Read[] Reads =>
    [
        new("get", async (scene, publish) =>
        {
            await publish();
            RawChannel channel = await scene.AmqpAsync();
            return await AcceptAsync(channel, await channel.TryAsync(AmqpMethod.BasicGet, Ticket, Scene.Sink, None));
        })
        {
            Consumes = Scene.Sink,
        },
        new("consume", (scene, publish) => ConsumeAsync(scene, publish, Scene.Sink, NoArguments)) { Consumes = Scene.Sink },
        new("stream", (scene, publish) =>
            ConsumeAsync(scene, publish, Scene.Stream, FieldTable.Of([new("x-stream-offset", "first")]))),
        new("own queue for a topic", async (scene, publish) =>
            await TryAsync(scene, AmqpMethod.QueueDeclare, Ticket, "own", Durable, NoArguments)
            && await TryAsync(scene, AmqpMethod.QueueBind, Ticket, "own", "amq.topic", "t.1", None, NoArguments)
                ? await ConsumeAsync(scene, publish, "own", NoArguments) : null)
        {
            IsByTopic = true,
            Consumes = "own",
        },
    ];

    public override Burst[] Bursts =>
    [
        new("publishes with confirms", async scene =>
        {
            RawChannel channel = await scene.AmqpAsync();
            await channel.CallAsync(AmqpMethod.ConfirmSelect, None);
            Array.ForEach(new int[Scene.Many], _ => channel.Publish("", Scene.Sink, "m"));
            await channel.SyncAsync();
            channel.Pushed.Last().Tag.ShouldBe((ulong)Scene.Many);
        }),
        new("deliveries and their acks", async scene =>
        {
            RawChannel channel = await scene.AmqpAsync();
            await channel.CallAsync(AmqpMethod.BasicConsume, Ticket, Scene.Sink, "", None, NoArguments);
            for (int i = 0; i < Scene.Many; i++)
            {
                channel.Add(AmqpMethod.BasicAck, (await channel.NextDeliveryAsync()).Tag, None);
            }

            await channel.ReopenAsync();
        })
        {
            PrepareAsync = scene => scene.FillSinkAsync(Scene.Many),
        },
        new("declarations on many channels", async scene =>
        {
            FrameWriter frames = Opening();
            for (ushort channel = 2; channel < 2 + Scene.Many; channel++)
            {
                frames.Add(channel, AmqpMethod.ChannelOpen, "");
                frames.Add(channel, AmqpMethod.QueueDeclare, Ticket, $"q{channel}", Durable, NoArguments);
            }

            RawConnection connection = scene.Keep(new RawConnection(scene.Cluster));
            await connection.SendAsync(frames.Written);
            for (int i = 0; i < Scene.Many; i++)
            {
                await connection.ReadAsync(AmqpMethod.QueueDeclareOk);
            }
        }),
    ];

    public override HeaderPublish[] HeaderPublishes =>
        [new("publish", (scene, name, value) => PublishAsync(scene, "amq.topic", "t.1", new() { [name] = value }))];

    private static FieldTable NoArguments => default;

    /// <summary>A handshake of AMQP is never large, because its frames have at most 8 KiB.</summary>
    public override async Task<bool> LogInAsync(Scene scene, bool isLarge = false)
    {
        RawConnection connection = scene.Keep(new RawConnection(scene.Cluster));
        try
        {
            await connection.SendAsync(Opening().Written);
            return (await connection.ReadAsync(AmqpMethod.ChannelOpenOk, AmqpMethod.ConnectionClose)).Method
                == AmqpMethod.ChannelOpenOk;
        }
        catch (IOException)
        {
            return false;
        }
    }

    internal static FrameWriter Opening() => RawClient.WithChannel(0, Scene.User, Scene.Password);

    private static FrameWriter AddMessage(FrameWriter frames, int bytes, ushort channel = 1)
    {
        frames.Add(channel, AmqpMethod.BasicPublish, Ticket, "", Scene.Sink, None);
        frames.Content(channel, NoProperties, new byte[bytes], FrameBytes);
        return frames;
    }

    private static Task OnManyChannelsAsync(Stage scene, Action<FrameWriter, ushort> use)
    {
        FrameWriter frames = Opening();
        for (ushort channel = 2; channel < 2 + Scene.Many; channel++)
        {
            frames.Add(channel, AmqpMethod.ChannelOpen, "");
            use(frames, channel);
        }

        return scene.SendAndDiscardAsync(scene.AmqpPort, frames.Written);
    }

    private static async Task<bool> TryAsync(Scene scene, AmqpMethod method, params object[] arguments) =>
        (await (await scene.AmqpAsync()).TryAsync(method, arguments)).CloseCode == 0;

    private static async Task<bool> PublishAsync(
        Scene scene, string exchange, string routingKey, Dictionary<string, object?>? headers = null)
    {
        RawChannel channel = await scene.AmqpAsync();
        await channel.CallAsync(AmqpMethod.ConfirmSelect, None);
        channel.Publish(exchange, routingKey, Scene.Payload, headers: headers);
        return (await channel.SyncAsync()).CloseCode == 0 && channel.Pushed.Dequeue().Method == AmqpMethod.BasicAck;
    }

    private static async Task<string?> ConsumeAsync(Scene scene, Func<Task> publish, string queue, FieldTable arguments)
    {
        await publish();
        RawChannel channel = await scene.AmqpAsync();
        await channel.CallAsync(AmqpMethod.BasicQos, 0u, (ushort)1, None);
        return await TryAsync(scene, AmqpMethod.BasicConsume, Ticket, queue, "", None, arguments)
            ? await AcceptAsync(channel, await channel.NextDeliveryAsync()) : null;
    }

    private static async Task<string?> AcceptAsync(RawChannel channel, ServerMethod delivery)
    {
        if (delivery.Tag == 0)
        {
            return null;
        }

        channel.Add(AmqpMethod.BasicAck, delivery.Tag, None);
        await channel.ReopenAsync();
        return delivery.Body;
    }
}
