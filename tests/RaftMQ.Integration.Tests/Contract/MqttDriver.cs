using System.Net.WebSockets;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Server.Ports;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>MQTT 3.1.1 or 5.</summary>
internal sealed class MqttDriver(bool isV5) : Driver
{
    private const string Session = "mqtt-subscription-deviceqos1";

    private static readonly byte[] HalfOfConnect = RawMqttClient.Packet(0x10, new byte[200_000])[..^1];

    /// <summary>Only encodes packets.</summary>
    private readonly RawMqttClient _packets = new(isV5);

    public override string Name => isV5 ? "MQTT 5" : "MQTT 3.1.1";

    public override Protocol[] Protocols => [Protocol.Mqtt, Protocol.WebMqtt];

    public override UnfinishedHandshake[] Handshakes =>
    [
        new("half of a CONNECT", async scene => await BeginAsync(await scene.OpenAsync(scene.MqttPort))),
        new("the same over WebSocket", async scene =>
        {
            ClientWebSocket socket = scene.Keep(new ClientWebSocket());
            socket.Options.AddSubProtocol("mqtt");
            await socket.ConnectAsync(scene.Cluster.Embedded.WebMqttUri, default);
            return await BeginAsync(WebSocketStream.Create(socket, WebSocketMessageType.Binary));
        }),
    ];

    public override Hold[] Holds =>
    [
        new("half of a PUBLISH", MemoryUse.Incoming, scene =>
            FloodAfterConnectAsync(scene, _packets.Publish("t/1", new string('x', scene.LargeBytes))[..^1])),
        new("the filters of large SUBSCRIBE packets", MemoryUse.Incoming, scene =>
            FloodAfterConnectAsync(scene, _packets.Subscribe(0, Enumerable.Repeat(Scene.LongName(1), 700)))),
        BehindPausedPublish("behind a paused publish", "t/1"),

        // MQTT 3 cannot refuse a message without closing the connection.
        .. isV5 ? [BehindPausedPublish("refusals behind a paused publish", "$SYS/refused")] : (Hold[])[],
        new("unread messages", MemoryUse.Outgoing, async scene =>
            await (await scene.OpenAsync(scene.MqttPort)).WriteAsync(Lasting.Encode()))
        {
            PrepareAsync = async scene =>
            {
                await LeaveSessionAsync(scene, ["big"]);
                RawMqttClient publisher = scene.Keep((await RawMqttClient.TryConnectAsync(scene.MqttPort, Connect("sender")))!);
                byte[] large = _packets.Publish("big", new string('x', scene.LargeBytes));
                for (long bytes = large.Length; bytes <= scene.FloodBytes; bytes += large.Length)
                {
                    MqttPacket reply = (await publisher.CallAsync(large))!;
                    reply.Type.ShouldBe(PacketType.PubAck, System.Text.Encoding.UTF8.GetString(reply.Body));
                }
            },
        },
    ];

    public override Pile[] Piles =>
    [
        new("subscribed devices", (scene, round) => scene.SendOnManySocketsAsync(
            scene.MqttPort, n => [.. Connect($"d{round}-{n}").Encode(), .. _packets.Subscribe(1, [$"devices/{round}/{n}"])])),
        new("devices with a paused publish", (scene, round) => scene.SendOnManySocketsAsync(
            scene.MqttPort, n => [.. Connect($"d{round}-{n}").Encode(), .. _packets.Publish("t/1", "m")]))
        {
            PrepareAsync = scene => scene.FillVirtualHostAsync(),
        },
    ];

    public override Store[] Stores =>
    [
        .. Enumerable.Range(0, 3).Select(qos => new Store(
            $"publish with QoS {qos}", Stored.TopicMessage, (scene, n) => PublishAsync(scene, n, qos))),
        new("retained message", Stored.TopicMessage, (scene, n) => PublishAsync(scene, n, qos: 1, retain: true)),
        new("will", Stored.ExemptMessage, (scene, n) => DropAsync(scene, n, Scene.Payload, retain: false)),
        new("retained will", Stored.ExemptMessage, (scene, n) => DropAsync(scene, n, Scene.Payload, retain: true)),
        new("retained will of a lasting session", Stored.ExemptMessage, (scene, n) =>
            DropAsync(scene, n, Scene.Payload, retain: true, isLasting: true)),
        new("large will", Stored.TopicMessage, (scene, n) => DropAsync(scene, n, Scene.Payload + Scene.Payload, retain: false)),
        new("session", Stored.Record, async (scene, n) =>
        {
            using RawMqttClient? client =
                await RawMqttClient.TryConnectAsync(scene.Cluster, Lasting with { ClientId = Scene.LongName(n) });
            return client is not null;
        }),
        new("subscription", Stored.Record, (scene, n) => SubscribeAsync(scene, Scene.LongName(n))),
        new("shared subscription", Stored.Record, (scene, n) => SubscribeAsync(scene, $"$share/g/{Scene.LongName(n)}")),
    ];

    public override Read[] Reads =>
    [
        .. Enumerable.Range(0, 3).Select(qos => new Read(
            $"subscription with QoS {qos}", (scene, publish) => ReceiveAsync(scene, "t/1", qos, after: publish))
        {
            IsByTopic = true,
            Consumes = Session,
        }),
        new("shared subscription", (scene, publish) => ReceiveAsync(scene, "$share/g/t/1", qos: 1, after: publish))
        {
            IsByTopic = true,
            Consumes = "mqtt-share-g/t/1",
        },
        new("retained message", async (scene, publish) =>
        {
            await publish();
            if (!await SubscribeAsync(scene, "t/1"))
            {
                return null;
            }

            // A retained message is read from the disk, so the reply to a later packet can overtake it.
            RawMqttClient client = (await scene.MqttAsync(Lasting))!;
            client.Pushed.Enqueue((await client.NextAsync()).ShouldNotBeNull());
            return await AcceptAsync(client);
        })
        {
            IsByTopic = true,
            Consumes = Session,
        },
        new("wildcard", (scene, publish) => ReceiveAsync(scene, "t/+", qos: 1, after: publish))
        {
            IsByTopic = true,
            Consumes = Session,
        },
        new("resumed session", (scene, publish) => ResumeAsync(scene, qos: 1, publish)) { IsByTopic = true, Consumes = Session },
        new("resumed session with QoS 0", (scene, publish) => ResumeAsync(scene, qos: 0, publish))
        {
            Consumes = Session,
            MayGetNothing = true,
        },
    ];

    public override Burst[] Bursts =>
    [
        new("publishes with QoS 1", scene => PipelineAsync(scene, id => _packets.Publish("t/1", "m", 1, id), PacketType.PubAck)),
        new("publishes with QoS 2", async scene =>
        {
            RawMqttClient client = (await scene.MqttAsync(Lasting))!;
            int[] ids = [.. Enumerable.Range(1, Scene.Many)];
            await client.SendAsync(ids.Select(id => _packets.Publish("t/1", "m", 2, id)));
            await client.SkipAsync(PacketType.PubRec, ids.Length);
            await client.SendAsync(ids.Select(id => RawMqttClient.Ack(PacketType.PubRel, id)));
            await client.SkipAsync(PacketType.PubComp, ids.Length);
        }),
        new("filters of one SUBSCRIBE", async scene => (await (await scene.MqttAsync(Lasting))!
            .CallAsync(_packets.Subscribe(1, Filters("f/{0}"))))!.Body[^1].ShouldBe((byte)1)),
        new("SUBSCRIBE packets", scene => PipelineAsync(scene, id => _packets.Subscribe(1, $"f/{id}"), PacketType.SubAck)),
        new("subscriptions of a resumed session", async scene => (await scene.MqttAsync(Lasting))!.IsResumed.ShouldBeTrue())
        {
            PrepareAsync = scene => LeaveSessionAsync(scene, Filters("f/{0}")),
            MaxSyncs = 5,
        },
        new("retained messages of one filter", async scene =>
        {
            RawMqttClient client = (await scene.MqttAsync(Lasting))!;
            await client.SendAsync(_packets.Subscribe(0, "+/+/state"));
            await client.SkipAsync(PacketType.Publish, Scene.Many);
        })
        {
            PrepareAsync = scene => RetainAsync(scene, Scene.Many),
        },
        new("a filter that skips many retained topics", async scene => (await SubscribeAsync(scene, "+/dev7/cmd")).ShouldBeTrue())
        {
            PrepareAsync = async scene => await Task.WhenAll(RetainAsync(scene, 30 * Scene.Many), scene.MqttAsync(Lasting)),
            MaxSyncs = 4,
        },
    ];

    private MqttConnect Lasting => Connect("device") with { IsLasting = true };

    public override HeaderPublish[] HeaderPublishes => !isV5 ? [] :
    [
        .. Enumerable.Range(0, 3).Select(qos => new HeaderPublish($"user property with QoS {qos}", async (scene, name, value) =>
            await scene.MqttAsync(Connect("device")) is { } client && await client.TryPublishAsync(
                "t/1", "m", qos, properties: [0x26, .. RawMqttClient.Text(name), .. RawMqttClient.Text($"{value}")]))),
    ];

    public override async Task<bool> LogInAsync(Scene scene, bool isLarge = false)
    {
        MqttConnect connect = Connect("") with { Will = isLarge ? ("w", new string('w', 60_000), false) : null };
        return await scene.KeepAsync(RawMqttClient.TryConnectAsync(scene.Cluster, connect)) is not null;
    }

    private static IEnumerable<string> Filters(string form) =>
        Enumerable.Range(0, Scene.Many).Select(number => form.Replace("{0}", $"{number}", StringComparison.Ordinal));

    private static async Task<(Stream, int)> BeginAsync(Stream connection)
    {
        await connection.WriteAsync(HalfOfConnect).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (connection, HalfOfConnect.Length);
    }

    /// <summary>Acknowledges the message that the client has got, if any.</summary>
    private static async Task<string?> AcceptAsync(RawMqttClient client)
    {
        // A subscription needs a commit, so its reply follows the deliveries of all earlier entries.
        await client.CallAsync(client.Subscribe(0, "t/nothing"));
        if (!client.Pushed.TryDequeue(out MqttPacket? message))
        {
            return null;
        }

        if (message.Qos == 2)
        {
            await client.CallAsync(RawMqttClient.Ack(PacketType.PubRec, message.Id));
        }

        await client.SendAsync(
            message.Qos == 0 ? [] : [RawMqttClient.Ack(message.Qos == 1 ? PacketType.PubAck : PacketType.PubComp, message.Id)]);
        return message.Payload;
    }

    private MqttConnect Connect(string clientId) => new(isV5, clientId) { User = Scene.User, Password = Scene.Password };

    private Task FloodAfterConnectAsync(Stage scene, byte[] packet) =>
        scene.FloodUnfinishedAsync(scene.MqttPort, number => [.. Connect($"d{number}").Encode(), .. packet]);

    private Hold BehindPausedPublish(string name, string topic) => new(name, MemoryUse.Paused, scene => scene.FloodAsync(
        scene.MqttPort, (byte[])[.. Connect("device").Encode(), .. _packets.Publish("t/1", "paused")],
        _packets.Publish(topic, new string('x', 2_000))))
    {
        PrepareAsync = scene => scene.FillVirtualHostAsync(),
        StopsTheReader = true,
    };

    private async Task<bool> PublishAsync(Scene scene, int number, int qos, bool retain = false) =>
        await scene.MqttAsync(Connect("device")) is { } client
        && await client.TryPublishAsync($"t/{number}", Scene.Payload, qos, retain);

    private async Task<bool> SubscribeAsync(Scene scene, string filter, int qos = 1) =>
        await scene.MqttAsync(Lasting) is { } client && await client.TrySubscribeAsync(filter, qos);

    /// <summary>Connects with a will, and drops the connection.</summary>
    private async Task<bool> DropAsync(Scene scene, int number, string payload, bool retain, bool isLasting = false)
    {
        MqttConnect connect = Connect($"d{number}") with { Will = ($"t/{number}", payload, retain), IsLasting = isLasting };
        RawMqttClient? client = await RawMqttClient.TryConnectAsync(scene.Cluster, connect);
        client?.Dispose();
        return client is not null;
    }

    private async Task<string?> ReceiveAsync(Scene scene, string filter, int qos, Func<Task> after)
    {
        if (!await SubscribeAsync(scene, filter, qos))
        {
            return null;
        }

        await after();
        return await AcceptAsync((await scene.MqttAsync(Lasting))!);
    }

    private async Task<string?> ResumeAsync(Scene scene, int qos, Func<Task> publish)
    {
        await LeaveSessionAsync(scene, ["t/1"], qos);
        await publish();
        return await scene.MqttAsync(Lasting) is { } client ? await AcceptAsync(client) : null;
    }

    private async Task LeaveSessionAsync(Stage scene, IEnumerable<string> filters, int qos = 1)
    {
        using (RawMqttClient? client = await RawMqttClient.TryConnectAsync(scene.MqttPort, Lasting))
        {
            await (client?.CallAsync(_packets.Subscribe(qos, filters)) ?? Task.CompletedTask);
        }

        await scene.CloseClientsAsync();
    }

    private async Task PipelineAsync(Scene scene, Func<int, byte[]> packetOf, PacketType reply)
    {
        RawMqttClient client = (await scene.MqttAsync(Lasting))!;
        await client.SendAsync(Enumerable.Range(1, Scene.Many).Select(packetOf));
        await client.SkipAsync(reply, Scene.Many);
    }

    private async Task RetainAsync(Scene scene, int topics)
    {
        RawMqttClient client = scene.Keep(await RawMqttClient.ConnectAsync(scene.Cluster, Connect("publisher")));
        await client.SendAsync(
            Enumerable.Range(0, topics).Select(n => _packets.Publish($"site{n % 20}/dev{n}/state", "on", qos: 0, retain: true)));
        (await client.TryPublishAsync("end", "")).ShouldBeTrue();
    }
}
