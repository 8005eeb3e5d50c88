using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace RaftMQ.Bench.Load;

/// <summary>A client of the HTTP queue API with one connection. Not thread-safe.</summary>
internal sealed class QueueClient(int port) : IDisposable
{
    /// <summary>The maximum number of messages in one request (limits.md).</summary>
    public const int LargestBatch = 1_000;

    private const int MessageBytes = 100;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(60);
    private static readonly string Body = new('m', MessageBytes);

    private readonly HttpConnection _connection = new(port, RequestTimeout);
    private readonly List<string> _receipts = [];
    private (string Queue, int Messages, byte[] Request) _publish = ("", 0, []);

    /// <summary>Publishes messages of 100 bytes with one request.</summary>
    public void Publish(string queue, int messages)
    {
        if (_publish.Queue != queue || _publish.Messages != messages)
        {
            _publish = (queue, messages, PublishRequest(queue, messages, delayMs: 0));
        }

        Send(_publish.Request);
    }

    /// <summary>Publishes delayed messages of 100 bytes with one request.</summary>
    public void PublishDelayed(string queue, int messages, long delayMs) => Send(PublishRequest(queue, messages, delayMs));

    /// <summary>Publishes a message of 100 bytes with an idempotency key.</summary>
    public void PublishWithKey(string queue, string key) =>
        Send(HttpConnection.Request("POST", $"/v1/queues/{queue}/messages", $$"""{"body":"{{Body}}"}""", key));

    /// <summary>Receives messages, and returns their receipts. The next call reuses the returned list.</summary>
    public IReadOnlyList<string> Receive(string queue, int messages, int visibilityTimeoutMs = 60_000)
    {
        ReadOnlyMemory<byte> response = Send(HttpConnection.Request(
            "POST",
            $"/v1/queues/{queue}/receive",
            $$"""{"maxMessages":{{messages}},"visibilityTimeoutMs":{{visibilityTimeoutMs}}}"""));
        _receipts.Clear();
        using JsonDocument json = JsonDocument.Parse(response);
        foreach (JsonElement message in json.RootElement.GetProperty("messages").EnumerateArray())
        {
            _receipts.Add(message.GetProperty("receipt").GetString()!);
        }

        return _receipts;
    }

    /// <summary>Accepts received messages, which removes them from the queue.</summary>
    public void Accept(string queue, IReadOnlyList<string> receipts) =>
        Send(HttpConnection.Request(
            "POST",
            $"/v1/queues/{queue}/settle",
            $$"""{"outcome":"accept","receipts":["{{string.Join("\",\"", receipts)}}"]}"""));

    /// <summary>The number of messages in a state, for example <c>ready</c>.</summary>
    public long Count(string queue, string state)
    {
        using JsonDocument json = JsonDocument.Parse(Send(HttpConnection.Request("GET", $"/v1/queues/{queue}")));
        return json.RootElement.GetProperty(state).GetInt64();
    }

    /// <summary>Sends any request. Returns the body of the response, which is valid until the next call.</summary>
    /// <exception cref="BenchFailedException">The request was refused or got no response.</exception>
    public ReadOnlyMemory<byte> Send(byte[] request)
    {
        try
        {
            ParsedResponse response = _connection.Exchange(request);
            return response.Status is >= 200 and < 300
                ? response.Body
                : throw new BenchFailedException(
                    $"{FirstLine(request)} returned {response.Status}: {Encoding.UTF8.GetString(response.Body.Span)}");
        }
        catch (Exception lost) when (lost is SocketException or IOException)
        {
            throw new BenchFailedException($"{FirstLine(request)} got no response: {lost.Message}");
        }
    }

    public void Dispose() => _connection.Dispose();

    private static byte[] PublishRequest(string queue, int messages, long delayMs)
    {
        string message = delayMs == 0 ? $$"""{"body":"{{Body}}"}""" : $$"""{"body":"{{Body}}","delayMs":{{delayMs}}}""";
        return HttpConnection.Request(
            "POST",
            $"/v1/queues/{queue}/messages",
            messages == 1 ? message : $$"""{"messages":[{{string.Join(',', Enumerable.Repeat(message, messages))}}]}""");
    }

    private static string FirstLine(byte[] request) =>
        Encoding.ASCII.GetString(request, 0, Math.Max(0, request.AsSpan().IndexOf((byte)'\r')));
}
