namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class PublishesTests : MqttTest
{
    private const string NoReasons = "17 00";

    [Theory]
    [InlineData("30 [ 'long/topic' 00 ]", "30 [ 'a' 00 ]")]
    [InlineData("30 [ 'a' 00 ]", "30 [ 'long/topic' 00 ]")]
    [InlineData("30 [ 't' [ 26 'k' 'v' ] ]", "30 [ 't' 00 ]")]
    [InlineData("30 [ 't' 00 ]", "30 [ 't' [ 03 'text' ] ]")]
    [InlineData("30 [ 't' [ 09 'one' ] ]", "30 [ 't' [ 09 'two' ] ]")]
    [InlineData("30 [ 't' [ 01 01 ] ]", "30 [ 't' [ 08 'reply' ] ]")]
    [InlineData("31 [ 't' 00 01 ]", "32 [ 't' 0002 00 02 ]")]
    [InlineData("33 [ 't' 0001 00 01 ]", "34 [ 't' 0002 00 02 ]")]
    [InlineData("30 [ '$SYSTEM' 00 ]", "30 [ 'a/$SYS' 00 ]")]
    public async Task A_message_keeps_nothing_of_the_message_before_it(string first, string second)
    {
        Device watcher = await SubscriberAsync("w", "#", 0x0A);
        await watcher.SubscribeAsync("$SYSTEM", 0);

        await (await ConnectAsync("p")).SendAsync($"{first} {second}");

        await watcher.ExpectAsync(first, second);
    }

    [Fact]
    public async Task Each_alias_has_its_own_topic()
    {
        Device device = await SubscriberAsync("a", "#", 0);

        await device.SendAsync("30 [ 'a' [ 23 0001 ] ] 30 [ 'b' [ 23 0002 ] ] 30 [ 'c' 00 ] 30 [ '' [ 23 0001 ] ]");

        await device.ExpectAsync("30 [ 'a' 00 ]", "30 [ 'b' 00 ]", "30 [ 'c' 00 ]", "30 [ 'a' 00 ]");
    }

    [Fact]
    public async Task The_alias_of_a_topic_that_is_too_long_is_refused_at_each_use()
    {
        Device device = await ConnectAsync("a", NoReasons);
        string longest = new('x', 255);

        await device.SendAsync($"32 [ '{longest}x' 0001 [ 23 0001 ] ] 32 [ '' 0002 [ 23 0001 ] ] 32 [ '{longest}' 0003 00 ]");

        await device.ExpectAsync("40 [ 0001 90 ]", "40 [ 0002 90 ]", "40 [ 0003 ]");
    }

    [Theory]
    [InlineData("34 [ '$share/x' 0007 00 01 ]", "90")]
    [InlineData("35 [ 't' 0007 [ 26 'x-cancel-key' 'k' ] 01 ]", "83")]
    public async Task The_id_of_a_refused_message_with_QoS_2_is_free_again(string refused, string code)
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device device = await ConnectAsync("a", NoReasons);
        await device.SendAsync($"{refused} 62 [ 0007 ]");
        await device.ExpectAsync($"50 [ 0007 {code} ]", "70 [ 0007 92 ]");

        await device.SendAsync("34 [ 't' 0007 00 02 ]");

        await watcher.ExpectAsync("30 [ 't' 00 02 ]");
    }

    [Fact]
    public async Task A_released_id_of_an_earlier_connection_no_longer_hides_a_refusal()
    {
        Device first = await ConnectAsync("a", Device.Lasting);
        await first.SendAsync("34 [ 't' 0007 00 ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", $"{Device.Lasting} {NoReasons}", resumes: true);
        await again.SendAsync("62 [ 0007 ]");
        await again.ExpectAsync("70 [ 0007 ]");

        await again.SendAsync("34 [ '$SYS' 0007 00 ]");

        await again.ExpectAsync("50 [ 0007 90 ]");
    }

    [Fact]
    public async Task At_the_Receive_Maximum_a_client_may_repeat_a_message_use_QoS_1_and_use_a_released_place()
    {
        Device device = await ConnectAsync("a");
        await device.SendAsync(string.Join(' ', Enumerable.Range(1, 256).Select(id => $"34 [ 't' {id:X4} 00 ]")));
        await device.ExpectAsync([.. Enumerable.Range(1, 256).Select(id => $"50 [ {id:X4} ]")]);

        await device.SendAsync("3C [ 't' 0001 00 ] 32 [ 't' 0200 00 ]");
        await device.ExpectAsync("50 [ 0001 ]", "40 [ 0200 ]");
        await device.SendAsync("62 [ 0001 ]");
        await device.ExpectAsync("70 [ 0001 ]");
        await device.SendAsync("34 [ 't' 0201 00 ]");

        await device.ExpectAsync("50 [ 0201 ]");
    }

    [Fact]
    public async Task A_content_type_and_correlation_data_over_255_bytes_arrive_unchanged()
    {
        string message = $"30 [ 't' [ 03 '{new string('t', 256)}' 09 '{new string('c', 256)}' ] ]";
        Device device = await SubscriberAsync("a", "t", 0);

        await device.SendAsync(message);

        await device.ExpectAsync(message);
    }
}
