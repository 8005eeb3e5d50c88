using System.Buffers;
using RaftMQ.Integration.Tests.Mqtt.Wire;
using RaftMQ.Mqtt.Messages;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class MessageMappingTests
{
    /// <summary>A text of 255 bytes, but fewer characters.</summary>
    private static readonly string Longest = "é".PadRight(254, 'x');

    /// <summary>The properties of a PUBLISH, and what a client of another protocol sees of them.</summary>
    private static readonly (string Sent, string Stored)[] Properties =
    [
        ("01 00", "x-mqtt-payload-is-utf8=False"),
        ("01 01", "x-mqtt-payload-is-utf8=True"),
        ("02 00000000", "expiration=0"),
        ("02 12CC0300", "expiration=315360000000"),
        ("02 12CC0301", "expiration=315360000000 x-mqtt-expiry-seconds=315360001"),
        ("02 FFFFFFFF", "expiration=315360000000 x-mqtt-expiry-seconds=4294967295"),
        ($"03 '{Longest}'", $"type={Longest}"),
        ($"03 '{Longest}x'", $"x-mqtt-content-type={Longest}x"),
        ("08 'a/v1.0'", "x-reply-to-topic=a.v1/0"),
        ("09 ''", "correlation="),
        ($"09 '{Longest}'", $"correlation={Longest}"),
        ($"09 '{Longest}x'", "x-correlation-id=256 bytes"),
        ("09 0001FF", "x-correlation-id=1 bytes"),
        ("26 'b' '1' 26 'a' '2'", "b=1 a=2"),
        ("26 'a' '1' 26 'a' '2'", "x-mqtt-user-properties=a,1,a,2 a=1"),
        ($"26 '{Longest}' 'v'", $"{Longest}=v"),
        ($"26 '{Longest}x' 'v'", $"x-mqtt-user-properties={Longest}x,v"),
        ("26 'CC' 'v'", "x-mqtt-user-properties=CC,v"),
        ("26 'BCC' 'v'", "x-mqtt-user-properties=BCC,v"),
        ("26 'x-mqtt-any' 'v'", "x-mqtt-user-properties=x-mqtt-any,v"),
        ("26 'x-reply-to-topic' 'v'", "x-mqtt-user-properties=x-reply-to-topic,v"),
        ("26 'x-correlation-id' 'v'", "x-mqtt-user-properties=x-correlation-id,v"),
    ];

    [Fact]
    public void Each_property_is_stored_as_other_protocols_expect_it_and_returns_unchanged()
    {
        foreach ((string sent, string stored) in Properties)
        {
            var properties = (PublishProperties)Packets.Read(Packets.Bytes($"30 [ 't' [ {sent} ] ]"), MqttVersion.V5)!;

            byte[] encoded = MessageMapping.Encode("c", qos: 1, retain: false, properties);

            properties.IsEmpty.ShouldBeFalse(sent);
            string.Join(' ', Describe(encoded).Where(each => each != "x-mqtt-client-id=c")).ShouldBe(stored);
            ShouldBeDeliveredAs(encoded, sent);
        }
    }

    [Fact]
    public void The_flags_return_unchanged_and_are_no_properties()
    {
        foreach ((int qos, bool retain) in Enumerable.Range(0, 6).Select(each => (each / 2, each % 2 == 1)))
        {
            byte[] encoded = MessageMapping.Encode("c", qos, retain, default);

            MessageMapping.FlagsOf(encoded).ShouldBe(new MessageFlags(qos) { Retain = retain, Publisher = Utf8Text.Of("c") });
            MessageProperties.IsPersistent(encoded).ShouldBe(qos > 0);
        }
    }

    [Fact]
    public void A_header_of_another_protocol_is_delivered_only_if_a_packet_may_have_it()
    {
        string longest = "é".PadRight(ushort.MaxValue - 1, 'x');
        (string Name, object? Value, string Delivered)[] headers =
        [
            ("k", true, "26 'k' 'true'"),
            ("k", false, "26 'k' 'false'"),
            ("k", -5L, "26 'k' '-5'"),
            ("k", 1.5, "26 'k' '1.5'"),
            ("k", longest, $"26 'k' '{longest}'"),
            ("k", $"{longest}x", ""),
            ("k", "a\nb", ""),
            ("a\nb", "v", ""),
            ("k", null, ""),
            ("CC", "v", ""),
            ("x-reply-to-topic", "", ""),
            ("x-reply-to-topic", "a.#", ""),
            ("x-reply-to-topic", "a.+", ""),
            ("x-reply-to-topic", "a\nb", ""),
            ("x-correlation-id", new byte[ushort.MaxValue], $"09 FFFF {new string('0', 2 * ushort.MaxValue)}"),
            ("x-correlation-id", new byte[ushort.MaxValue + 1], ""),
        ];

        foreach ((string name, object? value, string delivered) in headers)
        {
            ShouldBeDeliveredAs(new MessageProperties { Headers = FieldTable.Of([new(name, value)]) }.Encode(), delivered);
        }

        ShouldBeDeliveredAs(new MessageProperties { ContentType = "a\nb" }.Encode(), "");
    }

    [Theory]
    [InlineData("1500", 0, "02 00000002")]
    [InlineData("1500", 9_000, "02 00000000")]
    public void The_remaining_expiry_is_rounded_up_and_never_negative(string expiration, long waitedMs, string delivered) =>
        ShouldBeDeliveredAs(new MessageProperties { Expiration = expiration }.Encode(), delivered, waitedMs);

    [Fact]
    public void The_stored_properties_may_have_96_KiB()
    {
        static byte[] Encode(int bytes) =>
            MessageMapping.Encode("c", qos: 0, retain: false, new() { UserProperties = [new("k", new string('x', bytes))] });
        int most = (96 * 1024) - Encode(0).Length;

        Encode(most).Length.ShouldBe(96 * 1024);
        Should.Throw<MqttException>(() => Encode(most + 1)).Code.ShouldBe(ReasonCode.PacketTooLarge);
    }

    private static void ShouldBeDeliveredAs(byte[] stored, string expected, long waitedMs = 0)
    {
        var message = new ReceivedMessage(default, new(default, default, default) { Properties = stored });
        var packet = new ArrayBufferWriter<byte>();

        new PublishHead { Topic = "t"u8, Properties = MessageMapping.PropertiesOf(message, waitedMs) }
            .WriteTo(packet, MqttVersion.V5);

        MessageMapping.FlagsOf(stored).HasProperties.ShouldBeTrue(expected);
        Convert.ToHexString(packet.WrittenSpan).ShouldBe(Convert.ToHexString(Packets.Bytes($"30 [ 't' [ {expected} ] ]")));
    }

    private static List<string> Describe(byte[] encoded)
    {
        MessageProperties.TryRead(encoded, out MessageProperties stored).ShouldBeTrue();
        (string Name, string? Value)[] standard =
            [("type", stored.ContentType), ("correlation", stored.CorrelationId), ("expiration", stored.Expiration)];
        List<string> all = [.. standard.Where(each => each.Value is not null).Select(each => $"{each.Name}={each.Value}")];
        foreach (Field header in stored.Headers ?? default)
        {
            all.Add($"{new Utf8Text(header.Name)}=" + header.ToObject() switch
            {
                byte[] bytes => $"{bytes.Length} bytes",
                List<object?> list => string.Join(',', list),
                var other => $"{other}",
            });
        }

        return all;
    }
}
