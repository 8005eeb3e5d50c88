using System.Text;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>A real node with the heap of the chart's pod and default settings, and a publisher in another virtual host.</summary>
internal sealed class Pod : Stage, IDisposable
{
    /// <summary>The runtime gives the heap three quarters of the pod's 1 GiB.</summary>
    private const long HeapBytes = 768 << 20;

    /// <summary>The large messages of a queue that is prepared for <see cref="Repeats"/>.</summary>
    private const int LargeMessages = 8;

    /// <summary>The end of the node's log explains a failure. Most other lines only say that the flood was refused.</summary>
    private const int LastLines = 30;

    private static readonly TimeSpan LastWords = TimeSpan.FromSeconds(3);

    private readonly Machine _machine = Machine.OnLoopback(1)[0] with
    {
        Amqp = FreePorts.TakeAddress(),
        Mqtt = FreePorts.TakeAddress(),
        Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"0x{HeapBytes:X}" },
    };

    private readonly HttpClient _admin = new() { Timeout = 2 * Eventually.Patience };
    private readonly ServeCluster _cluster;
    private Neighbour? _neighbour;

    private Pod()
    {
        _cluster = new ServeCluster(1, machines: [_machine]);
        _admin.BaseAddress = HttpPort;
        _admin.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("guest:guest"u8));
    }

    /// <summary>The largest message, less the bytes of its sections in AMQP 1.0.</summary>
    public override int LargeBytes => (16 << 20) - 1_000;

    public override int FloodBytes => 1 << 30;

    public override Uri HttpPort => new($"http://{_machine.Client}");

    public override Uri AmqpPort => new($"amqp://{_machine.Amqp}");

    public override Uri MqttPort => new($"mqtt://{_machine.Mqtt}");

    public long PeakBytes => _cluster.PeakMemoryBytes(1);

    public static async Task<Pod> StartAsync()
    {
        var pod = new Pod();
        try
        {
            await pod._cluster.StartAllAsync();
            await pod.SetUpAsync();
            object user = new { password = Password, tags = "monitoring,policymaker" };
            await pod.AdminAsync(HttpMethod.Put, $"/api/users/{User}", user);
            pod._neighbour = new Neighbour(pod.AmqpPort);
            return pod;
        }
        catch
        {
            pod.Dispose();
            throw;
        }
    }

    /// <summary>Publishes one message after the other as the neighbour. Fails if the neighbour is closed or starves.</summary>
    /// <returns>The time until each confirm, in ascending order.</returns>
    public async Task<TimeSpan[]> ConfirmAsync(int messages)
    {
        try
        {
            return await Task.Factory.StartNew(
                () => _neighbour!.Confirm(messages), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        catch (IOException error)
        {
            throw new InvalidOperationException($"the neighbour gets no confirm\n{_cluster.Outputs()}", error);
        }
    }

    /// <summary>Gives the queue, the stream and the topic of <see cref="Repeats"/> their large messages again.</summary>
    public async Task PrepareRepeatsAsync()
    {
        await SendAsAdminAsync(HttpMethod.Put, "/v1/exchanges/news", """{"type":"topic"}""", null);
        foreach (string queue in (string[])[Repeats.Jobs, Stream])
        {
            Reply found = await SendAsAdminAsync(HttpMethod.Get, $"/v1/queues/{queue}", null, null);
            if (found.Status == 200 && found.Json.GetProperty("bytes").GetInt64() >= LargeMessages / 2L * LargeBytes)
            {
                continue;
            }

            await SendAsAdminAsync(HttpMethod.Delete, $"/v1/queues/{queue}?permanent=true", null, null);
            await AdminAsync(HttpMethod.Put, $"/v1/queues/{queue}", queue == Stream ? new { type = "stream" } : null);
            for (int i = 0; i < LargeMessages; i++)
            {
                using var body = new ByteArrayContent(new byte[LargeBytes]);
                (await _admin.PostAsync($"/v1/queues/{queue}/messages?raw=true&messageId=a", body)).EnsureSuccessStatusCode();
            }
        }
    }

    public async Task RetainLargeAsync()
    {
        using RawMqttClient client = (await RawMqttClient.TryConnectAsync(MqttPort, new(IsV5: true, "retainer")))!;
        (await client.TryPublishAsync(Repeats.Retained, new string('x', LargeBytes), retain: true)).ShouldBeTrue();
    }

    /// <summary>Removes the limit and the messages that a way has left.</summary>
    public async Task CleanUpAsync()
    {
        // The end of a paused client may lie behind bytes that the node does not read at the limit.
        await AdminAsync(HttpMethod.Patch, "/v1/vhosts/%2F/limits", new { maxMessages = 100_000_000 });
        await CloseClientsAsync();
        await SendAsAdminAsync(HttpMethod.Delete, "/api/policies/%2F/a", null, null);
        await AdminAsync(HttpMethod.Post, $"/v1/queues/{Sink}/purge?permanent=true");
        _cluster.Outputs().ShouldNotContain("OutOfMemory");
        _cluster.Outputs().ShouldNotContain("internal error");
    }

    public override Task CloseClientsAsync()
    {
        DisposeClients();
        return Eventually.TrueAsync(
            async () => (await AdminAsync(HttpMethod.Get, "/api/connections")).Json.GetArrayLength() == 1,
            () => $"a client is left\n{_cluster.Outputs()}");
    }

    /// <summary>Nothing outside the process shows that. The ways that wait for it need it only to be the most harmful.</summary>
    public override Task WhenCalmAsync() => AdminAsync(HttpMethod.Get, $"/v1/queues/{Sink}");

    public void Dispose()
    {
        DisposeClients();
        _neighbour?.Dispose();
        _admin.Dispose();

        // A failing node ends its requests before it logs the cause.
        if (_cluster.Running.Any())
        {
            Signals.Term(_cluster.Process(1).Process);
            _cluster.Process(1).Process.WaitForExit(LastWords);
        }

        IEnumerable<string> lines = _cluster.Outputs().Split('\n').Where(line => !line.Contains("(user tenant"));
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', lines.TakeLast(LastLines)));
        _cluster.Dispose();
    }

    protected override async Task<Reply> SendAsAdminAsync(HttpMethod method, string path, string? json, string? key)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _admin.SendAsync(request);
        return new Reply((int)response.StatusCode, await response.Content.ReadAsStringAsync(), new Dictionary<string, string>());
    }
}
