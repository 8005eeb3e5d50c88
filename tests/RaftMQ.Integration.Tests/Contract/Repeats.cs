using System.Text;
using RaftMQ.Amqp.Wire;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Amqp10;
using RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Amqp10;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>A request that many clients repeat at once. None of them reads a response.</summary>
/// <param name="Covers">The routes, frames or packets that the request has.</param>
/// <param name="Opening">The first bytes of the client with this number.</param>
internal sealed record Repeat(string Name, object[] Covers, Func<Stage, Uri> Port, Func<int, byte[]> Opening, byte[] Request)
    : Way(Name)
{
    public Task FloodAsync(Stage stage, int clients, int requests) => Task.WhenAll(Enumerable.Range(0, clients).Select(
        async number =>
        {
            Stream connection = await stage.OpenAsync(Port(stage));
            await connection.WriteAsync(Opening(number));
            await connection.WriteAsync(Enumerable.Repeat(Request, requests).SelectMany(bytes => bytes).ToArray());
        }));
}

/// <summary>Each route, frame and packet that a client can send. The queues that they name have large messages.</summary>
internal static class Repeats
{
    /// <summary>The queue of <see cref="SampleRequests"/>.</summary>
    public const string Jobs = "jobs";

    /// <summary>A topic with a large retained message.</summary>
    public const string Retained = "kept";

    private const string Address = $"/queues/{Jobs}";

    private static readonly byte None = Bits(false);
    private static readonly FieldTable NoArguments = FieldTable.Of([]);
    private static readonly RawMqttClient Packets = new(isV5: true);

    public static IEnumerable<Repeat> All => [.. Http, .. Amqp, .. Amqp10, .. Mqtt];

    public static IEnumerable<Repeat> Http =>
    [
        .. from route in Routes.All.Concat(Routes.Management)
           let path = SampleRequests.PathOf(route.Path) + SampleRequests.QueryOf(route.Path, "none")
           select OfHttp(route, path, SampleRequests.BodiesOf(route.Method, route.Path)[0]),
        OfHttp(("GET", "/v1/queues/{queue}/messages"), $"/v1/queues/{Jobs}/messages?search=none", ""),
        OfHttp(("POST", "/v1/queues/{queue}/read"), $"/v1/queues/{Stage.Stream}/read", """{"maxMessages":100}"""),
    ];

    public static IEnumerable<Repeat> Amqp =>
    [
        OfAmqp((AmqpMethod.ConnectionUpdateSecret, [Encoding.UTF8.GetBytes(Stage.Password), "again"])),
        OfAmqp((AmqpMethod.ConnectionClose, [(ushort)200, "", 0u])),
        OfAmqp((AmqpMethod.ChannelClose, [(ushort)200, "", 0u]), (AmqpMethod.ChannelOpen, [""])),
        OfAmqp((AmqpMethod.ChannelFlow, [Bits(true)])),
        OfAmqp((AmqpMethod.AccessRequest, ["/data", None])),
        OfAmqp(
            (AmqpMethod.ExchangeDeclare, [Ticket, "e", "topic", None, NoArguments]),
            (AmqpMethod.ExchangeDelete, [Ticket, "e", None])),
        OfAmqp(
            (AmqpMethod.ExchangeBind, [Ticket, "amq.fanout", "amq.topic", "#", None, NoArguments]),
            (AmqpMethod.ExchangeUnbind, [Ticket, "amq.fanout", "amq.topic", "#", None, NoArguments])),
        OfAmqp(
            (AmqpMethod.QueueDeclare, [Ticket, "", Bits(false, false, true), NoArguments]),
            (AmqpMethod.QueuePurge, [Ticket, "", None]), (AmqpMethod.QueueDelete, [Ticket, "", None])),
        OfAmqp(
            (AmqpMethod.QueueBind, [Ticket, Jobs, "amq.topic", "a.#", None, NoArguments]),
            (AmqpMethod.QueueUnbind, [Ticket, Jobs, "amq.topic", "a.#", NoArguments])),
        OfAmqp(
            (AmqpMethod.BasicConsume, [Ticket, Jobs, "c", None, NoArguments]), (AmqpMethod.BasicCancel, ["c", None]),
            (AmqpMethod.BasicRecover, [Bits(true)])),
        OfAmqp(
            (AmqpMethod.BasicQos, [0u, (ushort)100, None]),
            (AmqpMethod.BasicConsume, [Ticket, Stage.Stream, "", None, FieldTable.Of([new("x-stream-offset", "first")])])),
        OfAmqp((AmqpMethod.BasicGet, [Ticket, Jobs, None]), (AmqpMethod.BasicNack, [0ul, Bits(true, true)])),
        OfAmqp((AmqpMethod.BasicGet, [Ticket, Jobs, None]), (AmqpMethod.BasicRecoverAsync, [Bits(true)])),
        OfAmqp((AmqpMethod.BasicReject, [1ul, Bits(true)]), (AmqpMethod.ChannelCloseOk, []), (AmqpMethod.ChannelOpen, [""])),
        OfAmqp((AmqpMethod.ConfirmSelect, [None]), (AmqpMethod.BasicPublish, [Ticket, "", "missing", Bits(true)])),
        OfAmqp(
            (AmqpMethod.TxSelect, []), (AmqpMethod.BasicPublish, [Ticket, "", Stage.Sink, None]), (AmqpMethod.TxCommit, [])),
        OfAmqp(
            (AmqpMethod.TxSelect, []), (AmqpMethod.BasicGet, [Ticket, Jobs, None]), (AmqpMethod.BasicAck, [0ul, Bits(true)]),
            (AmqpMethod.TxRollback, [])),
    ];

    public static IEnumerable<Repeat> Amqp10 =>
    [
        OfAmqp10("close", [], [new("close")]),
        OfAmqp10("end and begin", [], [new("end"), RawFrames.Begin()]),
        OfAmqp10("consume and detach", [], [RawFrames.Receiver(Address), RawFrames.Flow(1, 10), Detach(1)]),
        OfAmqp10("browse and detach", [], [Reader(("distribution-mode", "copy")), RawFrames.Flow(1, 10), Detach(1)]),
        OfAmqp10(
            "read a stream and detach", [],
            [RawFrames.Receiver("").With(("source", Amqp10Driver.StreamFromFirst)), RawFrames.Flow(1, 10), Detach(1)]),
        OfAmqp10("echo", [RawFrames.Receiver(Address)], [RawFrames.Flow(1, 10).With(("echo", true))]),
        OfAmqp10(
            "release a huge range", [RawFrames.Receiver(Address), RawFrames.Flow(1, 100)],
            [new("disposition", ("role", true), ("first", 0), ("last", 2_000_000_000), ("state", new Composite("released")))]),
        OfAmqp10("empty transfers", [RawFrames.Sender(Address)], [RawFrames.Transfer(0, 0).With(("more", true))]),
    ];

    public static IEnumerable<Repeat> Mqtt =>
    [
        OfMqtt(RawMqttClient.Packet(0xC0, [])),
        OfMqtt(RawMqttClient.Packet(0xE0, [])),
        OfMqtt(RawMqttClient.Packet(0xF0, [0x19, 0])),
        OfMqtt(Packets.Publish("t/1", "m", qos: 2), RawMqttClient.Ack(PacketType.PubRel, 1)),
        OfMqtt(Packets.Publish("t/r", "m", qos: 0, retain: true)),
        OfMqtt(Packets.Subscribe(1, Retained), RawMqttClient.Ack(PacketType.PubAck, 1)),
        OfMqtt(Packets.Subscribe(2, "#"), RawMqttClient.Ack(PacketType.PubRec, 1), RawMqttClient.Ack(PacketType.PubComp, 1)),
        OfMqtt(Packets.Subscribe(0, Retained), RawMqttClient.Packet(0xA2, [0, 1, 0, .. RawMqttClient.Text(Retained)])),
    ];

    private static Repeat OfHttp((string Method, string Path) route, string path, string json)
    {
        string request = $"{route.Method} {path} HTTP/1.1\r\n{HttpDriver.Login}Content-Type: application/json\r\n"
            + $"Content-Length: {Encoding.UTF8.GetByteCount(json)}\r\n\r\n{json}";
        return new($"HTTP: {route.Method} {path}", [route], stage => stage.HttpPort, _ => [], Encoding.UTF8.GetBytes(request));
    }

    private static Repeat OfAmqp(params (AmqpMethod Method, object[] Arguments)[] methods)
    {
        var frames = new FrameWriter();
        foreach ((AmqpMethod method, object[] arguments) in methods)
        {
            frames.Add((ushort)(AmqpClass.Of(method) == AmqpClass.Connection ? 0 : 1), method, arguments);
            if (method == AmqpMethod.BasicPublish)
            {
                frames.Content(1, [0, 0], new byte[100], maxFrameBytes: 4_096);
            }
        }

        object[] covers = [.. methods.Select(each => each.Method)];
        return new(
            $"AMQP: {string.Join(", ", covers)}", covers, stage => stage.AmqpPort, _ => AmqpDriver.Opening().Written.ToArray(),
            frames.Written.ToArray());
    }

    private static Repeat OfAmqp10(string name, Composite[] first, Composite[] frames) => new(
        $"AMQP 1.0: {name}", [.. frames.Select(frame => (object)Enum.Parse<Descriptor>(frame.Name, ignoreCase: true))],
        stage => stage.AmqpPort, _ => [.. RawFrames.Opening(Stage.User, Stage.Password), .. RawFrames.Of(first)],
        RawFrames.Of(frames));

    private static Repeat OfMqtt(params byte[][] packets)
    {
        object[] covers = [.. packets.Select(packet => (PacketType)(packet[0] >> 4))];
        return new(
            $"MQTT: {string.Join(", ", covers)}", covers, stage => stage.MqttPort,
            number => new MqttConnect(IsV5: true, $"r{number}") { User = Stage.User, Password = Stage.Password }.Encode(),
            [.. packets.SelectMany(packet => packet)]);
    }

    private static Composite Detach(int handle) => new("detach", ("handle", handle), ("closed", true));

    private static Composite Reader((string, object?) option) =>
        RawFrames.Receiver("").With(("source", new Composite("source", ("address", Address), option)));
}
