using System.Net.Sockets;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Integration.Tests.Amqp10.RawFrames;
using static RaftMQ.Testing.Amqp10.Amqp10Codec;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>A wrong frame gets the standard's error or a close, and harms no other client.</summary>
public sealed class MalformedFrameTests : Amqp10Test
{
    private const string Framing = "close amqp:connection:framing-error";
    private const string Undecodable = "(close|end) amqp:(decode-error|invalid-field)";
    private const string Illegal = "close amqp:(illegal-state|not-allowed|connection:framing-error)";

    private static readonly byte[] Body = ((RawMessage)"m").Bytes;

    /// <summary>Each case follows a session with a publisher on handle 0. The error is a pattern.</summary>
    private static readonly Dictionary<string, (byte[] Bytes, string Error)> Cases = new()
    {
        ["a size below the header"] = ([0, 0, 0, 4, 2, 0, 0, 0], Framing),
        ["a size above the limit"] = ([0, 2, 0, 1, 2, 0, 0, 0], Framing),
        ["a size of four gigabytes"] = ([255, 255, 255, 255, 2, 0, 0, 0], Framing),
        ["a body inside the header"] = ([0, 0, 0, 8, 1, 0, 0, 0], Framing),
        ["a body after the end"] = ([0, 0, 0, 8, 3, 0, 0, 0], Framing),
        ["a frame of SASL"] = (Of(RawAmqp10Client.Plain("guest", "guest")), Framing),
        ["a second header"] = (RawAmqp10Client.AmqpHeader, Framing),
        ["no performative"] = (RawAmqp10Client.Frame(0, "text"), Undecodable),
        ["an outcome as a performative"] = (Of(new Composite("accepted")), Undecodable),
        ["an unknown format code"] = (RawAmqp10Client.Frame(0, new Encoded(0, 0x53, 0x13, 0xFF)), Undecodable),
        ["a list that is longer than its frame"] =
            (RawAmqp10Client.Frame(0, new Encoded(0, 0x53, 0x13, 0xD0, 127, 0, 0, 0, 127, 0, 0, 0)), Undecodable),
        ["a field of another type"] = (Of(Flow(0, 1).With(("link-credit", "many"))), Undecodable),
        ["a flow without its window"] = (Of(new Composite("flow")), Undecodable),
        ["an attach without a handle"] = (Of(Receiver(Queue).With(("handle", null))), Undecodable),
        ["a disposition without an id"] = (Of(new Composite("disposition", ("role", true))), Undecodable),
        ["a transfer without an id"] = (
            RawAmqp10Client.Frame(0, new Composite("transfer", ("handle", 0)), Body), @"\w+ amqp:(decode-error|invalid-field)"),
        ["a second open"] = (Of(new Composite("open", ("container-id", "again"))), Illegal),
        ["a second begin"] = (Of(Begin()), Illegal),
        ["a channel without a session"] = (Of(7, Flow(0, 1)), Illegal),
        ["a channel above the limit"] = (Of(ushort.MaxValue, Begin()), Framing),
        ["a handle above the limit"] = (Of(Receiver(Queue).With(("handle", 256))), Framing),
        ["a handle in use"] = (Of(Receiver(Queue).With(("handle", 0))), "(close|end) amqp:session:handle-in-use"),
        ["a flow without a link"] = (Of(Flow(9, 1)), "end amqp:session:unattached-handle"),
        ["a transfer without a link"] = (RawAmqp10Client.Frame(0, Transfer(9, 0), Body), "end amqp:session:unattached-handle"),
        ["a detach without a link"] = (Of(new Composite("detach", ("handle", 9))), "end amqp:session:unattached-handle"),
        ["a transfer of a consumer"] = (
            [.. Of(Receiver(Queue)), .. RawAmqp10Client.Frame(0, Transfer(1, 0), Body)], @"\w+ amqp:(illegal-state|not-allowed)"),
        ["another delivery inside a delivery"] = (
            [.. Of(Transfer(0, 0).With(("more", true))), .. RawAmqp10Client.Frame(0, Transfer(0, 1), Body)],
            @"\w+ amqp:(invalid-field|illegal-state|not-allowed)"),
        ["a resumed delivery"] =
            (RawAmqp10Client.Frame(0, Transfer(0, 0).With(("resume", true)), Body), @"\w+ amqp:not-implemented"),
    };

    [Fact]
    public async Task Each_wrong_frame_gets_its_error()
    {
        List<string> wrong = [];
        foreach ((string name, (byte[] bytes, string expected)) in Cases)
        {
            RawSession session = await BeginAsync();
            await session.SenderAsync(Queue);

            await session.Client.SendAsync([.. bytes, .. Of(new Composite("close"))]);

            string error = "none";
            await Record.ExceptionAsync(async () => error = await ErrorAsync(session.Client));
            wrong.AddRange(System.Text.RegularExpressions.Regex.IsMatch(error, $"^{expected}$") ? [] : [$"{name}: {error}"]);
        }

        wrong.ShouldBeEmpty();
        await WhenCountsAsync(ready: 0, unacked: 0);
        (await (await Session.SenderAsync(Queue)).PublishAsync("m")).Name.ShouldBe("accepted");
    }

    [Fact]
    public async Task A_frame_size_below_512_is_refused() =>
        (await ErrorAsync(await OpenAsync(("max-frame-size", 511)))).ShouldStartWith("close ");

    [Fact]
    public async Task Rare_but_legal_encodings_are_understood()
    {
        static Described Symbolic(Composite value) =>
            value.ToDescribed() with { Descriptor = new Symbol($"amqp:{value.Name}:list") };
        Composite attach = Sender(null).With(("target", Symbolic(new Composite("target", ("address", Queue)))));
        byte[] transfer = RawAmqp10Client.Frame(0, Symbolic(Transfer(0, 0)), Body);
        byte[] extended = [0, 0, 0, (byte)(transfer.Length + 4), 3, 0, 0, 0, 9, 9, 9, 9, .. transfer[8..]];

        await Client.SendAsync([.. RawAmqp10Client.Frame(0, Symbolic(attach)), .. RawAmqp10Client.Frame(9, null), .. extended]);

        (await Session.ExpectAsync("disposition")).Text("state").ShouldBe("accepted");
    }

    [Fact]
    public async Task A_conversation_with_random_faults_ends_without_an_internal_error_and_frees_its_memory()
    {
        await DeclareAsync("target");
        long idleBytes = Cluster.MemoryBytes;
        var random = new Random(1);
        int conversations = Effort.Of(quick: 60, gate: 300, full: 30_000);

        for (int i = 0; i < conversations; i++)
        {
            byte[] bytes = Mutated(random);
            using var client = RawAmqp10Client.Connect(Cluster.PortOf(1));
            await Record.ExceptionAsync(async () =>
            {
                await client.SendAsync(bytes);
                ((NetworkStream)client.Stream).Socket.Shutdown(SocketShutdown.Send);
            });

            Task closed = client.Stream.CopyToAsync(Stream.Null).WaitAsync(TestCluster.Patience);
            Exception? end = await Record.ExceptionAsync(() => closed);

            (end is null or IOException).ShouldBeTrue($"conversation {i} hangs: {Convert.ToHexString(bytes)}");
            Cluster.Logs.Lines.ShouldNotContain(line => line.StartsWith("Error", StringComparison.Ordinal), $"conversation {i}");
            Cluster.Logs.Clear();
            await Client.SendAsync(RawAmqp10Client.Frame(0, null));
        }

        await TestCluster.EventuallyAsync(() => Cluster.MemoryBytes <= idleBytes && Cluster.Clients.Count == 2);
        (await CountsAsync("target"))!.Value.Counters.Published.ShouldBeGreaterThan((uint)conversations / 3);
        (await CountsAsync("target"))!.Value.Held.ShouldBe(0);
        (await (await Session.SenderAsync(Queue)).PublishAsync("m")).Name.ShouldBe("accepted");
    }

    /// <summary>Changes fields, the order of frames, or bytes.</summary>
    private static byte[] Mutated(Random random)
    {
        List<(object Performative, object?[] Sections)> changed = Conversation();
        for (int faults = random.Next(1, 4); faults > 0; faults--)
        {
            int at = random.Next(changed.Count);
            (object performative, object?[] sections) = changed[at];
            switch (random.Next(5))
            {
                case 0:
                    changed.RemoveAt(at);
                    break;
                case 1:
                    changed.Insert(random.Next(changed.Count), changed[at]);
                    break;
                case 2 when sections.Length > 0:
                    int section = random.Next(sections.Length);
                    sections = [.. sections[..section], Changed(sections[section], random), .. sections[(section + 1)..]];
                    changed[at] = (performative, sections);
                    break;
                default:
                    changed[at] = (Changed(performative, random)!, sections);
                    break;
            }
        }

        byte[] bytes =
        [
            .. Opening(),
            .. changed.SelectMany(each => RawAmqp10Client.Frame(0, each.Performative, RawMessage.Of(each.Sections).Bytes)),
        ];
        for (int faults = random.Next(-4, 3); faults > 0; faults--)
        {
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
        }

        return bytes;
    }

    /// <summary>Replaces one nested value, or a field after the last one.</summary>
    private static object? Changed(object? value, Random random)
    {
        object?[] odd =
        [
            null, true, false, 0u, 1u, 2u, 255u, uint.MaxValue, (uint)int.MaxValue + 1, ulong.MaxValue, long.MinValue,
            long.MaxValue, (byte)1, (byte)200, -1, double.NaN, "", "/queues/target", new string('ä', 300), new Symbol("copy"),
            new byte[40], Guid.Empty, new List<object?>(), SymbolMap(("x-opt-delivery-time", long.MaxValue)),
            StringMap(("", null)), new AmqpArray(1, 2), Accepted, new Composite("coordinator"),
            new Composite("transactional-state"),
            new Encoded(0xF0, 0, 0, 0, 5, 255, 255, 255, 255, 0x40), new Encoded(0xA1, 2, 0xC3, 0x28),
            Enumerable.Range(0, 40).Aggregate((object?)null, (inner, _) => new List<object?> { inner }),
        ];
        switch (random.Next(8) == 0 ? null : value)
        {
            case Composite composite:
                return Changed(composite.ToDescribed(), random);
            case Described described:
                return described with { Value = Changed(described.Value, random) };
            case List<object?> list:
                List<object?> longer = [.. list, null, null, null];
                int at = random.Next(longer.Count);
                longer[at] = Changed(longer[at], random);
                return longer;
            case Dictionary<object, object?> map:
                return map.ToDictionary(entry => entry.Key, entry => Changed(entry.Value, random));
            default:
                return odd[random.Next(odd.Length)];
        }
    }

    private static List<(object Performative, object?[] Sections)> Conversation()
    {
        const string Target = "/queues/target";
        Composite Settle(Composite state) => new("disposition", ("role", true), ("first", 0), ("last", 5), ("state", state));
        Composite Link(Composite attach, int handle) => attach.With(("name", $"{handle}"), ("handle", handle));
        object?[] message =
        [
            new Composite("header", ("durable", true), ("priority", 4), ("ttl", 60_000)),
            RawMessage.AnnotationsSection(("x-opt-a", 1L)),
            new Composite("properties", ("message-id", "id"), ("to", Target), ("reply-to", Queue)),
            RawMessage.ApplicationPropertiesSection(("a", "b")), RawMessage.Data("m"),
        ];
        var browse = new Composite("source", ("address", Target), ("distribution-mode", "copy"));
        var notes = new Composite("modified", ("message-annotations", SymbolMap(("x-opt-note", "n"))));
        return
        [
            (Sender(Target), []), (Transfer(0, 0), message),
            (Receiver(Target), []), (Flow(1, 3), []),
            (Link(Sender(null), 2), []), (Transfer(2, 1).With(("more", true)), message[..3]),
            (new Composite("transfer", ("handle", 2)), message[3..]),
            (Link(Sender(null), 3).With(("target", new Composite("coordinator"))), []),
            (Transfer(3, 2), [RawMessage.ValueSection(new Composite("declare"))]),
            (Link(Receiver(Target), 4).With(("source", browse)), []), (Flow(4, 2).With(("drain", true)), []),
            (Link(Receiver(Target), 5).With(("source", new Composite("source", ("dynamic", true)))), []),
            (Settle(notes), []), (Flow(1, 5).With(("drain", true), ("echo", true)), []), (Settle(Accepted), []),
            (Transfer(3, 3), [RawMessage.ValueSection(new Composite("discharge", ("txn-id", new byte[8])))]),
            (new Composite("detach", ("handle", 1), ("closed", true)), []), (new Composite("end"), []),
            (new Composite("close"), []),
        ];
    }
}
