using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>Sessions of MQTT 3 without an expiry. Each device subscribes to the topic with its name.</summary>
public sealed class DormantSessionTests : MqttTest
{
    [Fact]
    public async Task A_device_that_is_off_for_a_year_loses_no_command_even_if_its_session_fills_the_limit()
    {
        await GoOfflineAsync("pump", commands: 1);
        await LimitAsync(Resource.Queues, 1);

        await WaitAsync(days: 365);

        await ExpectCommandAsync("pump");
    }

    [Theory]
    [InlineData(Resource.Queues)]
    [InlineData(Resource.Bindings)]
    public async Task A_new_device_takes_the_place_of_the_one_that_is_offline_longest(Resource resource)
    {
        await GoOfflineAsync("retired", commands: 2);
        await WaitAsync(days: 30);
        await GoOfflineAsync("pump", commands: 1);
        await WaitAsync(days: 3);
        await LimitAsync(resource, 2);

        await GoOfflineAsync("new", commands: 0);

        (await FindQueueAsync("mqtt-subscription-retiredqos1")).ShouldBeNull();
        (await ReadAsync(state => state.TrashOf(0).Sum(entry => entry.Messages))).ShouldBe(2);
        await ExpectCommandAsync("pump");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_backlog_of_a_retired_device_stops_no_publisher(bool isHttp)
    {
        await GoOfflineAsync("pump", commands: 1);
        await GoOfflineAsync("retired", commands: 9);
        await BindJobsAsync();
        await LimitAsync(Resource.Messages, 10);
        await WaitAsync(days: 3);

        await (isHttp ? PublishOverHttpAsync() : (await ConnectAsync("")).PublishAsync("jobs", "01"));

        (await FindQueueAsync("jobs"))!.Ready.ShouldBe(1);
        await ExpectCommandAsync("pump");
    }

    [Fact]
    public async Task A_message_that_can_never_fit_ends_no_session()
    {
        await GoOfflineAsync("pump", commands: 1);
        await BindJobsAsync();
        await LimitAsync(Resource.Bytes, 50);
        await WaitAsync(days: 3);
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };

        HttpResponseMessage response = await http.PostAsJsonAsync("v1/queues/jobs/messages", new { body = new string('x', 99) });

        ((int)response.StatusCode).ShouldBe(507);
        await ExpectCommandAsync("pump");
    }

    [Fact]
    public async Task A_paused_publisher_goes_on_when_the_session_that_fills_the_broker_becomes_dormant()
    {
        await GoOfflineAsync("retired", commands: 3);
        await BindJobsAsync();
        await LimitAsync(Resource.Messages, 3);
        Task publish = (await ConnectAsync("")).PublishAsync("jobs", "01");
        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(client => client.IsBlocked));

        await WaitAsync(days: 1);

        await publish;
    }

    [Fact]
    public async Task A_device_keeps_its_command_when_another_queue_fills_the_broker()
    {
        await GoOfflineAsync("pump", commands: 1);
        await BindJobsAsync();
        await LimitAsync(Resource.Messages, 30);
        await WaitAsync(days: 3);
        Device publisher = await ConnectAsync("");

        await publisher.SendAsync(Device.Many(30, id => $"32 [ 'jobs' {id:X4} 00 01 ]"));

        await TestCluster.EventuallyAsync(() => Cluster.Clients.All.Any(client => client.IsBlocked));
        await LetTheNodeWorkAsync();
        await ExpectCommandAsync("pump");
    }

    private async Task GoOfflineAsync(string id, int commands)
    {
        Device device = await ConnectWithMqtt3Async(id);
        await device.SendAsync($"82 [ 0001 '{id}' 01 ]");
        await device.ExpectAsync("90 [ 0001 01 ]");
        device.Dispose();
        await UntilOfflineAsync(id);
        var command = new MessageContent("amq.topic"u8.ToArray(), Utf8Text.Of(id).Bytes, new byte[] { 1 });
        for (int i = 0; i < commands; i++)
        {
            await Cluster.DoAsync(new Publish(command));
        }
    }

    private async Task ExpectCommandAsync(string id)
    {
        Device device = await OpenAsync();
        await device.SendAsync($"10 [ 'MQTT' 04 00 0000 '{id}' ]");
        await device.ExpectAsync("20 [ 01 00 ]", $"32 [ '{id}' 0001 01 ]");
    }

    private async Task BindJobsAsync()
    {
        await Cluster.DoAsync(new DeclareQueue(QueueName.Of("jobs"), QueueSettings.Default));
        await Cluster.DoAsync(new Bind(0, Utf8Text.Of("amq.topic"), Utf8Text.Of("jobs"), Utf8Text.Of("jobs")));
    }

    private async Task PublishOverHttpAsync()
    {
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };
        (await http.PostAsJsonAsync("v1/queues/jobs/messages", new { body = "m" })).EnsureSuccessStatusCode();
    }

    private Task LimitAsync(Resource resource, long limit) =>
        Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(resource, limit)));

    private Task WaitAsync(int days) => Cluster.Embedded.AdvanceTimeAsync(TimeSpan.FromDays(days), waitForConsumers: false);

    private async Task<T> ReadAsync<T>(Func<QueueEngine, T> read) => (await Cluster.QueuesOf(1).ReadAsync(read, default)).Value!;
}
