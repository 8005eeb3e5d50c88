using RabbitMQ.Client;
using RaftMQ.Contracts;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class PublishesTests : MqttTest
{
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
        Device first = await ConnectAsync("a", Lasting);
        await first.SendAsync("34 [ 't' 0007 00 ]");
        await first.DisconnectAsync();
        Device again = await ConnectAsync("a", $"{Lasting} {NoReasons}", resumes: true);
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

    [Fact]
    public async Task A_full_queue_refuses_in_order_and_only_a_message_with_QoS_2_reaches_no_other_queue()
    {
        await AddFullQueueAsync();
        Device watcher = await SubscriberAsync("w", "full", 0);
        Device device = await ConnectAsync("a", NoReasons);

        await device.SendAsync("30 [ 'full' 00 00 ] 32 [ 'full' 0001 00 01 ] 34 [ 'full' 0002 00 02 ] 32 [ '$SYS' 0003 00 ]");

        await device.ExpectAsync("40 [ 0001 97 ]", "50 [ 0002 97 ]", "40 [ 0003 90 ]");
        await device.PublishAsync("t", "");
        await watcher.ExpectAsync("30 [ 'full' 00 00 ]", "30 [ 'full' 00 01 ]");
        await watcher.ExpectNothingAsync();
        Errors.GroupBy(error => error.Kind, (kind, errors) => (kind, errors.Sum(error => error.Count)))
            .ShouldBe([(ClientErrorReport.RequestRefused, 3L), (ClientErrorReport.PublishLost, 1L)]);
    }

    [Theory]
    [InlineData("32 [ 'full' 0002 ]")]
    [InlineData("34 [ 'full' 0002 ]")]
    [InlineData("32 [ '$SYS' 0002 ]")]
    public async Task A_refusal_closes_a_client_of_MQTT_3_and_no_later_message_is_acknowledged(string refused)
    {
        await AddFullQueueAsync();
        Device device = await ConnectWithMqtt3Async("a");
        Cluster.Clock.Freeze();

        await device.SendAsync($"32 [ 't' 0001 ] {refused} 32 [ 't' 0003 ]");

        await device.ExpectAsync("40 [ 0001 ]");
        (await device.ReadAsync()).ShouldBeNull();
    }

    [Fact]
    public async Task A_refusal_waits_for_its_turn_in_counted_memory_and_has_a_reason()
    {
        Device device = await ConnectAsync("a");
        TaskCompletionSource results = HoldResults();

        await device.SendAsync("32 [ 't' 0001 00 ] 32 [ '$SYS' 0002 00 ] 32 [ '$SYS' 0003 00 ]");

        await UntilCountedAsync(MemoryUse.Paused, 2 * 1_100, 2 * 1_300);
        results.SetResult();
        await device.ExpectAsync("40 [ 0001 ]");
        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch("^40..000290..1F");
        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch("^40..000390..1F");
        Cluster.PausedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task The_repetition_of_a_stored_message_with_QoS_2_is_never_refused()
    {
        Device device = await ConnectAsync("a", NoReasons);

        await device.SendAsync("34 [ 't' 0007 00 ] 3C [ '$SYS' 0007 00 ]");

        await device.ExpectAsync("50 [ 0007 ]", "50 [ 0007 ]");
        await device.SendAsync("62 [ 0007 ]");
        await device.ExpectAsync("70 [ 0007 ]");
    }

    [Fact]
    public async Task A_burst_counts_as_memory_until_it_has_its_results()
    {
        const int Messages = 2_000;
        Device device = await ConnectAsync("a");
        TaskCompletionSource results = HoldResults();

        await device.SendAsync(Many(Messages, _ => "30 [ 't' 00 ]"));

        await UntilCountedAsync(MemoryUse.Buffered, 48 * Messages, 2 * 48 * Messages);
        results.SetResult();
        await UntilCountedAsync(MemoryUse.Buffered, 0, 16 * 1024);
    }

    [Fact]
    public async Task Open_ids_count_as_memory_but_those_of_an_earlier_connection_not_for_the_Receive_Maximum()
    {
        const int Messages = 1_000;
        Device first = await ConnectWithMqtt3Async("a");
        await first.SendAsync(Many(Messages, id => $"34 [ 't' {id:X4} ]"));
        await first.ExpectAsync(Many(Messages, id => $"50 [ {id:X4} ]"));
        await first.SendAsync("32 [ 't' 7000 ]");
        await first.ExpectAsync("40 [ 7000 ]");
        await UntilCountedAsync(MemoryUse.Buffered, 48 * Messages, 4 * 48 * Messages);
        await first.DisconnectAsync();
        await UntilCountedAsync(MemoryUse.Buffered, 0, 0);
        Device again = await ConnectAsync("a", Lasting, resumes: true);

        await again.SendAsync("34 [ 't' 7000 00 ]");

        await again.ExpectAsync("50 [ 7000 ]");
        await UntilCountedAsync(MemoryUse.Buffered, 48 * Messages, 4 * 48 * Messages);
    }

    /// <summary>Adds a queue that refuses all messages of the topic "full".</summary>
    private async Task AddFullQueueAsync()
    {
        await using IConnection connection = await Cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        var limit = new Dictionary<string, object?> { ["x-max-length"] = 1, ["x-overflow"] = "reject-publish" };
        await channel.QueueDeclareAsync("q", durable: true, exclusive: false, autoDelete: false, limit);
        await channel.QueueBindAsync("q", "amq.topic", "full");
        await (await ConnectAsync("filler")).PublishAsync("full", "FF");
    }
}
