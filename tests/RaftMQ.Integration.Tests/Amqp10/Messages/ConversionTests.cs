using System.Text;
using RaftMQ.Amqp10.Messages;
using RaftMQ.Amqp10.Wire;
using RaftMQ.Broker.Messages;
using RaftMQ.Integration.Tests.Amqp10.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Amqp10;
using static RaftMQ.Testing.Amqp10.RawMessage;

namespace RaftMQ.Integration.Tests.Amqp10.Messages;

/// <summary><see cref="InboundMessage"/> and <see cref="OutboundMessage"/>, without a broker between them.</summary>
public sealed class ConversionTests
{
    /// <summary>The id "m", the application property a=1, and the data "hi", all as short as possible.</summary>
    private const string Usual = "005373C00401A1016D" + "005374C10602A101615401" + "005375A0026869";

    private static readonly Guid Uuid = new("01020304-0506-0708-090a-0b0c0d0e0f10");
    private static readonly DateTimeOffset Date = DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_999);
    private static readonly byte[] Key = [.. "q"u8];

    private readonly InboundMessage _inbound = new();
    private readonly OutboundMessage _outbound = new();

    [Fact]
    public void The_header_and_the_properties_are_stored_as_RabbitMQ_converts_them()
    {
        MessageProperties stored = Shown(
            new Composite("header", ("durable", true), ("priority", 7), ("ttl", 5_000)),
            new Composite(
                "properties", ("message-id", Uuid), ("user-id", "guest"u8.ToArray()), ("reply-to", "/queues/a%2Fb"),
                ("correlation-id", ulong.MaxValue), ("content-type", "a/b"), ("content-encoding", "gzip"),
                ("creation-time", Date), ("group-id", "g")),
            Data("m"));

        stored.ShouldBe(new MessageProperties
        {
            DeliveryMode = 2,
            Priority = 7,
            Expiration = "5000",
            MessageId = $"urn:uuid:{Uuid}",
            UserId = "guest",
            ReplyTo = "a/b",
            CorrelationId = "18446744073709551615",
            ContentType = "a/b",
            ContentEncoding = "gzip",
            TimestampSeconds = 1_700_000_000,
            AppId = "g",
            Headers = Table(("x-group-id", "g")),
        });
        Shown(new Composite("header", ("durable", false)), Data("m")).ShouldBe(new MessageProperties());
    }

    [Fact]
    public void Ids_that_are_no_short_text_become_headers_and_come_back()
    {
        string id = new('x', 256);
        MessageProperties stored = Shown(
            new Composite("properties", ("message-id", id), ("correlation-id", new byte[] { 0xFF })), Data("m"));

        stored.ShouldBe(new() { Headers = Table(("x-message-id", id), ("x-correlation-id", new byte[] { 0xFF })) });
        Composite back = Deliver(Published(stored)).Properties;
        (back.Text("message-id"), Amqp10Codec.Show(back["correlation-id"])).ShouldBe((id, "FF"));
    }

    [Fact]
    public void Each_type_of_an_application_property_has_a_field()
    {
        object?[] values =
        [
            null, true, (byte)200, (sbyte)-2, (ushort)4, (short)-3, 6u, -5, 8UL, ulong.MaxValue, -7L, 1.5f, 2.5, new Rune('é'),
            Date, Uuid, "b"u8.ToArray(), "s", new Symbol("y"), new Encoded(0x74, 0, 0, 0, 1), new Described(5UL, 9),
            new AmqpArray(1, 2), new Encoded(0xE0, 2, 200, 0x41),
        ];

        MessageProperties stored = Shown(
            ApplicationPropertiesSection([.. values.Select((value, index) => ($"k{index}", value))]), Data("m"));

        string.Join(' ', FieldsOf(stored).Select(field => $"{field.Type}:{Amqp10Codec.Show(field.ToObject())}")).ShouldBe(
            "V:null t:true B:200 b:-2 u:4 s:-3 i:6 I:-5 l:8 S:18446744073709551615 l:-7 f:1.5 d:2.5 S:é T:1700000000 "
            + $"S:{Uuid} S:b S:s S:y I:9 A:[1 2]");
    }

    [Fact]
    public void Only_annotations_with_x_become_headers_and_none_poses_as_the_broker()
    {
        byte[] sent = Of(
            AnnotationsSection(
                ("x-a", 1L), ("other", 2L), ("x-cc", new List<object?> { "k" }), ("x-basic-type", "t"), ("x-exchange", "e"),
                ("x-mqtt-client-id", "d1"), ("x-amqp10-sections", "s"), ("x-opt-delivery-time", Date)),
            ApplicationPropertiesSection(("x-a", 3L), ("CC", "a@b"), ("BCC", new List<object?> { "k" }), ("x-mqtt-retain", true)),
            Data("m")).Bytes;

        MessageContent stored = Store(sent);

        new ReceivedMessage(default, stored).Properties.ShouldBe(new MessageProperties
        {
            Type = "t",
            Headers = Table(("x-a", 1L), ("CC", new List<object?> { "k" }), ("x-opt-delivery-time", 1_700_000_000_999L)),
        });
        Deliver(stored).Annotations.Keys.ShouldBe(
            ["x-exchange", "x-routing-key", "x-a", "other", "x-cc", "x-basic-type", "x-opt-delivery-time"]);
        Deliver(stored).Annotations["x-exchange"].ShouldBe("");
    }

    [Fact]
    public void A_message_of_another_protocol_goes_through_the_table_backwards()
    {
        RawMessage message = Deliver(Published(new MessageProperties
        {
            DeliveryMode = 2,
            Priority = 3,
            Expiration = "99999999999",
            MessageId = "id",
            CorrelationId = $"urn:uuid:{Uuid}",
            ReplyTo = "a/b c",
            Type = "t",
            AppId = "app",
            TimestampSeconds = 1,
            Headers = Table(
                ("s", "v"), ("s", "again"), ("list", new List<object?> { 1L }), ("CC", new List<object?> { "k" }),
                ("BCC", new List<object?> { "hidden" }), ("x-table", Table(("a", 1L))), ("nul", "\0")),
        }));

        Amqp10Codec.Show(message.Header.ToDescribed().Value).ShouldBe("[true 3 4294967295 true 0]");
        Amqp10Codec.Show(message.Sections[1]).ShouldBe(
            "114:{x-exchange= x-routing-key=q x-basic-type=t x-cc=[k] x-table={a=1}}");
        Amqp10Codec.Show(message.Sections[3]).ShouldBe("116:{s=v nul=00}");
        (message.Properties["message-id"], message.Properties["correlation-id"]).ShouldBe(("id", Uuid));
        (message.Properties.Text("reply-to"), message.Properties.Text("group-id")).ShouldBe(("/queues/a%2Fb%20c", "app"));
        message.Properties["creation-time"].ShouldBe(DateTimeOffset.FromUnixTimeSeconds(1));
        message.Text.ShouldBe("m");
    }

    [Fact]
    public void A_dead_letter_has_its_deaths_and_no_time_to_live()
    {
        var target = new DeadLetterTarget(Utf8Text.Of("dlx"), null);
        Origin origin = Origin.Of(Utf8Text.Of("e"), Utf8Text.Of("k"), hasMoreKeys: true)
            .After(Utf8Text.Of("a"), DeathReason.Expired, 1_000, target)
            .After(Utf8Text.Of(new string('b', 255)), DeathReason.Rejected, 2_000, target);
        FieldTable keys = Table(("CC", new List<object?> { "seen" }), ("BCC", new List<object?> { "hidden" }));

        RawMessage message = Deliver(Published(new() { Expiration = "50", Headers = keys }), new() { Origin = origin });

        (message.Header["ttl"], message.Header["first-acquirer"]).ShouldBe((null, false));
        Dictionary<object, object?> first = message.Annotations["x-opt-deaths"].ShouldBeOfType<AmqpArray>().Elements[1]
            .ShouldBeOfType<Dictionary<object, object?>>();
        DateTimeOffset time = DateTimeOffset.FromUnixTimeSeconds(1);
        Amqp10Codec.Encode(first).ShouldBe(Amqp10Codec.Encode(Amqp10Codec.SymbolMap(
            ("ttl", 50u), ("queue", "a"), ("reason", new Symbol("expired")), ("count", 1UL), ("first-time", time),
            ("last-time", time), ("exchange", "e"), ("routing-keys", new AmqpArray("k", "seen")))));
        (message.Annotations["x-exchange"], message.Annotations["x-first-death-queue"]).ShouldBe(("dlx", "a"));
        message.Annotations["x-last-death-reason"].ShouldBe("rejected");
    }

    [Fact]
    public void A_delay_that_has_passed_is_negated()
    {
        MessageContent stored = Store(Of(AnnotationsSection(("x-delay", 500)), Data("m")).Bytes);

        Deliver(stored, new() { Origin = Origin.Of(default, default).Delayed() }).Annotations["x-delay"].ShouldBe(-500L);
    }

    [Theory]
    [InlineData(Usual)]
    [InlineData("005375A000")]
    [InlineData("005377A10161")]
    public void A_usual_message_needs_no_original_sections_and_no_allocation(string hex)
    {
        byte[] sent = Convert.FromHexString(hex);
        byte[] frame = new byte[200];
        long allocated = long.MaxValue;
        for (int round = 0; round < 3; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            _inbound.Read(sent);
            _outbound.Encode(new ReceivedMessage(default, _inbound.ToContent(default, Key)));
            _outbound.CopyTo(0, frame.AsSpan(0, _outbound.Length));
            allocated = Math.Min(allocated, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        allocated.ShouldBe(0);
        Convert.ToHexString(frame, 0, _outbound.Length).ShouldEndWith(hex);
        MessageProperties.FindHeader(Store(sent).Properties, Amqp10Content.SectionsHeader).ShouldBeNull();
    }

    [Fact]
    public void The_bare_message_and_the_footer_keep_their_bytes_in_any_range()
    {
        for (int seed = 0; seed < 1_500; seed++)
        {
            var random = new Random(seed);
            (byte[] before, byte[] bare) = RandomMessage(random);

            MessageContent stored = Store([.. before, .. bare]);
            byte[] delivered = Deliver(stored).Bytes;

            var sections = new ValueReader(delivered);
            sections.Skip(2);
            sections.Rest.ToArray().ShouldBe(bare, $"seed {seed}");
            int offset = random.Next(delivered.Length);
            byte[] range = new byte[random.Next(delivered.Length - offset)];
            _outbound.CopyTo(offset, range);
            range.ShouldBe(delivered[offset..(offset + range.Length)]);
            ReadOnlyMemory<byte> shown = new ReceivedMessage(default, stored).PropertiesWithHistory;
            shown.Span.IndexOf(Amqp10Content.SectionsHeader).ShouldBe(-1);
            MessageProperties.TryRead(shown, out MessageProperties read).ShouldBeTrue();
            read.Headers.GetValueOrDefault().InvalidTail.IsEmpty.ShouldBeTrue();
        }
    }

    [Fact]
    public void A_damaged_message_is_refused_or_delivered_and_damaged_properties_are_always_delivered()
    {
        int refused = 0;
        for (int seed = 0; seed < 3_000; seed++)
        {
            var random = new Random(seed);
            (byte[] before, byte[] bare) = RandomMessage(random);
            MessageContent valid = Store([.. before, .. bare]);
            RequireWellFormed(valid with { Properties = RandomValues.Damage(random, valid.Properties.ToArray()) });
            RequireWellFormed(valid with { Body = RandomValues.Damage(random, valid.Body.ToArray()) });
            MessageContent damaged;
            try
            {
                damaged = Store(RandomValues.Damage(random, [.. before, .. bare]));
            }
            catch (Amqp10Exception)
            {
                refused++;
                continue;
            }

            RequireWellFormed(damaged);
        }

        refused.ShouldBeInRange(300, 2_900);

        void RequireWellFormed(MessageContent stored)
        {
            Sections.Read(Deliver(stored).Bytes, out Sections sections);
            sections.Body.IsEmpty.ShouldBeFalse();
        }
    }

    [Theory]
    [InlineData("", "no body")]
    [InlineData("00537345", "no body")]
    [InlineData("A10161", "no section")]
    [InlineData("005375A000" + "00537345", "properties must not follow the section data")]
    [InlineData("00537740" + "00537740", "amqp-value must not follow")]
    [InlineData("005375A000" + "00537645", "amqp-sequence must not follow")]
    [InlineData("00537445" + "00537740", "application-properties must be a map")]
    [InlineData("005375A100", "data must be a binary")]
    [InlineData("005375005301A000", "must be a binary")]
    [InlineData("005375A005", "ends too early")]
    [InlineData("005373C0050240A001FF" + "00537740", "user-id")]
    [InlineData("005372C10A02A304782D6363A10161" + "00537740", "x-cc")]
    public void A_malformed_message_is_refused_with_the_reason(string hex, string reason) =>
        Should.Throw<Amqp10Exception>(() => _inbound.Read(Convert.FromHexString(hex))).Message.ShouldContain(reason);

    [Fact]
    public void Each_form_of_the_properties_may_have_96_KiB()
    {
        static byte[] With(object? value) => Of(ApplicationPropertiesSection(("k", value)), Data("m")).Bytes;
        var zeros = new Encoded(0xE0, 2, 32, 0x44);
        byte[] sections = [.. Enumerable.Repeat(Convert.FromHexString("00537645"), 10_001).SelectMany(each => each)];

        Store(With(new string('a', (96 * 1024) - 40))).Properties.Length.ShouldBeInRange(190 * 1024, 193 * 1024);
        _inbound.Read(sections.AsMemory(4));
        byte[][] tooLarge = [With(new string('a', 96 * 1024)), With(Enumerable.Repeat<object?>(zeros, 20_000).ToList())];
        long before = GC.GetAllocatedBytesForCurrentThread();
        foreach (byte[] large in tooLarge)
        {
            Should.Throw<Amqp10Exception>(() => _inbound.Read(large)).Condition.ShouldBe(Conditions.MessageSizeExceeded);
        }

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(3_000_000);
        Should.Throw<Amqp10Exception>(() => _inbound.Read(sections)).Condition.ShouldBe(Conditions.MessageSizeExceeded);
    }

    [Theory]
    [InlineData("bob", 1, true)]
    [InlineData("admin", 1, false)]
    [InlineData("bob", 2, false)]
    public void Forged_sections_count_only_with_the_stored_user_and_length(string user, byte length, bool counts)
    {
        byte[] forged = Of(
            new byte[] { 0, 0x53, 0x75, 0xA0, length },
            new Composite("properties", ("user-id", Encoding.UTF8.GetBytes(user)), ("subject", "forged"))).Bytes;

        RawMessage message = Deliver(Published(new() { UserId = "bob", Headers = Table(("x-amqp10-sections", forged)) }));

        message.Properties["user-id"].ShouldBe("bob"u8.ToArray());
        message.Properties.Text("subject").ShouldBe(counts ? "forged" : null);
        message.Annotations.Keys.ShouldBe(["x-exchange", "x-routing-key"]);
        message.Text.ShouldBe("m");
    }

    [Theory]
    [InlineData("")]
    [InlineData("6869")]
    [InlineData("005377A105")]
    [InlineData("005373C0050240A00161" + "00537740")]
    [InlineData("005371C10100" + "00537740")]
    public void A_body_with_the_type_amqp_10_that_is_no_body_arrives_as_data(string hex)
    {
        byte[] body = Convert.FromHexString(hex);

        RawMessage message = Deliver(Published(new() { Type = "amqp-1.0" }) with { Body = body });

        message.Sections.Count.ShouldBe(3);
        message.Body.ShouldBe(body);
        message.Annotations["x-basic-type"].ShouldBe("amqp-1.0");
    }

    [Theory]
    [InlineData("005377A1026869", "6869")]
    [InlineData("005377A000", "")]
    [InlineData("00800000000000000077B000000001FF", "FF")]
    [InlineData("00A311616D71703A616D71702D76616C75653A2AB10000000161", "61")]
    [InlineData("0053775401", null)]
    [InlineData("00537645", null)]
    public void Only_a_single_text_or_binary_value_is_unwrapped(string hex, string? plain)
    {
        ReceivedMessage shown = new ReceivedMessage(default, Store(Convert.FromHexString(hex))).Unwrapped;
        MessageContent ofOther = MessageContent.For(QueueName.Of("q"), Convert.FromHexString(hex));

        (Convert.ToHexString(shown.Content.Body.Span), shown.Properties.Type).ShouldBe(
            (plain ?? hex, plain is null ? "amqp-1.0" : null));
        Amqp10Content.PlainBodyOf(ofOther).Length.ShouldBe(hex.Length / 2);
    }

    [Fact]
    public void A_map_becomes_a_table_and_comes_back_or_is_refused()
    {
        byte[] map = Amqp10Codec.Encode(Amqp10Codec.StringMap(
            ("a", 1), ("b", new byte[] { 1 }), ("c", Amqp10Codec.StringMap(("d", new List<object?> { "e", null })))));
        var writer = new ValueWriter();

        FieldTables.WriteMap(writer, FieldTables.FromMap(Value.Read(map)), symbolKeys: false);

        ReadOnlySpan<byte> written = writer.Written.Span;
        Amqp10Codec.Encode(Amqp10Codec.Decode(ref written)).ShouldBe(map);
        foreach (string hex in new[] { "C103024440", "C10902A101617400000001", "45" })
        {
            Should.Throw<Amqp10Exception>(() => FieldTables.FromMap(Value.Read(Convert.FromHexString(hex))));
        }
    }

    private static (byte[] Before, byte[] Bare) RandomMessage(Random random)
    {
        object? Id() => new object?[] { null, Uuid, 5UL, RandomValues.Text(random), RandomValues.Bytes(random) }[random.Next(5)];
        byte[] Sometimes(object section) => random.Next(2) == 0 ? Amqp10Codec.Encode(section) : [];
        object name = new object[] { 0x75UL, new Symbol("amqp:data:binary") }[random.Next(2)];
        object?[] body = random.Next(4) switch
        {
            0 => [ValueSection(RandomValues.Any(random))],
            1 => [.. Enumerable.Repeat(new Described(0x76UL, new List<object?> { 1 }), random.Next(1, 3))],
            2 => [new Encoded(Convert.FromHexString(random.Next(2) == 0 ? "00537540" : "005375A00400537740"))],
            _ => [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => new Described(name, RandomValues.Bytes(random)))],
        };
        Dictionary<object, object?> annotations = RandomValues.Map(random, key => new Symbol($"x-{key}"), 2);
        annotations[random.Next(4) == 0 ? new Symbol("x-basic-type") : 7UL] = "amqp-1.0";
        return (
            [
                .. Sometimes(new Composite("header", ("durable", true), ("ttl", 5))),
                .. Sometimes(new Described(0x71UL, Amqp10Codec.SymbolMap(("x-hop", 1)))),
                .. Sometimes(new Described(0x72UL, annotations)),
            ],
            [
                .. Sometimes(new Composite(
                    "properties", ("message-id", Id()), ("reply-to", RandomValues.Text(random)), ("correlation-id", Id()),
                    ("creation-time", Date), ("group-id", RandomValues.Text(random)))),
                .. Sometimes(new Described(0x74UL, RandomValues.Map(random, key => key, 1))),
                .. Of(body).Bytes,
                .. Sometimes(new Described(0x78UL, Amqp10Codec.SymbolMap(("x-hash", 1)))),
            ]);
    }

    private static FieldTable Table(params (string Name, object? Value)[] fields) =>
        FieldTable.Of(fields.Select(field => KeyValuePair.Create(field.Name, field.Value)));

    private static List<Field> FieldsOf(MessageProperties properties) => [.. properties.Headers ?? default];

    private static MessageContent Published(MessageProperties properties) =>
        new(default, Key, "m"u8.ToArray()) { Properties = properties.Encode() };

    /// <summary>The properties that a reader of another protocol sees.</summary>
    private MessageProperties Shown(params object?[] sections) =>
        new ReceivedMessage(default, Store(Of(sections).Bytes)).Properties;

    private MessageContent Store(byte[] sent)
    {
        _inbound.Read(sent);
        MessageContent content = _inbound.ToContent(default, Key).Copy();
        content.Body.Length.ShouldBe(_inbound.BodyBytes);
        return content;
    }

    private RawMessage Deliver(MessageContent stored, Delivery delivery = default)
    {
        _outbound.Encode(new ReceivedMessage(delivery, stored));
        byte[] bytes = new byte[_outbound.Length];
        _outbound.CopyTo(0, bytes);
        return new RawMessage(bytes);
    }
}
