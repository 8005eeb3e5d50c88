using RaftMQ.Integration.Tests.Amqp10;
using RaftMQ.Server.Ports;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>AMQP 1.0.</summary>
internal sealed class Amqp10Driver : Driver
{
    private const string Sink = $"/queues/{Scene.Sink}";

    public static readonly Composite StreamFromFirst = new(
        "source", ("address", $"/queues/{Scene.Stream}"),
        ("filter", SymbolMap(("from", new Described(new Symbol("rabbitmq:stream-offset-spec"), "first")))));

    public override string Name => "AMQP 1.0";

    public override Protocol[] Protocols => [Protocol.Amqp];

    public override UnfinishedHandshake[] Handshakes =>
    [
        new("half of a frame", async scene =>
        {
            byte[] start = [.. RawAmqp10Client.SaslHeader, 0, 0, 0x1F, 0xF0, 2, 1, 0, 0, .. new byte[8_100]];
            Stream connection = await scene.OpenAsync(scene.AmqpPort);
            await connection.WriteAsync(start);
            return (connection, start.Length);
        }),
    ];

    public override Hold[] Holds =>
    [
        new("half of a message", MemoryUse.Incoming, scene => ManyTimesAsync(scene, async () =>
            await SendUnfinishedAsync(scene, await (await BeginAsync(scene)).SenderAsync(Sink)))),
        new("half of a message on many links", MemoryUse.Incoming, async scene =>
        {
            RawSession session = await BeginAsync(scene);
            for (int sent = 0; sent < scene.FloodBytes; sent += scene.LargeBytes)
            {
                await SendUnfinishedAsync(scene, await session.SenderAsync(Sink));
            }
        }),
        new("an open transaction", MemoryUse.Incoming, scene => ManyTimesAsync(scene, async () =>
        {
            RawSession session = await BeginAsync(scene);
            RawTransaction transaction = await RawTransaction.DeclareAsync(session);
            await (await session.SenderAsync(Sink)).SendAsync(LargeOf(scene), ("state", transaction.State()));
        })),
        new("behind a paused publish", MemoryUse.Paused, async scene =>
        {
            // The whole flood stays within the first credit.
            var message = RawMessage.Of(RawMessage.Data(new byte[scene.FloodBytes / Scene.Many]));
            RawLink link = await (await BeginAsync(scene)).SenderAsync(Sink);
            for (int i = 0; i < Scene.Many; i++)
            {
                await link.SendAsync(message);
            }
        })
        {
            PrepareAsync = scene => scene.FillVirtualHostAsync(),
            StopsTheReader = true,
        },
        new("unread replies", MemoryUse.Buffered, scene =>
        {
            var attach = new Composite(
                "attach", ("name", Scene.LongName(1)), ("handle", 0), ("role", false), ("source", new Composite("source")),
                ("target", new Composite("target")), ("initial-delivery-count", 0));
            byte[] piece = RawFrames.Of(attach, new Composite("detach", ("handle", 0), ("closed", true)));
            return scene.FloodAsync(scene.AmqpPort, RawFrames.Opening(Scene.User, Scene.Password), piece);
        })
        {
            StopsTheReader = true,
        },
        new("unread messages", MemoryUse.Outgoing, async scene => await (await BeginAsync(scene)).ReceiverAsync(Sink, 100))
        {
            PrepareAsync = scene => scene.FillWithLargeAsync(),
        },
    ];

    public override Pile[] Piles =>
    [
        new("sessions with a consumer", async (scene, _) =>
            await BeginManyAsync(scene, RawFrames.Receiver(Sink), RawFrames.Flow(handle: 1, credit: 10))),
        new("sessions with a message that waits, and grows when it is converted", async (scene, _) =>
        {
            Stream connection = await BeginManyAsync(scene, RawFrames.Sender(Sink));
            await SendAsync(connection, 0, RawFrames.Sender(Sink));
            await scene.WhenCalmAsync();
            for (int id = 0; id < 50; id++)
            {
                byte[] filler = RawMessage.Of(RawMessage.Data(new byte[100_000])).Bytes;
                await connection.WriteAsync(RawAmqp10Client.Frame(0, RawFrames.Transfer(0, id), filler));
                await (id < 45 ? Task.CompletedTask : scene.WhenCalmAsync());
            }

            byte[] numbers = [0xF0, 0, 0, 3, 0xED, 0, 0, 3, 0xE8, 0x53, .. new byte[1_000]];
            var message = RawMessage.Of(RawMessage.AnnotationsSection(("x-numbers", new Encoded(numbers))), RawMessage.Data("m"));
            for (int channel = 1; channel <= Scene.Many; channel++)
            {
                await connection.WriteAsync(RawAmqp10Client.Frame(channel, RawFrames.Transfer(0, 0), message.Bytes));
            }
        })
        {
            PrepareAsync = scene => scene.FillVirtualHostAsync(),
        },
        new("readers of a stream that take their credit back", async (scene, _) =>
        {
            Composite reader = RawFrames.Receiver("").With(("source", StreamFromFirst));
            Stream connection = await BeginManyAsync(scene, reader);
            foreach (int credit in (int[])[500, 0])
            {
                for (int channel = 1; channel <= Scene.Many; channel++)
                {
                    await SendAsync(connection, channel, RawFrames.Flow(handle: 1, credit).With(("incoming-window", 0)));
                }

                await scene.WhenCalmAsync();
            }
        })
        {
            PrepareAsync = scene => scene.AdminAsync(
                HttpMethod.Post, $"/v1/queues/{Scene.Stream}/messages",
                new { messages = Enumerable.Repeat(new { body = "m" }, 500) }),
        },
    ];

    public override Store[] Stores =>
    [
        new("publish", Stored.TopicMessage, (scene, n) => PublishAsync(scene, Topic(n), Scene.Payload)),
        new("publish to a queue", Stored.QueueMessage, (scene, _) => PublishAsync(scene, Sink, Scene.Payload)),
        new("publish with an address in the message", Stored.TopicMessage, (scene, n) => PublishAsync(
            scene, null, RawMessage.Of(new Composite("properties", ("to", Topic(n))), RawMessage.Data(Scene.Payload)))),
        new("transaction", Stored.TopicMessage, (scene, n) => TryAsync(scene, async session =>
        {
            RawTransaction transaction = await RawTransaction.DeclareAsync(session);
            await (await session.SenderAsync(Topic(n))).PublishAsync(Scene.Payload, ("state", transaction.State()));
            return (await transaction.CommitAsync()).Name == "accepted";
        })),
        new("queue of JMS", Stored.Record, (scene, n) => TryAsync(scene, async session =>
            await session.SenderAsync(null, ("target", JmsQueue(Scene.LongName(n)))) is not null)),
        new("dynamic queue", Stored.Record, (scene, _) => TryAsync(scene, keepsSession: true, act: async session =>
            (await session.AttachReceiverAsync(null, ("source", new Composite("source", ("dynamic", true)))))
                .Attached["source"] is not null)),
        new("queue", Stored.Record, (scene, n) => ManageAsync(scene, "PUT", $"/queues/{Scene.LongName(n)}", ("durable", true))),
        new("exchange", Stored.Record, (scene, n) =>
            ManageAsync(scene, "PUT", $"/exchanges/{Scene.LongName(n)}", ("type", "direct"), ("durable", true))),
        new("binding", Stored.Record, (scene, n) => BindAsync(scene, Scene.Sink, Scene.LongName(n))),
    ];

    public override Read[] Reads =>
    [
        new("consume", (scene, publish) => ConsumeAsync(scene, publish, Sink)) { Consumes = Scene.Sink },
        new("consume settled", (scene, publish) => ConsumeAsync(scene, publish, Sink, ("snd-settle-mode", 1)))
        {
            Consumes = Scene.Sink,
        },
        new("browse", (scene, publish) => ConsumeAsync(
            scene, publish, null, ("source", new Composite("source", ("address", Sink), ("distribution-mode", "copy"))))),
        new("stream", (scene, publish) => ConsumeAsync(scene, publish, null, ("source", StreamFromFirst))),
        new("own queue for a topic", async (scene, publish) =>
            await ManageAsync(scene, "PUT", "/queues/own", ("durable", true)) && await BindAsync(scene, "own", "t.1")
                ? await ConsumeAsync(scene, publish, "/queues/own") : null)
        {
            IsByTopic = true,
            Consumes = "own",
        },
    ];

    public override Burst[] Bursts =>
    [
        new("unsettled publishes", async scene =>
        {
            RawLink link = await (await BeginAsync(scene)).SenderAsync(Sink);
            (await link.PublishAllAsync(Enumerable.Repeat("m", Scene.Many))).ShouldAllBe(outcome => outcome == "accepted");
        }),
        new("deliveries, each with its own credit and disposition", async scene =>
        {
            RawLink link = await (await BeginAsync(scene)).ReceiverAsync(Sink, Scene.Many / 2);
            for (int i = 0; i < Scene.Many; i++)
            {
                await link.Session.AcceptAsync(await link.ReceiveAsync());
                await link.FlowAsync(Scene.Many / 2);
            }

            await link.Session.EndAsync();
        })
        {
            PrepareAsync = scene => scene.FillSinkAsync(Scene.Many),
        },
        new("queues of JMS on many sessions", async scene =>
        {
            RawAmqp10Client client = await scene.Amqp10Async();
            await client.SendAsync([.. Enumerable.Range(0, Scene.Many).SelectMany(channel => RawFrames.Of(
                channel, RawFrames.Begin(), RawFrames.Sender(null).With(("target", JmsQueue($"q{channel}")))))]);
            for (int i = 0; i < Scene.Many; i++)
            {
                (await client.ExpectAsync("attach"))["target"].ShouldNotBeNull();
            }
        }),
    ];

    public override HeaderPublish[] HeaderPublishes =>
    [
        new("annotation", (scene, name, value) => PublishAsync(
            scene, Topic(1), RawMessage.Of(RawMessage.AnnotationsSection((name, value)), RawMessage.Data(Scene.Payload)))),
    ];

    /// <summary>Connects <see cref="Stage.User"/>.</summary>
    public static async Task<RawAmqp10Client> OpenAsync(Stage scene, params (string, object?)[] open)
    {
        var client = new RawAmqp10Client(await scene.OpenAsync(scene.AmqpPort));
        return await client.OpenAsync(RawAmqp10Client.Plain(Scene.User, Scene.Password), open);
    }

    public override async Task<bool> LogInAsync(Scene scene, bool isLarge = false)
    {
        try
        {
            Dictionary<object, object?> properties = SymbolMap(("information", new string('i', isLarge ? 6_000 : 1)));
            await (await OpenAsync(scene, ("properties", properties))).BeginAsync();
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static string Topic(int number) => $"/exchanges/amq.topic/t.{number}";

    private static Composite JmsQueue(string name) => new("target", ("address", name), ("capabilities", "queue"));

    private static async Task<RawSession> BeginAsync(Stage scene) => await (await OpenAsync(scene)).BeginAsync();

    /// <summary>Sends the same frames in the sessions from 1 on, and discards the replies.</summary>
    private static async Task<Stream> BeginManyAsync(Stage scene, params Composite[] frames)
    {
        Stream connection = await scene.SendAndDiscardAsync(scene.AmqpPort, RawFrames.Opening(Scene.User, Scene.Password));
        for (int channel = 1; channel <= Scene.Many; channel++)
        {
            await SendAsync(connection, channel, [RawFrames.Begin(), .. frames]);
        }

        return connection;
    }

    private static Task SendAsync(Stream connection, int channel, params Composite[] frames) =>
        connection.WriteAsync(RawFrames.Of(channel, frames)).AsTask();

    private static RawMessage LargeOf(Stage scene) => RawMessage.Of(RawMessage.Data(new byte[scene.LargeBytes]));

    private static Task ManyTimesAsync(Stage scene, Func<Task> sendLarge) =>
        Task.WhenAll(Enumerable.Range(0, scene.FloodBytes / scene.LargeBytes).Select(_ => sendLarge()));

    private static async Task SendUnfinishedAsync(Stage scene, RawLink link)
    {
        await link.BeginTransferAsync([], ("more", true));
        foreach (byte[] part in LargeOf(scene).Bytes[..^100].Chunk(100_000))
        {
            await link.TransferAsync(part, ("more", true));
        }
    }

    /// <summary>Acts in a session of its own. An error that ends a link, the session or the connection is a refusal.</summary>
    private static async Task<bool> TryAsync(Scene scene, Func<RawSession, Task<bool>> act, bool keepsSession = false)
    {
        try
        {
            RawSession session = await (await scene.Amqp10Async()).BeginAsync();
            bool hasSucceeded = await act(session);
            await (keepsSession ? Task.CompletedTask : session.EndAsync());
            return hasSucceeded;
        }
        catch (IOException)
        {
            scene.ForgetClients();
            return false;
        }
    }

    private static Task<bool> PublishAsync(Scene scene, string? address, RawMessage message) =>
        TryAsync(scene, async session => (await (await session.SenderAsync(address)).PublishAsync(message)).Name == "accepted");

    private static Task<bool> BindAsync(Scene scene, string queue, string key) => ManageAsync(
        scene, "POST", "/bindings", ("source", "amq.topic"), ("destination_queue", queue), ("binding_key", key),
        ("arguments", StringMap()));

    private static Task<bool> ManageAsync(Scene scene, string method, string path, params (string, object?)[] body) =>
        TryAsync(scene, async session =>
        {
            (string, object?)[] pair =
            [
                ("name", "management"), ("snd-settle-mode", 1), ("properties", SymbolMap(("paired", true))),
                ("source", new Composite("source", ("address", "/management"))),
                ("target", new Composite("target", ("address", "/management"))),
            ];
            RawLink requests = await session.SenderAsync(null, pair);
            RawLink responses = await session.ReceiverAsync(null, 1, pair);
            var request = new Composite(
                "properties", ("message-id", "1"), ("to", path), ("subject", method), ("reply-to", "$me"));
            await requests.SendAsync(RawMessage.Of(request, RawMessage.ValueSection(StringMap(body))), ("settled", true));
            return (await responses.ReceiveAsync()).Message.Properties.Text("subject")!.StartsWith('2');
        });

    private static async Task<string?> ConsumeAsync(
        Scene scene, Func<Task> publish, string? address, params (string, object?)[] attach)
    {
        await publish();
        RawDelivery? delivery = null;
        await TryAsync(scene, async session =>
        {
            delivery = await (await session.ReceiverAsync(address, 1, attach)).ReceiveAsync();
            await (delivery.Transfer.Is("settled") ? Task.CompletedTask : session.AcceptAsync(delivery));
            return true;
        });
        return delivery?.Text;
    }
}
