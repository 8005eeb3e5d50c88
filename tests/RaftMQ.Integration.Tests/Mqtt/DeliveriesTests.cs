using RaftMQ.Mqtt.Messages;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Views;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class DeliveriesTests : MqttTest
{
    [Theory]
    [InlineData(1, "50 [ 0001 ]")]
    [InlineData(1, "70 [ 0001 ]")]
    [InlineData(2, "40 [ 0001 ]")]
    public async Task An_acknowledgement_of_another_QoS_is_a_protocol_error(byte qos, string ack)
    {
        Device device = await ReceiverAsync(qos);

        await device.SendAsync(ack);

        await device.ExpectCloseAsync("82");
    }

    [Theory]
    [InlineData(1, "40 [ 0001 80 ]", 1)]
    [InlineData(1, "40 [ 0001 10 ]", 0)]
    [InlineData(2, "50 [ 0001 80 ]", 1)]
    public async Task Only_an_error_code_rejects_a_message_and_each_code_frees_its_place(byte qos, string ack, int rejected)
    {
        Device device = await ReceiverAsync(qos, "21 0001");
        await (await ConnectAsync("q")).PublishAsync("t", "02");

        await device.SendAsync(ack);

        await device.ExpectAsync("32 [ 't' 0002 00 02 ]");
        await device.DisconnectAsync();
        await UntilOfflineAsync("a");
        (await FindQueueAsync("mqtt-subscription-aqos1"))!.Counters[Departure.Rejected].ShouldBe(rejected);
    }

    [Fact]
    public async Task A_repeated_PUBREC_gets_PUBREL_again_and_only_PUBCOMP_frees_the_place()
    {
        Device device = await ReceiverAsync(2, "21 0001");
        await (await ConnectAsync("q")).PublishAsync("t", "02");
        await device.SendAsync("70 [ 0001 ] 50 [ 0001 ]");
        await device.ExpectAsync("62 [ 0001 ]");
        await device.SendAsync("50 [ 0001 ]");
        await device.ExpectAsync("62 [ 0001 ]");
        await device.ExpectNothingAsync();

        await device.SendAsync("70 [ 0001 ]");

        await device.ExpectAsync("32 [ 't' 0002 00 02 ]");
    }

    [Fact]
    public async Task Unknown_ids_are_reported_in_a_new_session_but_not_in_a_resumed_session()
    {
        const string Unknown = "40 [ 0009 ] 70 [ 0009 ] 50 [ 0008 80 ] 50 [ 0009 ] 62 [ 0005 ]";
        Device first = await ConnectAsync("a", Lasting);
        await first.SendAsync(Unknown);
        await first.ExpectAsync("62 [ 0009 92 ]", "70 [ 0005 92 ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.SendAsync(Unknown);

        await again.ExpectAsync("70 [ 0005 ]");
    }

    [Fact]
    public async Task A_repeated_PUBREL_counts_for_the_Receive_Maximum_of_the_next_connection()
    {
        Device first = await ReceiverAsync(2);
        await first.SendAsync("50 [ 0001 ]");
        await first.ExpectAsync("62 [ 0001 ]");
        await first.DisconnectAsync();
        await (await ConnectAsync("q")).PublishAsync("t", "02");
        Device again = await ConnectAsync("a", $"{Lasting} 21 0001", resumes: true);
        await again.ExpectAsync("62 [ 0001 ]");
        await again.ExpectNothingAsync();

        await again.SendAsync("70 [ 0001 ]");

        await again.ExpectAsync("32 [ 't' 0002 00 02 ]");
    }

    [SlowFact]
    public async Task Repeated_PUBRELs_keep_their_order_when_the_packet_ids_wrap_around()
    {
        // With No Local, the client's own messages use up all packet ids but the last, and are not sent.
        Device first = await SubscriberAsync("a", "t", 0x06, Lasting);
        foreach (string[] messages in Enumerable.Repeat("30 [ 't' 00 ]", 0x7FFE).Chunk(1_000))
        {
            await first.SendAsync(string.Join(' ', messages));
            await first.PublishAsync("other", "");
        }

        await (await ConnectAsync("p")).SendAsync("34 [ 't' 0007 00 01 ] 34 [ 't' 0008 00 02 ]");
        await first.ExpectAsync("34 [ 't' 7FFF 00 01 ]", "34 [ 't' 0001 00 02 ]");
        await first.SendAsync("50 [ 7FFF ] 50 [ 0001 ]");
        await first.ExpectAsync("62 [ 7FFF ]", "62 [ 0001 ]");
        await first.DisconnectAsync();

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.ExpectAsync("62 [ 7FFF ]", "62 [ 0001 ]");
    }

    [Fact]
    public async Task A_message_of_exactly_the_Maximum_Packet_Size_is_sent_after_a_larger_message_was_dropped()
    {
        Device device = await SubscriberAsync("a", "t", 1, "21 0001 27 00000020");
        Device publisher = await ConnectAsync("p");

        await publisher.PublishAsync("t", new string('0', 2 * 25));
        await publisher.PublishAsync("t", new string('0', 2 * 24));

        await device.ExpectAsync($"32 [ 't' 0002 00 {new string('0', 2 * 24)} ]");
    }

    [Fact]
    public async Task More_messages_with_QoS_0_than_the_prefetch_need_no_acknowledgement()
    {
        string[] messages = [.. Enumerable.Range(1, 300).Select(number => $"30 [ 't' 00 {number:X4} ]")];
        Device device = await SubscriberAsync("a", "t", 1, "21 0001");

        await device.SendAsync(string.Join(' ', messages));

        await device.ExpectAsync(messages);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(999, 2)]
    [InlineData(1_000, 1)]
    [InlineData(1_999, 1)]
    public void The_expiry_of_a_delivery_is_reduced_by_the_whole_seconds_that_it_has_waited(long waitedMs, uint seconds)
    {
        byte[] properties = MessageMapping.Encode("p", qos: 1, retain: false, new() { ExpirySeconds = 2 });
        var message = new ReceivedMessage(default, new(default, default, default) { Properties = properties });

        MessageMapping.PropertiesOf(message, waitedMs).ExpirySeconds.ShouldBe(seconds);
    }

    /// <summary>A lasting session that has got one message with the packet id 1, and has not acknowledged it.</summary>
    private async Task<Device> ReceiverAsync(byte qos, string properties = "")
    {
        Device device = await SubscriberAsync("a", "t", qos, $"{Lasting} {properties}");
        await (await ConnectAsync("p")).SendAsync("34 [ 't' 0007 00 01 ]");
        await device.ExpectAsync($"{30 + (2 * qos)} [ 't' 0001 00 01 ]");
        return device;
    }
}
