using System.Buffers;
using RaftMQ.Mqtt.Wire;

namespace RaftMQ.Integration.Tests.Mqtt.Wire;

public sealed class PacketWriterTests
{
    private readonly ArrayBufferWriter<byte> _output = new();

    [Theory]
    [InlineData(3, 0x00, "20 [ 00 00 ]")]
    [InlineData(4, 0x00, "20 [ 01 00 ]")]
    [InlineData(4, 0x84, "20 [ 00 01 ]")]
    [InlineData(4, 0x85, "20 [ 00 02 ]")]
    [InlineData(4, 0x88, "20 [ 00 03 ]")]
    [InlineData(4, 0x89, "20 [ 00 03 ]")]
    [InlineData(4, 0x8B, "20 [ 00 03 ]")]
    [InlineData(4, 0x97, "20 [ 00 03 ]")]
    [InlineData(4, 0x86, "20 [ 00 04 ]")]
    [InlineData(4, 0x87, "20 [ 00 05 ]")]
    [InlineData(5, 0x00, "20 [ 01 00 [ 11 00000001 12 'c' 21 0002 22 0003 27 00000004 1F 'r' ] ]")]
    public void ConnAck_has_the_form_of_its_version(int level, int code, string expected)
    {
        var packet = new ConnAckPacket
        {
            Code = (ReasonCode)code,
            SessionPresent = true,
            SessionExpirySeconds = 1,
            AssignedClientId = "c",
            ReceiveMaximum = 2,
            TopicAliasMaximum = 3,
            MaximumPacketSize = 4,
            ReasonString = "r",
        };

        PacketWriter.ConnAck(_output, (MqttVersion)level, packet);

        ShouldHaveWritten(expected);
    }

    [Fact]
    public void Only_version_5_has_a_ConnAck_for_a_malformed_packet() => Enum.GetValues<MqttVersion>()
        .Where(version => PacketWriter.HasConnAck(version, ReasonCode.MalformedPacket)).ShouldBe([MqttVersion.V5]);

    [Theory]
    [InlineData(4, 0x92, "r", 99, "62 [ 0102 ]")]
    [InlineData(5, 0x00, null, 99, "62 [ 0102 ]")]
    [InlineData(5, 0x92, null, 99, "62 [ 0102 92 ]")]
    [InlineData(5, 0x92, "r", 10, "62 [ 0102 92 [ 1F 'r' ] ]")]
    [InlineData(5, 0x92, "r", 9, "62 [ 0102 92 ]")]
    public void An_acknowledgement_has_its_shortest_form(int level, int code, string? reason, int maxSize, string expected)
    {
        PacketWriter.Ack(_output, (MqttVersion)level, PacketType.PubRel, 0x0102, (ReasonCode)code, reason, maxSize);

        ShouldHaveWritten(expected);
    }

    [Theory]
    [InlineData(4, 99, "90 [ 0001 00 80 ] B0 [ 0001 ]")]
    [InlineData(5, 11, "90 [ 0001 [ 1F 'r' ] 00 87 ] B0 [ 0001 [ 1F 'r' ] 00 87 ]")]
    [InlineData(5, 10, "90 [ 0001 00 00 87 ] B0 [ 0001 00 00 87 ]")]
    public void SubAck_and_UnsubAck_have_the_form_of_their_version(int level, int maxSize, string expected)
    {
        ReasonCode[] codes = [ReasonCode.Success, ReasonCode.NotAuthorized];

        PacketWriter.SubAck(_output, (MqttVersion)level, 1, codes, "r", maxSize);
        PacketWriter.UnsubAck(_output, (MqttVersion)level, 1, codes, "r", maxSize);

        ShouldHaveWritten(expected);
    }

    [Fact]
    public void A_reason_string_loses_its_forbidden_characters()
    {
        PacketWriter.PingResp(_output);
        PacketWriter.Disconnect(_output, ReasonCode.SessionTakenOver, reason: null);
        PacketWriter.Disconnect(_output, ReasonCode.SessionTakenOver, "a\0\né\uFFFF");

        ShouldHaveWritten("D0 00 E0 [ 8E ] E0 [ 8E [ 1F 'a??é?' ] ]");
    }

    [Fact]
    public void A_long_reason_string_is_cut_between_characters()
    {
        PacketWriter.Disconnect(_output, ReasonCode.ProtocolError, new string('é', 40_000));

        _output.WrittenSpan[..11].ToArray().ShouldBe(Packets.Bytes("E0 858004 82 818004 1F FFFE"));
        Packets.Read(_output.WrittenSpan, MqttVersion.V5).ShouldNotBeNull();
    }

    [Theory]
    [InlineData(4, "30 CB01 'a'")]
    [InlineData(5, "30 D301 'a' [ 01 00 0B 01 0B 8001 ]")]
    public void Publish_has_properties_only_in_version_5_and_no_id_or_dup_with_QoS_0(int level, string expected)
    {
        var head = new PublishHead
        {
            Topic = "a"u8,
            PacketId = 1,
            Dup = true,
            Properties = new PublishProperties { PayloadIsUtf8 = false },
            SubscriptionIdentifiers = [1, 128],
            PayloadLength = 200,
        };

        head.WriteTo(_output, (MqttVersion)level);

        ShouldHaveWritten(expected);
        head.PacketSize((MqttVersion)level).ShouldBe(_output.WrittenCount + 200);
    }

    private void ShouldHaveWritten(string expected) =>
        Convert.ToHexString(_output.WrittenSpan).ShouldBe(Convert.ToHexString(Packets.Bytes(expected)));
}
