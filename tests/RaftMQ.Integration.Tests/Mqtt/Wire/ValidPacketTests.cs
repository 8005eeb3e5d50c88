using System.Buffers;
using RaftMQ.Mqtt.Wire;
using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Integration.Tests.Mqtt.Wire;

public sealed class ValidPacketTests
{
    private const string FullConnect = "10 [ 'MQTT' 05 F6 003C [ 11 00000005 21 0006 27 00000007 22 0008 17 00 19 01 15 'm' "
        + "16 'd' 26 'k' 'v' ] 'c' [ 18 00000009 03 't' ] 'w' 'bye' 'u' 'p' ]";

    private const string FullPublish = "3B [ 'a/b' 0102 [ 01 01 02 00000003 03 't' 08 'r' 09 'c' 26 'k' '2' 26 'k' '1' ] FF ]";
    private const string FullSubscribe = "82 [ 0007 [ 0B 8001 26 'k' 'v' ] 'a/#' 2D 'b#' 12 ]";

    private static readonly (MqttVersion Version, string Packet)[] Valid =
    [
        (MqttVersion.V5, FullConnect),
        (MqttVersion.V5, FullPublish),
        (MqttVersion.V5, FullSubscribe),
        (MqttVersion.V5, "10 [ 'MQTT' 05 40 0000 00 '' 'p' ]"),
        (MqttVersion.V5, "30 [ '' [ 23 0001 ] ]"),
        (MqttVersion.V5, "40 [ 0001 ]"),
        (MqttVersion.V5, "50 [ 0001 10 ]"),
        (MqttVersion.V5, "62 [ 0001 92 [ 1F 'x' 26 'k' 'v' ] ]"),
        (MqttVersion.V5, "A2 [ 0001 [ 26 'k' 'v' ] 'a' 'b' ]"),
        (MqttVersion.V5, "E0 00"),
        (MqttVersion.V311, "10 [ 'MQTT' 04 02 0000 '' ]"),
        (MqttVersion.V311, "34 [ 'é/😀' 0001 00 ]"),
        (MqttVersion.V311, "C0 00"),
        (MqttVersion.V31, "10 [ 'MQIsdp' 03 CA 0000 'c' ]"),
        (MqttVersion.V31, "8A [ 0001 'a' 01 ]"),
    ];

    [Fact]
    public void A_valid_packet_is_read_when_its_last_byte_arrives()
    {
        foreach ((MqttVersion version, string packet) in Valid)
        {
            byte[] bytes = Packets.Bytes(packet);
            Enumerable.Range(0, bytes.Length + 1).Where(length => Packets.Read(bytes.AsSpan(0, length), version) is not null)
                .ShouldBe([bytes.Length], packet);
        }
    }

    [Fact]
    public void Connect_has_all_its_fields()
    {
        ConnectPacket packet = Read<ConnectPacket>(FullConnect);

        (packet.Version, packet.CleanStart, (int)packet.KeepAliveSeconds).ShouldBe((MqttVersion.V5, true, 60));
        (packet.ClientId, packet.UserName, packet.AuthenticationMethod).ShouldBe(("c", "u", "m"));
        (packet.SessionExpirySeconds, (int?)packet.ReceiveMaximum, packet.MaximumPacketSize).ShouldBe((5u, 6, 7u));
        ((int)packet.TopicAliasMaximum, packet.RequestProblemInformation).ShouldBe((8, false));
        packet.Password.ShouldBe("p"u8.ToArray());
        packet.UserProperties.ShouldBe([new("k", "v")]);
        WillMessage will = packet.Will.ShouldNotBeNull();
        (will.Topic, will.Qos, will.Retain, will.DelaySeconds, will.Properties.ContentType).ShouldBe(("w", 2, true, 9u, "t"));
        will.Payload.ShouldBe("bye"u8.ToArray());
    }

    [Fact]
    public void Connect_has_the_defaults_of_the_standard_and_keeps_a_byte_order_mark()
    {
        ConnectPacket packet = Read<ConnectPacket>("10 [ 'MQTT' 05 00 0000 00 0004 EFBBBF63 ]");

        (packet.ClientId, (int?)packet.ReceiveMaximum, packet.RequestProblemInformation).ShouldBe(("\uFEFFc", null, true));
    }

    [Theory]
    [InlineData("'MQTT' 05", 5)]
    [InlineData("'MQTT' 04", 4)]
    [InlineData("'MQTT' 09", 4)]
    [InlineData("'MQIsdp' 03", 3)]
    [InlineData("'MQTT'", null)]
    [InlineData("'HTTP' 04", null)]
    public void The_version_of_a_refusal_follows_from_the_first_bytes(string body, int? level) =>
        ((int?)ConnectPacket.PeekVersion(Packets.Bytes(body))).ShouldBe(level);

    [Fact]
    public void Subscribe_and_disconnect_have_all_their_fields()
    {
        SubscribePacket packet = Read<SubscribePacket>(FullSubscribe);

        ((int)packet.PacketId, packet.SubscriptionIdentifier).ShouldBe((7, 128));
        packet.Requests.ShouldBe(
            [new("a/#", 1, true, true, RetainHandling.Never), new("b#", 2, false, false, RetainHandling.IfNew)]);
        Read<DisconnectPacket>("E0 [ 04 [ 11 00000002 ] ]").ShouldBe(new DisconnectPacket(ReasonCode.DisconnectWithWill, 2));
    }

    [Fact]
    public void A_forwarded_publish_has_the_same_bytes()
    {
        byte[] bytes = Packets.Bytes(FullPublish);
        var output = new ArrayBufferWriter<byte>();

        Forward(bytes, output).ShouldBe(bytes.Length);

        output.WrittenSpan.ToArray().ShouldBe(bytes[..^1]);
    }

    [Fact]
    public void A_publish_without_properties_is_forwarded_without_an_allocation()
    {
        byte[] bytes = Packets.Bytes("32 [ 'a/é' 0001 00 FF ]");
        var output = new ArrayBufferWriter<byte>(256);
        Forward(bytes, output);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Forward(bytes, output);

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
    }

    [Fact]
    public void Random_and_damaged_packets_are_read_or_refused_with_one_plain_line()
    {
        const int Inputs = 30_000;
        var random = new Random(1);
        int refused = 0;
        for (int i = 0; i < Inputs; i++)
        {
            (MqttVersion version, string packet) = Valid[random.Next(Valid.Length)];
            byte[] bytes = Damaged(Packets.Bytes(packet), random);
            MqttVersion readAs = i % 5 == 0 ? (MqttVersion)random.Next(3, 6) : version;

            refused += ParserCost.Require(bytes, allocatedPerByte: 64, input => IsRefused(input, readAs)) ? 1 : 0;
        }

        refused.ShouldBeInRange(Inputs / 4, Inputs * 19 / 20);
    }

    [Fact]
    public void Thousands_of_a_random_part_cost_no_more_than_a_multiple_of_their_size()
    {
        const int Inputs = 300;
        var random = new Random(2);
        int refused = 0;
        for (int i = 0; i < Inputs; i++)
        {
            (MqttVersion version, string packet) = Valid[random.Next(Valid.Length)];
            string[] words = packet.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            int start = random.Next(1, words.Length);
            string[] part = [.. words.Skip(start).Take(random.Next(1, 4)).TakeWhile(word => word is not ("[" or "]"))];
            string[] pumped = [.. words[..start], .. Enumerable.Repeat(part, 5_000).SelectMany(each => each), .. words[start..]];
            byte[] bytes = Packets.Bytes(string.Join(' ', pumped));

            refused += ParserCost.Require(bytes, allocatedPerByte: 64, input => IsRefused(input, version)) ? 1 : 0;
        }

        refused.ShouldBeInRange(Inputs / 10, Inputs * 9 / 10);
    }

    [Theory]
    [InlineData("40 [ 0001 {0} ]", "00 10 80 83 87 90 91 97 99")]
    [InlineData("50 [ 0001 {0} ]", "00 10 80 83 87 90 91 97 99")]
    [InlineData("62 [ 0001 {0} ]", "00 92")]
    [InlineData("70 [ 0001 {0} ]", "00 92")]
    [InlineData("E0 [ {0} ]", "00 04 80 81 82 83 87 89 8B 8C 8D 8E 8F 90 93 94 95 96 97 98 99 9A 9B 9C 9D 9E 9F A0 A1 A2")]
    public void A_packet_allows_exactly_its_reason_codes(string packet, string codes) =>
        Enumerable.Range(0, 256).Select(code => $"{code:X2}").Where(code => IsValid(packet.Replace("{0}", code)))
            .ShouldBe(codes.Split(' '));

    [Theory]
    [InlineData("10 [ 'MQTT' 05 00 0000 [ {0} ] 'c' ]", "11 15 17 19 21 22 26 27")]
    [InlineData("10 [ 'MQTT' 05 04 0000 00 'c' [ {0} ] 'w' '' ]", "01 02 03 08 09 18 26")]
    [InlineData("30 [ 't' [ {0} ] ]", "01 02 03 08 09 23 26")]
    [InlineData("40 [ 0001 00 [ {0} ] ]", "1F 26")]
    [InlineData("82 [ 0001 [ {0} ] 't' 00 ]", "0B 26")]
    [InlineData("A2 [ 0001 [ {0} ] 't' ]", "26")]
    [InlineData("E0 [ 00 [ {0} ] ]", "11 1C 1F 26")]
    public void A_packet_allows_exactly_its_properties(string packet, string ids)
    {
        const string All = "01 01,02 00000001,03 'x',08 'x',09 'x',0B 01,11 00000001,12 'x',13 0001,15 'x',16 'x',17 01,"
            + "18 00000001,19 01,1A 'x',1C 'x',1F 'x',21 0001,22 0001,23 0001,24 01,25 01,26 'k' 'v',27 00000001,28 01";

        All.Split(',').Where(property => IsValid(packet.Replace("{0}", property))).Select(property => property[..2])
            .ShouldBe(ids.Split(' '));
    }

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(1_001, false)]
    public void A_packet_may_have_a_thousand_user_properties(int count, bool isValid) =>
        IsValid($"30 [ 't' [ {string.Join(' ', Enumerable.Repeat("26 '' ''", count))} ] ]").ShouldBe(isValid);

    [Theory]
    [InlineData(0, "00")]
    [InlineData(127, "7F")]
    [InlineData(128, "8001")]
    [InlineData(16_383, "FF7F")]
    [InlineData(16_384, "808001")]
    [InlineData(2_097_151, "FFFF7F")]
    [InlineData(2_097_152, "80808001")]
    [InlineData(268_435_455, "FFFFFF7F")]
    public void A_variable_integer_has_the_bytes_of_the_standard(int value, string expected)
    {
        byte[] bytes = new byte[VariableInteger.SizeOf(value)];

        VariableInteger.Write(bytes, value).ShouldBe(bytes.Length);

        Convert.ToHexString(bytes).ShouldBe(expected);
        (VariableInteger.TryRead(bytes, out int read, out int size), read, size).ShouldBe((true, value, bytes.Length));
    }

    [Theory]
    [InlineData(true, new[] { 0x20, 0x7E, 0xA0, 0xFDCF, 0xFDF0, 0xFFFD, 0x10000, 0x1FFFD, 0x10FFFD })]
    [InlineData(false, new[] { 0x00, 0x1F, 0x7F, 0x9F, 0xFDD0, 0xFDEF, 0xFFFE, 0xFFFF, 0x1FFFE, 0x10FFFF })]
    public void A_text_has_no_control_characters_and_no_non_characters_at_any_place(bool isAllowed, int[] codePoints) =>
        codePoints.Select(char.ConvertFromUtf32).SelectMany(each => (string[])[$"{each}a", $"é{each}", $"a😀b{each}"])
            .ShouldAllBe(text => MqttText.IsAllowed(text) == isAllowed && IsAllowedInUtf8(text) == isAllowed);

    private static bool IsRefused(byte[] bytes, MqttVersion version)
    {
        try
        {
            Packets.Read(bytes, version);
            return false;
        }
        catch (MqttException error)
        {
            (error.Message.Length < 200 && MqttText.IsAllowed(error.Message)).ShouldBeTrue(error.Message);
            return true;
        }
    }

    private static bool IsAllowedInUtf8(string text) => MqttText.IsAllowed(System.Text.Encoding.UTF8.GetBytes(text));

    private static bool IsValid(string packet)
    {
        try
        {
            return Packets.Read(Packets.Bytes(packet), MqttVersion.V5) is not null;
        }
        catch (MqttException)
        {
            return false;
        }
    }

    private static byte[] Damaged(byte[] bytes, Random random)
    {
        if (random.Next(10) == 0)
        {
            random.NextBytes(bytes.AsSpan(2));
        }

        for (int changes = random.Next(1, 3); changes > 0; changes--)
        {
            int at = random.Next(bytes.Length);
            bytes[at] = (byte)(random.Next(2) == 0 ? random.Next(256) : bytes[at] + random.Next(-2, 3));
        }

        return bytes;
    }

    private static T Read<T>(string packet) => Packets.Read(Packets.Bytes(packet), MqttVersion.V5).ShouldBeOfType<T>();

    private static long Forward(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
    {
        FixedHeader.TryRead(bytes, MqttVersion.V5, out FixedHeader header);
        var packet = PublishPacket.Read(header, bytes[header.Size..], MqttVersion.V5);
        var head = new PublishHead
        {
            Topic = packet.Topic,
            PacketId = packet.PacketId,
            Qos = packet.Qos,
            Retain = packet.Retain,
            Dup = packet.Dup,
            Properties = packet.Properties,
            PayloadLength = header.RemainingLength - packet.PayloadOffset,
        };
        head.WriteTo(output, MqttVersion.V5);
        return head.PacketSize(MqttVersion.V5);
    }
}
