using System.Net;

namespace RaftMQ.Browser.Tests.WebConsole;

[Collection(nameof(SharedCluster))]
public sealed class MqttTests(Chromium chromium, SharedCluster shared)
{
    [BrowserFact]
    public async Task An_operator_finds_a_device_its_session_and_a_retained_message()
    {
        ConsoleCluster cluster = await shared.GetAsync();
        IPEndPoint broker = cluster.Serve.MachineOf(1).Mqtt!;
        using MqttDevice lamp = await MqttDevice.ConnectAsync(broker, "lamp");
        await lamp.SubscribeAsync("home/+/light");
        await lamp.DisconnectAsync();
        using MqttDevice sensor = await MqttDevice.ConnectAsync(broker, "sensor", isClean: true, will: "status/sensor");
        await sensor.PublishAsync("home/hall/light", "on", retains: true);
        await sensor.PublishAsync("home/hall/heat", "21", retains: true);
        await using Tab tab = await chromium.OpenConsoleAsync(cluster.Url(1));

        // With the queues of other tests, the map may be so large that it begins with only its faults.
        await Expect(tab.Page.Locator(".map .box").First).ToBeVisibleAsync();
        await tab.Button("Only faults").EvaluateAsync("button => button.ariaPressed === 'true' && button.click()");
        await Expect(tab.Page.Locator(".box", new() { HasText = "MQTT sessions" })).ToContainTextAsync("2 sessions");
        await tab.ShouldLookRightAsync("mqtt-map");
        await tab.GoAsync("connections");
        await Expect(tab.Row("sensor")).ToContainTextAsync("MQTT 3.1.1");
        await tab.Link("sensor").ClickAsync();
        await Expect(tab.Card("MQTT")).ToContainTextAsync("status/sensor, QoS 1, retained");
        await tab.ShouldLookRightAsync("mqtt-connection");

        await tab.GoAsync("queues?search=mqtt");
        await Expect(tab.Row("2 MQTT sessions")).ToContainTextAsync("1 online");
        await tab.ShouldLookRightAsync("mqtt-queues");
        await tab.Link("2 MQTT sessions").ClickAsync();
        await Expect(tab.Row("lamp")).ToContainTextAsync("offline since");
        await tab.ShouldLookRightAsync("mqtt-sessions");
        await tab.Link("lamp").ClickAsync();
        await Expect(tab.Card("Subscriptions")).ToContainTextAsync("home/+/light");
        await Expect(tab.Card("MQTT session")).ToContainTextAsync("1 message");
        await Expect(tab.Button("Publish")).ToHaveCountAsync(0);
        await tab.ShouldLookRightAsync("mqtt-session");
        await tab.ActAsync("Delete", "Deleted lamp", ("Type lamp to confirm", "lamp"));

        await tab.GoAsync("queues/mqtt-retained");
        await Expect(tab.Row("home/hall/heat")).ToContainTextAsync("21");
        await tab.ShouldLookRightAsync("mqtt-retained");
        await tab.Field("Topic filter").FillAsync("home/+/light");
        await tab.Field("Topic filter").PressAsync("Enter");
        await Expect(tab.Card("Retained messages").Locator("tbody tr")).ToHaveCountAsync(1);
        await tab.ActAsync("Delete home/hall/light", "Deleted");
        await Expect(tab.Card("Retained messages")).ToContainTextAsync("No topic matches");

        await sensor.DisconnectAsync();
        await cluster.SendAsync("DELETE /v1/queues/mqtt-retained");
    }
}
