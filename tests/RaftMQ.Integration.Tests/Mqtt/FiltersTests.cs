using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Operations;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class FiltersTests : MqttTest
{
    [Theory]
    [InlineData("'t' 09 '+' 00")]
    [InlineData("'t' 00 '+' 09")]
    [InlineData("'t' 01 '+' 08")]
    public async Task The_highest_QoS_and_Retain_As_Published_may_come_from_any_matching_filter(string filters)
    {
        Device device = await ConnectAsync("a");
        await device.SendAsync($"82 [ 0001 00 {filters} ]");
        await device.ReadAsync();

        await (await ConnectAsync("p")).PublishAsync("t", "01", retain: true);

        await device.ExpectAsync("33 [ 't' 0001 00 01 ]");
    }

    [Theory]
    [InlineData("t")]
    [InlineData("+")]
    public async Task A_resumed_subscription_has_its_latest_options_for_each_message(string filter)
    {
        Device first = await SubscriberAsync("a", filter, 1, Lasting);
        await first.SendAsync($"82 [ 0002 [ 0B 07 ] '{filter}' 0C ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", Lasting, resumes: true);
        Device publisher = await ConnectAsync("p");

        await again.PublishAsync("t", "01");
        await publisher.PublishAsync("t", "02", retain: true);
        await publisher.PublishAsync("t", "03");

        await again.ExpectAsync("31 [ 't' [ 0B 07 ] 02 ]", "30 [ 't' [ 0B 07 ] 03 ]");
    }

    [Theory]
    [InlineData("t")]
    [InlineData("+")]
    [InlineData("$share/g/t")]
    public async Task A_removed_subscription_does_not_return_with_its_session(string filter)
    {
        Device first = await SubscriberAsync("a", filter, 1, Lasting);
        await first.SendAsync($"A2 [ 0002 00 '{filter}' '{filter}' ]");
        await first.ExpectAsync("B0 [ 0002 00 00 11 ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.SendAsync($"A2 [ 0002 00 '{filter}' ]");

        await again.ExpectAsync("B0 [ 0002 00 11 ]");
    }

    [Theory]
    [InlineData("")]
    [InlineData("A2 [ 0002 00 '$share/g/t' ]")]
    public async Task A_second_shared_subscription_has_its_own_options(string between)
    {
        Device device = await SubscriberAsync("a", "$share/g/t", 1);
        await device.SendAsync($"{between} 82 [ 0003 [ 0B 07 ] '$share/g/t' 00 ]");
        await device.ExpectAsync(between.Length > 0 ? ["B0 [ 0002 00 00 ]"] : []);
        await device.ExpectAsync("90 [ 0003 00 00 ]");

        await (await ConnectAsync("p")).PublishAsync("t", "01");

        await device.ExpectAsync("30 [ 't' [ 0B 07 ] 01 ]");
    }

    [Fact]
    public async Task A_member_gets_no_shared_messages_after_UNSUBSCRIBE()
    {
        Device former = await SubscriberAsync("former", "$share/g/t", 0);
        Device member = await SubscriberAsync("member", "$share/g/t", 0);
        await former.SendAsync("A2 [ 0002 00 '$share/g/t' ]");
        await former.ExpectAsync("B0 [ 0002 00 00 ]");

        await former.SendAsync("30 [ 't' 00 01 ] 30 [ 't' 00 02 ]");

        await member.ExpectAsync("30 [ 't' 00 01 ]", "30 [ 't' 00 02 ]");
    }

    [Theory]
    [InlineData("", 255)]
    [InlineData("$share/g/", 251)]
    public async Task A_filter_that_is_one_byte_too_long_is_refused_alone(string prefix, int maxBytes)
    {
        Device device = await ConnectAsync("a", "17 00");
        string longest = prefix.PadRight(maxBytes, 'x');

        await device.SendAsync($"82 [ 0001 00 '{longest}x' 01 '{longest}' 01 ]");

        await device.ExpectAsync("90 [ 0001 00 8F 01 ]");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_full_session_may_replace_a_subscription_and_gets_space_only_by_removing_a_subscription(bool isShared)
    {
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxBindings, 500)));
        string[] filters = isShared ? ["$share/g/t"] : [.. Enumerable.Range(0, 100).Select(number => $"t{number}")];
        Device first = await ConnectAsync("a", Lasting);
        await first.SendAsync($"82 [ 0001 00 {string.Join(' ', filters.Select(filter => $"'{filter}' 00"))} ]");
        await first.ReadAsync();
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", $"{Lasting} 17 00", resumes: true);

        await again.SubscribeAsync(filters[0], 1);
        await again.SendAsync("A2 [ 0002 00 'unknown' ] 82 [ 0003 00 'new' 00 ]");
        await again.SendAsync($"A2 [ 0004 00 '{filters[0]}' ] 82 [ 0005 00 'new' 00 ]");

        await again.ExpectAsync("B0 [ 0002 00 11 ]", "90 [ 0003 00 97 ]", "B0 [ 0004 00 00 ]", "90 [ 0005 00 00 ]");
    }

    [Fact]
    public async Task Each_SUBSCRIBE_gets_the_retained_messages_unless_it_asks_for_none()
    {
        await (await ConnectAsync("p")).PublishAsync("t", "01", retain: true);
        Device device = await SubscriberAsync("a", "t", 0x20);
        await device.ExpectNothingAsync();

        await device.SubscribeAsync("t", 0x00);

        await device.ExpectAsync("31 [ 't' 00 01 ]");
    }

    [Fact]
    public async Task UNSUBSCRIBE_with_an_invalid_filter_closes_the_connection()
    {
        Device device = await ConnectAsync("a");

        await device.SendAsync("A2 [ 0001 00 't' 'a/#/b' ]");

        await device.ExpectCloseAsync("81");
    }
}
