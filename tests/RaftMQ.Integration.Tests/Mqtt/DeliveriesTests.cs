using RabbitMQ.Client;
using RaftMQ.Mqtt.Messages;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Statistics;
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

    [Theory]
    [InlineData("", 20)]
    [InlineData("21 0019", 25)]
    public async Task A_lasting_session_with_QoS_2_has_20_open_deliveries_unless_it_names_a_maximum(string properties, int window)
    {
        Device device = await SubscriberAsync("a", "t", 2, $"{Lasting} {properties}");
        await (await ConnectAsync("p")).SendAsync([.. Enumerable.Range(1, 30).Select(id => $"34 [ 't' {id:X4} 00 ]")]);

        await device.ExpectAsync([.. Enumerable.Range(1, window).Select(id => $"34 [ 't' {id:X4} 00 ]")]);
        await device.SendAsync("50 [ 0001 ]");
        await device.ExpectAsync("62 [ 0001 ]");
        await device.ExpectNothingAsync();
        await device.SendAsync("70 [ 0001 ]");

        await device.ExpectAsync($"34 [ 't' {window + 1:X4} 00 ]");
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

    [Fact, Slow]
    public async Task Repeated_PUBRELs_keep_their_order_when_the_packet_ids_wrap_around()
    {
        // Messages with QoS 0 use up all packet ids but the last.
        Device first = await SubscriberAsync("a", "t", 2, Lasting);
        foreach (string[] messages in Enumerable.Repeat("30 [ 't' 00 ]", 0x7FFE).Chunk(1_000))
        {
            await first.SendAsync(messages);
            await first.ExpectAsync(messages);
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
    public async Task More_dropped_messages_than_the_prefetch_do_not_stop_the_deliveries_to_a_silent_client()
    {
        Device device = await SubscriberAsync("a", "t", 1, "27 00000020");
        Device publisher = await ConnectAsync("p");

        await publisher.SendAsync(
            string.Join(' ', Enumerable.Range(1, 600).Select(id => $"32 [ 't' {id:X4} 00 {new string('0', 2 * 40)} ]")));
        await publisher.SendAsync("32 [ 't' 1000 00 AB ]");

        (await device.ReadAsync()).ShouldNotBeNull().ShouldEndWith("AB");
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

    [Fact]
    public async Task A_session_holds_256_messages_and_those_that_wait_count_as_memory()
    {
        Device device = await SubscriberAsync("a", "t", 1, "21 0001");
        Device publisher = await ConnectAsync("p");

        await publisher.SendAsync(Many(300, id => $"32 [ 't' {id:X4} 00 ]"));

        await publisher.ExpectAsync(Many(300, id => $"40 [ {id:X4} ]"));
        await device.ExpectAsync("32 [ 't' 0001 00 ]");
        QueueInfo session = (await FindQueueAsync("mqtt-subscription-aqos1"))!;
        (session.Held, session.Ready).ShouldBe((256, 44));
        await UntilCountedAsync(MemoryUse.Buffered, 255 * 256, 2 * 255 * 256);
    }

    [Fact]
    public async Task Acknowledgements_may_linger_only_while_half_of_the_smallest_prefetch_is_free()
    {
        Device device = await SubscriberAsync("a", "t", 1, "21 0002");
        await (await ConnectAsync("p")).SendAsync(Many(3, id => $"32 [ 't' {id:X4} 00 ]"));
        await device.ExpectAsync(Many(2, id => $"32 [ 't' {id:X4} 00 ]"));
        await TestCluster.EventuallyAsync(() => ConnectionOf("a").Deliveries.MaxLingering == 128 - 3);

        await device.SubscribeAsync("$share/g/s", 1);

        ConnectionOf("a").Deliveries.MaxLingering.ShouldBe(1 - 3);
    }

    [Theory]
    [InlineData("t", "mqtt-subscription-aqos1")]
    [InlineData("$share/g/t", "mqtt-share-g/t")]
    public async Task A_message_that_has_only_waited_at_the_end_of_a_connection_is_no_duplicate(string filter, string queue)
    {
        Device first = await SubscriberAsync("a", "busy", 1, $"{Lasting} 21 0001");
        await first.SubscribeAsync(filter, 1);
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("busy", "01");
        await first.ExpectAsync("32 [ 'busy' 0001 00 01 ]");
        await publisher.PublishAsync("t", "02");
        await first.ExpectNothingAsync();
        await first.DisconnectAsync();
        (await FindQueueAsync(queue))!.Held.ShouldBe(0);

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        string?[] packets = [await again.ReadAsync(), await again.ReadAsync()];
        packets.Select(packet => $"{packet![..2]} {packet[^2..]}").ShouldBe(["3A 01", "32 02"], ignoreOrder: true);
    }

    [Fact]
    public async Task A_waiting_message_whose_subscription_is_removed_is_accepted_and_not_sent()
    {
        Device device = await ReceiverAsync(1, "21 0001");
        await (await ConnectAsync("q")).PublishAsync("t", "02");
        await device.SendAsync("A2 [ 0002 00 't' ]");
        await device.ExpectAsync("B0 [ 0002 00 00 ]");

        await device.SendAsync("40 [ 0001 ]");

        (await UntilEmptyAsync("mqtt-subscription-aqos1")).Counters[Departure.Rejected].ShouldBe(0);
        await device.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_message_that_expires_while_it_waits_counts_as_expired()
    {
        Device device = await ReceiverAsync(1, "21 0001");
        await (await ConnectAsync("q")).PublishAsync("t", "02", properties: "02 00000010");
        await device.ExpectNothingAsync();
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(17), waitForConsumers: false);

        await device.SendAsync("40 [ 0001 ]");

        (await UntilEmptyAsync("mqtt-subscription-aqos1")).Counters[Departure.Expired].ShouldBe(1);
    }

    [Fact]
    public async Task A_member_with_QoS_0_does_not_get_what_another_member_may_have_got()
    {
        Device first = await SubscriberAsync("first", "$share/g/t", 1);
        await (await ConnectAsync("p")).PublishAsync("t", "01");
        await first.ReadAsync();
        Device second = await SubscriberAsync("second", "$share/g/t", 0);

        await first.DisconnectAsync();

        await UntilEmptyAsync("mqtt-share-g/t");
        await second.ExpectNothingAsync();
    }

    [Fact]
    public async Task The_messages_of_two_shared_subscriptions_have_different_ids_and_do_not_wait_for_each_other()
    {
        Device device = await SubscriberAsync("a", "$share/g/t", 1);
        await device.SubscribeAsync("$share/h/t", 1);

        await (await ConnectAsync("p")).SendAsync(Many(3, id => $"32 [ 't' {id:X4} 00 ]"));

        HashSet<string?> packets = [];
        for (int i = 0; i < 6; i++)
        {
            packets.Add(await device.ReadAsync()).ShouldBeTrue();
        }
    }

    [Fact]
    public async Task A_routing_key_that_is_no_topic_is_rejected_and_reported()
    {
        Device device = await SubscriberAsync("a", "#", 0);
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();

        foreach (string key in (string[])["", "a.+", "a.#", "a\u0001", "valid"])
        {
            await channel.BasicPublishAsync("amq.topic", key, new byte[] { 1 });
        }

        await device.ExpectAsync("30 [ 'valid' 00 01 ]");
        (await UntilEmptyAsync("mqtt-subscription-aqos1")).Counters[Departure.Rejected].ShouldBe(4);
        Errors.Select(error => (error.Code, error.Count)).ShouldBe([(0x90, 4)]);
    }

    [Fact]
    public async Task A_large_message_with_QoS_0_is_accepted_when_it_is_written()
    {
        string message = $"30 [ 't' 00 {new string('0', 2 * 100_000)} ]";
        Device device = await SubscriberAsync("a", "t", 0);

        await device.SendAsync(message);

        await device.ExpectAsync(message);
        await UntilEmptyAsync("mqtt-subscription-aqos1");
    }

    private async Task<QueueInfo> UntilEmptyAsync(string queue)
    {
        await Eventually.TrueAsync(
            async () => await FindQueueAsync(queue) is { Ready: 0, Held: 0 }, () => $"{queue} still has a message");
        return (await FindQueueAsync(queue))!;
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
