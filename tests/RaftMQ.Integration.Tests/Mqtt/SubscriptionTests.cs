using RaftMQ.Queues.Statistics;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class SubscriptionTests : MqttTest
{
    [Fact]
    public async Task Overlapping_filters_give_one_copy_with_the_highest_QoS_and_all_identifiers()
    {
        Device device = await ConnectAsync("a");
        await device.SendAsync("82 [ 0001 [ 0B 05 ] 'a/b' 00 ] 82 [ 0002 [ 0B 06 ] 'a/+' 01 ]");
        await device.ExpectAsync("90 [ 0001 00 00 ]", "90 [ 0002 00 01 ]");

        await (await ConnectAsync("p")).PublishAsync("a/b", "01");

        await device.ExpectAsync("32 [ 'a/b' 0001 [ 0B 05 0B 06 ] 01 ]");
        await device.ExpectNothingAsync();
    }

    [Theory]
    [InlineData("#", "$own/a", false)]
    [InlineData("$own/#", "$own", true)]
    [InlineData("a/*", "a/b", false)]
    [InlineData("a/*", "a/*", true)]
    [InlineData("a/+", "a/v1.0", true)]
    [InlineData("a.b", "a/b", false)]
    [InlineData("+/+", "/", true)]
    public async Task A_filter_matches_as_the_standard_says_and_not_as_its_binding(string filter, string topic, bool matches)
    {
        Device device = await SubscriberAsync("a", filter, 0);

        await (await ConnectAsync("p")).PublishAsync(topic, "01");

        await device.ExpectAsync(matches ? [$"30 [ '{topic}' 00 01 ]"] : []);
        await device.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_second_subscription_replaces_the_options_and_UNSUBSCRIBE_ends_it()
    {
        Device device = await SubscriberAsync("a", "t", 0x04);
        await device.PublishAsync("t", "01");
        await device.ExpectNothingAsync();
        await device.SubscribeAsync("t", 0x00);
        await device.SendAsync("30 [ 't' 00 02 ]");
        await device.ExpectAsync("30 [ 't' 00 02 ]");

        await device.SendAsync("A2 [ 0002 00 't' 't' ] 30 [ 't' 00 03 ]");

        await device.ExpectAsync("B0 [ 0002 00 00 11 ]");
        await device.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_retained_message_is_replaced_removed_and_sent_as_the_subscription_asks()
    {
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("r/kept", "01", retain: true);
        await publisher.PublishAsync("r/kept", "02", retain: true);
        await publisher.PublishAsync("r/removed", "03", retain: true);
        await publisher.PublishAsync("r/removed", "", retain: true);

        Device device = await SubscriberAsync("a", "r/+", 0x10);
        await device.ExpectAsync("31 [ 'r/kept' 00 02 ]");
        await device.SubscribeAsync("r/+", 0x10);
        await publisher.PublishAsync("r/live", "04", retain: true);
        await device.ExpectAsync("30 [ 'r/live' 00 04 ]");
        await device.SubscribeAsync("r/+", 0x28);
        await publisher.PublishAsync("r/live", "05", retain: true);

        await device.ExpectAsync("31 [ 'r/live' 00 05 ]");
        await device.ExpectNothingAsync();
    }

    [Fact]
    public async Task Each_message_of_a_connection_has_its_own_retain_flag()
    {
        Device device = await SubscriberAsync("a", "t", 0x08);

        await device.SendAsync("30 [ 't' 00 01 ] 31 [ 't' 00 02 ] 30 [ 't' 00 03 ]");

        await device.ExpectAsync("30 [ 't' 00 01 ]", "31 [ 't' 00 02 ]", "30 [ 't' 00 03 ]");
    }

    [Fact]
    public async Task More_retained_messages_than_one_request_copies_all_arrive_once()
    {
        string[] topics = [.. Enumerable.Range(1_000, 3_000).Select(number => $"r/{number}")];
        Device publisher = await ConnectAsync("p");
        await publisher.SendAsync(string.Join(' ', topics.Select(topic => $"31 [ '{topic}' 00 01 ]")));
        await publisher.ExpectNothingAsync();

        Device device = await SubscriberAsync("a", "r/#", 0);

        await device.ExpectAsync([.. topics.Select(topic => $"31 [ '{topic}' 00 01 ]")]);
        await device.ExpectNothingAsync();
    }

    [Fact]
    public async Task The_retained_messages_of_an_acknowledged_subscription_survive_its_connection()
    {
        Device publisher = await OpenAsync();
        await publisher.SendAsync("10 [ 'MQTT' 04 02 0000 'p' ]");
        await publisher.SendAsync(string.Join(' ', Enumerable.Range(1, 1_000).Select(id => $"33 [ 'r/{id}' {id:X4} 01 ]")));
        await publisher.ExpectAsync(["20 [ 00 00 ]", .. Enumerable.Range(1, 1_000).Select(id => $"40 [ {id:X4} ]")]);

        (await SubscriberAsync("a", "r/#", 1, Lasting)).Dispose();
        await UntilOfflineAsync("a");

        Device back = await ConnectAsync("a", Lasting, resumes: true);
        HashSet<string> topics = [];
        while (topics.Count < 1_000)
        {
            byte[] packet = Convert.FromHexString((await back.ReadAsync())!);
            topics.Add(Convert.ToHexString(packet, 4, packet[3])).ShouldBeTrue();
            await back.SendAsync($"40 [ {Convert.ToHexString(packet, 4 + packet[3], 2)} ]");
        }

        await back.ExpectNothingAsync();
    }

    [Fact]
    public async Task A_delivery_that_has_begun_is_completed_after_UNSUBSCRIBE_and_a_reconnect()
    {
        Device first = await SubscriberAsync("a", "$own", 2, Lasting);
        await first.SendAsync("34 [ '$own' 0009 00 01 ]");
        await first.ReadAsync();
        await first.ReadAsync();
        await first.SendAsync("A2 [ 0002 00 '$own' ]");
        await first.ExpectAsync("B0 [ 0002 00 00 ]");

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.ExpectAsync("3C [ '$own' 0001 00 01 ]");
    }

    [Fact]
    public async Task The_next_message_waits_for_the_Receive_Maximum_and_may_expire_meanwhile()
    {
        Device device = await SubscriberAsync("a", "t", 1, "21 0001");
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02", properties: "02 00000010");
        await publisher.PublishAsync("t", "03", properties: "02 00001000");
        await device.ExpectAsync("32 [ 't' 0001 00 01 ]");
        await Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromSeconds(0x100), waitForConsumers: false);
        await device.ExpectNothingAsync();

        await device.SendAsync("40 [ 0001 ]");

        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch("^32..0001740003050200000(F00|E..)03$");
    }

    [Fact]
    public async Task A_message_over_the_clients_packet_size_is_dropped_and_counted()
    {
        Device device = await SubscriberAsync("a", "t", 0, "27 00000020");
        Device publisher = await ConnectAsync("p");

        await publisher.PublishAsync("t", new string('0', 80));
        await publisher.PublishAsync("t", "01");

        await device.ExpectAsync("30 [ 't' 00 01 ]");
        await device.ExpectNothingAsync();
        (await FindQueueAsync("mqtt-subscription-aqos1"))!.Counters[Departure.Rejected].ShouldBe(1);
    }

    [Fact]
    public async Task Members_share_the_messages_and_take_over_those_of_a_member_that_leaves()
    {
        Device one = await SubscriberAsync("one", "$share/g/t", 1);
        Device two = await ConnectAsync("two");
        await two.SendAsync("82 [ 0001 00 '$share/g/t' 02 ]");
        await two.ExpectAsync("90 [ 0001 00 01 ]");
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02");
        await ExpectSharedAsync(one, "32", "01");
        await ExpectSharedAsync(two, "32", "02");

        await one.DisconnectAsync();
        await ExpectSharedAsync(two, "3A", "01");
        await two.DisconnectAsync();

        (await FindQueueAsync("mqtt-share-g/t")).ShouldBeNull();
    }

    [Fact]
    public async Task A_member_at_its_Receive_Maximum_leaves_the_next_message_to_another_member()
    {
        Device busy = await SubscriberAsync("busy", "$share/g/t", 1, "21 0001");
        Device publisher = await ConnectAsync("p");
        await publisher.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02");
        await ExpectSharedAsync(busy, "32", "01");

        Device idle = await SubscriberAsync("idle", "$share/g/t", 1);

        await ExpectSharedAsync(idle, "32", "02");
    }

    [Fact]
    public async Task A_shared_subscription_keeps_its_messages_for_an_offline_member()
    {
        await (await SubscriberAsync("a", "$share/g/t", 1, Lasting)).DisconnectAsync();
        await (await ConnectAsync("p")).PublishAsync("t", "01");

        Device again = await ConnectAsync("a", Lasting, resumes: true);

        string id = await ExpectSharedAsync(again, "32", "01");
        await again.DisconnectAsync();
        await (await ConnectAsync("a", Lasting, resumes: true)).ExpectAsync($"3A [ 't' {id} 00 01 ]");
    }

    [Theory]
    [InlineData("01 01 03 'text/plain' 08 'reply/v1.0' 09 'abc' 26 'k' 'v'")]
    [InlineData("01 00 09 0002FF00")]
    [InlineData("26 'b' '1' 26 'a' '2' 26 'b' '3'")]
    [InlineData("26 'CC' 'x' 26 'x-mqtt-retain' 'y' 26 'x-reply-to-topic' 'z' 26 '' ''")]
    public async Task Properties_arrive_at_other_MQTT_clients_unchanged(string properties)
    {
        Device device = await SubscriberAsync("a", "t", 0x08);

        await (await ConnectAsync("p")).PublishAsync("t", "01", properties: properties);

        await device.ExpectAsync($"30 [ 't' [ {properties} ] 01 ]");
    }

    [Fact]
    public async Task A_topic_alias_stands_for_its_last_topic()
    {
        Device device = await SubscriberAsync("a", "#", 0);

        await device.SendAsync("30 [ 'a' [ 23 0010 ] ] 30 [ '' [ 23 0010 ] ] 30 [ 'b' [ 23 0010 ] ] 30 [ '' [ 23 0010 ] ]");

        await device.ExpectAsync("30 [ 'a' 00 ]", "30 [ 'a' 00 ]", "30 [ 'b' 00 ]", "30 [ 'b' 00 ]");
    }

    /// <returns>The packet id, which is one of the higher half.</returns>
    private static async Task<string> ExpectSharedAsync(Device member, string firstByte, string payload)
    {
        string packet = (await member.ReadAsync()).ShouldNotBeNull();
        packet.ShouldMatch($"^{firstByte}07000174[89A-F]...00{payload}$");
        return packet[10..14];
    }
}
