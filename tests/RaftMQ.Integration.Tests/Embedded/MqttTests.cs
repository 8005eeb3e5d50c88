namespace RaftMQ.Integration.Tests.Embedded;

public sealed class MqttTests : MqttScene
{
    [Fact]
    public async Task A_reset_closes_the_clients_and_removes_sessions_retained_messages_and_wills()
    {
        MqttDevice sensor = await FurnishAsync();

        await Broker.ResetAsync();

        await sensor.UntilClosedAsync();
        await Broker.WaitUntilIdleAsync();
        (await GetAsync("/v1/queues", "total")).GetInt32().ShouldBe(0);
        (await GetAsync("/v1/overview", "totals")).GetProperty("delayed").GetInt32().ShouldBe(0);
        (await ConnectAsync("lamp")).IsResumed.ShouldBeFalse();
    }

    [Fact]
    public async Task An_offline_session_a_will_and_retained_messages_are_no_work_in_progress()
    {
        MqttDevice sensor = await FurnishAsync();

        await Broker.WaitUntilIdleAsync();
        await Broker.AdvanceTimeAsync(TimeSpan.FromHours(23));

        (await Broker.Client.GetQueueAsync(Lamp)).Ready.ShouldBe(2);
        await sensor.PublishAsync("still/connected", "yes");
    }

    [Fact]
    public async Task An_advance_keeps_an_offline_session_and_the_retained_messages()
    {
        await FurnishAsync();

        await Broker.AdvanceTimeAsync(TimeSpan.FromHours(25));

        Texts(await GetAsync("/v1/queues", "queues"), "queue")
            .ShouldBe(["mqtt-retained", "mqtt-share-workers/jobs/#", Lamp, "mqtt-subscription-sensorqos1"]);
        Texts(await GetAsync("/v1/retained", "messages"), "body").ShouldBe(["off", "21"]);
    }
}
