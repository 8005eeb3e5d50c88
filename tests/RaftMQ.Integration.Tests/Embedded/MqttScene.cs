using System.Net;
using System.Text.Json;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded;

/// <summary>An embedded broker with MQTT devices, and its HTTP API.</summary>
public abstract class MqttScene : IAsyncLifetime
{
    protected const string Lamp = "mqtt-subscription-lampqos1";

    private readonly List<MqttDevice> _devices = [];

    protected EmbeddedBroker Broker { get; private set; } = null!;

    protected HttpClient Http { get; } = new();

    protected virtual EmbeddedBrokerOptions Options => new();

    public async ValueTask InitializeAsync()
    {
        Broker = await EmbeddedBroker.StartAsync(Options);
        Http.BaseAddress = Broker.HttpUri;
    }

    public async ValueTask DisposeAsync()
    {
        _devices.ForEach(device => device.Dispose());
        Http.Dispose();
        await Broker.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected static string[] Texts(JsonElement list, string field) =>
        [.. list.EnumerateArray().Select(item => $"{item.GetProperty(field)}")];

    protected async Task<MqttDevice> ConnectAsync(string clientId, bool isClean = false, string? will = null)
    {
        _devices.Add(await MqttDevice.ConnectAsync(IPEndPoint.Parse(Broker.MqttUri.Authority), clientId, isClean, will));
        return _devices[^1];
    }

    /// <summary>
    /// The lamp is offline, with a backlog of two messages. The sensor is online, with a will. Two messages are retained.
    /// </summary>
    /// <returns>The sensor.</returns>
    protected async Task<MqttDevice> FurnishAsync()
    {
        MqttDevice lamp = await ConnectAsync("lamp", will: "status/lamp");
        await lamp.SubscribeAsync("home/+/light");
        await lamp.SubscribeAsync("$share/workers/jobs/#");
        await lamp.DisconnectAsync();
        await Broker.WaitUntilIdleAsync();
        MqttDevice sensor = await ConnectAsync("sensor", will: "status/sensor");
        await sensor.PublishAsync("home/hall/light", "on", retains: true);
        await sensor.PublishAsync("home/hall/light", "off", retains: true);
        await sensor.PublishAsync("home/v1.0/heat", "21", retains: true);
        await sensor.PublishAsync("jobs/1", "job");
        await sensor.PublishAsync("home/hall/lights", "unheard");
        return sensor;
    }

    protected async Task<JsonElement> SendAsync(string request, object? body = null, HttpStatusCode? refusal = null)
    {
        string[] parts = request.Split(' ', 2);
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        message.Headers.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
        message.Content = body is null ? null : JsonContent.Create(body);
        using HttpResponseMessage response = await Http.SendAsync(message);
        string reply = await response.Content.ReadAsStringAsync();
        (refusal is null ? response.IsSuccessStatusCode : response.StatusCode == refusal).ShouldBeTrue($"{request}: {reply}");
        return JsonElement.Parse(reply.Length == 0 ? "{}" : reply);
    }

    protected async Task<JsonElement> GetAsync(string path, string field) => (await SendAsync($"GET {path}")).GetProperty(field);
}
