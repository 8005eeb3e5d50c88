using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace RaftMQ.Integration.Tests.Embedded.Histories;

/// <summary>The HTTP clients of a history. Each request goes to any node, and is repeated with its key after a failure.</summary>
internal sealed class HttpClients(History history, Ledger ledger) : IDisposable
{
    /// <summary>No lease ends by itself. The history advances the time for messages whose response was lost.</summary>
    public static readonly TimeSpan Lease = TimeSpan.FromMinutes(10);

    private readonly HttpClient _http = new();

    public async Task PublishAsync(Random random)
    {
        while (history.Publishes)
        {
            // A list may be stored in part, and its repetition then stores the rest. So order holds only without crashes.
            object? publisher = history.HasCrashes ? null : this;
            Sent[] list =
                [.. Enumerable.Range(0, 1 << random.Next(6)).Select(_ => ledger.NewMessage(publisher ?? new(), random))];
            var messages = list.Select(each => new { body = Encoding.ASCII.GetString(each.Body()), messageId = $"{each.Id}" });
            JsonNode? response = await PostAsync(random, $"exchanges/{History.Exchange}/messages", new Publishes(messages));
            foreach ((int index, Sent message) in list.Index())
            {
                message.Told = response?["messages"]![index] is { } result && result["error"] is null ? Told.Confirmed
                    : history.HasCrashes ? Told.Nothing : Told.Refused;
                ledger.Require(
                    message.Told == Told.Confirmed || history.HasLimits
                        || history.HasCrashes, $"message {message.Id} was refused");
            }

            await Eventually.PauseAsync();
        }
    }

    public async Task ConsumeAsync(Random random)
    {
        while (history.Consumes)
        {
            var request = new { maxMessages = 1 << random.Next(7), waitMs = 50, visibilityTimeoutMs = Lease.TotalMilliseconds };
            JsonNode response = (await PostAsync(random, $"queues/{History.Queue}/receive", request))!;
            ILookup<Fate, string> receipts = response["messages"]!.AsArray().ToLookup(
                each => ledger.OnDelivery(this, (string?)each!["messageId"], BodyOf(each), (bool)each["redelivered"]!),
                each => (string)each!["receipt"]!);
            foreach (IGrouping<Fate, string> group in receipts)
            {
                string outcome = group.Key switch { Fate.Accept => "accept", Fate.Reject => "reject", _ => "release" };
                JsonNode settled = (await PostAsync(random, $"queues/{History.Queue}/settle", new Settlements(outcome, group)))!;

                // After a crash, the history advances the time. That also ends the leases that this client still holds.
                ledger.Require(
                    history.HasCrashes || settled["results"]!.AsArray().All(result => (string?)result == "done"),
                    $"a settlement has the results {settled.ToJsonString()}");
            }
        }
    }

    /// <summary>Reads the stream from its beginning.</summary>
    /// <param name="follows">Whether it waits for new messages until the history ends.</param>
    /// <returns>The ids of the messages.</returns>
    public async Task<List<int>> ReadAsync(Random random, bool follows)
    {
        List<int> ids = [];
        while (true)
        {
            var request = new { from = ids.Count, maxMessages = 1 << random.Next(4, 7), waitMs = follows ? 50 : 0 };
            JsonArray messages =
                (await PostAsync(random, $"queues/{History.Stream}/read", request))?["messages"]!.AsArray() ?? [];
            foreach (JsonNode? each in messages)
            {
                ledger.OnRead((long)each!["offset"]!, ids.Count, (string?)each["messageId"], BodyOf(each));
                ids.Add(int.Parse((string)each["messageId"]!, null));
            }

            if (follows ? !history.Consumes : messages.Count == 0)
            {
                return ids;
            }
        }
    }

    /// <summary>Limits the messages of the virtual host; null for no limit.</summary>
    public Task LimitAsync(Random random, int? maxMessages) =>
        SendAsync(random, HttpMethod.Patch, "vhosts/%2F/limits", new { maxMessages }, key: null);

    public void Dispose() => _http.Dispose();

    private static byte[] BodyOf(JsonNode message) => Encoding.ASCII.GetBytes((string)message["body"]!);

    private Task<JsonNode?> PostAsync(Random random, string path, object body) =>
        SendAsync(
            random, HttpMethod.Post, path, body, path.EndsWith("/read", StringComparison.Ordinal) ? null : $"{Guid.NewGuid()}");

    /// <returns>Null if the broker is full.</returns>
    private async Task<JsonNode?> SendAsync(Random random, HttpMethod method, string path, object body, string? key)
    {
        while (true)
        {
            using var request = new HttpRequestMessage(method, new Uri(history.AnyNode(random).HttpUri, "v1/" + path));
            request.Content = JsonContent.Create(body);
            request.Headers.Add("Idempotency-Key", key is null ? [] : (string[])[key]);
            try
            {
                using HttpResponseMessage response = await _http.SendAsync(request, history.Aborted);
                string text = await response.Content.ReadAsStringAsync();

                // A list that succeeds only in part has the status 409, and a result for each element. The caller judges them.
                if (response.IsSuccessStatusCode
                    || (response.StatusCode == HttpStatusCode.Conflict && body is Publishes or Settlements))
                {
                    return JsonNode.Parse(text);
                }

                if (response.StatusCode == HttpStatusCode.InsufficientStorage && history.HasLimits)
                {
                    return null;
                }

                bool isTemporary = response.StatusCode is HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout;
                (isTemporary && history.HasCrashes).ShouldBeTrue($"{method} {path}: {text}");
            }
            catch (Exception lost) when (lost is HttpRequestException or SocketException && history.HasCrashes)
            {
                // The node was killed.
            }

            await Eventually.PauseAsync();
        }
    }

    private sealed record Publishes(IEnumerable<object> Messages);

    private sealed record Settlements(string Outcome, IEnumerable<string> Receipts);
}
