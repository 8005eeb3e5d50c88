using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace RaftMQ.Bench.Flows;

/// <summary>
/// Publishers and consumers on /v1 of RaftMQ. Each has one request at a time. A publish has <see cref="Load.Window"/> messages. A
/// consumer receives up to <see cref="Load.Prefetch"/> messages, and accepts them with a second request.
/// </summary>
internal sealed class HttpTraffic(Load load, FlowQueue queue, Ledger ledger, IReadOnlyList<Uri> addresses) : IClients
{
    private const int IdDigits = 10;
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false });
    private readonly Lock _ledgerLock = new();
    private readonly TaskCompletionSource _allDelivered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _publishers = load.Publishers;
    private long _delivered;
    private Task[] _consumers = [];

    public string Progress => $"{_delivered:N0} delivered";

    public TrafficResult Run() => RunAsync().GetAwaiter().GetResult();

    /// <summary>Waits for the long polls. A cancelled one could still get a message of the next phase.</summary>
    public void Close() => Task.WhenAll(_consumers).GetAwaiter().GetResult();

    public void Dispose() => _http.Dispose();

    private async Task<TrafficResult> RunAsync()
    {
        long start = Stopwatch.GetTimestamp();
        _consumers = [.. Enumerable.Range(0, load.Consumers).Select(ConsumeAsync)];
        await Task.WhenAll(Enumerable.Range(0, load.Publishers).Select(client => PublishAsync(client, start)));

        // Before the last delivery, a consumer ends only if it fails.
        using var stall = new CancellationTokenSource();
        Task first = await Task.WhenAny([_allDelivered.Task, Task.Delay(StallTimeout, stall.Token), .. _consumers]);
        await stall.CancelAsync();
        await first;
        return _allDelivered.Task.IsCompleted
            ? TrafficResult.Of(load, _delivered, start)
            : throw new BenchFailedException($"{ledger.Owed:N0} confirmed messages were not delivered");
    }

    private async Task PublishAsync(int client, long start)
    {
        // The body is the id of the message, and padding.
        string padding = new('x', load.Size - IdDigits);
        int[] ids = new int[load.Window];
        while (Stopwatch.GetElapsedTime(start) < load.Duration)
        {
            Record(() => ids = [.. ids.Select(_ => ledger.NextId())]);
            string messages = string.Join(',', ids.Select(id => $$"""{"body":"{{id:D10}}{{padding}}"}"""));
            await PostAsync(client, "messages", $$"""{"messages":[{{messages}}]}""");
            Record(() => Array.ForEach(ids, id => ledger.Confirm(id, queue)));
        }

        Record(() => _publishers--);
    }

    private async Task ConsumeAsync(int client)
    {
        string receive = $$"""{"maxMessages":{{load.Prefetch}},"waitMs":200}""";
        while (!_allDelivered.Task.IsCompleted)
        {
            using var received = JsonDocument.Parse(await PostAsync(client, "receive", receive));
            JsonElement[] messages = [.. received.RootElement.GetProperty("messages").EnumerateArray()];
            if (messages.Length > 0)
            {
                string receipts = string.Join(',', messages.Select(message => message.GetProperty("receipt").GetRawText()));
                await PostAsync(client, "settle", $$"""{"outcome":"accept","receipts":[{{receipts}}]}""");
                Record(() => _delivered += messages.Count(message => ledger.Deliver(IdOf(message))));
            }
        }
    }

    private static int IdOf(JsonElement message) =>
        int.Parse(message.GetProperty("body").GetString().AsSpan(0, IdDigits), CultureInfo.InvariantCulture);

    private void Record(Action change)
    {
        lock (_ledgerLock)
        {
            change();
            if (_publishers == 0 && ledger.Owed == 0)
            {
                _allDelivered.TrySetResult();
            }
        }
    }

    private async Task<byte[]> PostAsync(int client, string action, string json)
    {
        var address = new Uri(addresses[client % addresses.Count], $"/v1/queues/{queue.Name}/{action}");
        try
        {
            using var content = new StringContent(json, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await _http.PostAsync(address, content);
            return response.IsSuccessStatusCode
                ? await response.Content.ReadAsByteArrayAsync()
                : throw new BenchFailedException($"{address} has responded with {await response.Content.ReadAsStringAsync()}");
        }
        catch (HttpRequestException failure)
        {
            throw new BenchFailedException($"{address}: {failure.Message}");
        }
    }
}
