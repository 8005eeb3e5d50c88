using System.Diagnostics;
using System.Net.Sockets;

namespace RaftMQ.Bench.Load;

/// <summary>One connection of <see cref="Traffic"/>, used by one thread.</summary>
internal sealed class TrafficLane(TrafficPlan plan) : IDisposable
{
    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromMilliseconds(10);

    /// <summary>How long a refused request is retried.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    // The message text is random, so that it does not compress well. All messages of a connection have the same text, so the
    // request is built only once.
    private readonly byte[] _put = HttpConnection.Request(
        "PUT",
        "/message",
        $$"""{"topic":"{{plan.Topic}}","message":"{{Random.Shared.GetString(Letters, plan.MessageBytes)}}"}""");

    private readonly byte[] _pop = HttpConnection.Request("GET", $"/message/{plan.Topic}");
    private HttpConnection? _connection;

    public LatencyHistogram Apart { get; } = new();

    public LatencyHistogram Beside { get; } = new();

    public long Popped { get; private set; }

    public long Unknown { get; private set; }

    public long Refused { get; private set; }

    /// <summary>Publishes one message. Returns false if the outcome is unknown.</summary>
    public bool Publish()
    {
        long started = Stopwatch.GetTimestamp();
        int epoch = plan.Epoch();
        int status = UntilExecuted(_put);
        if (status == 200)
        {
            (Measures.SnapshotWatch.Met(epoch, plan.Epoch()) ? Beside : Apart).Record(started, Stopwatch.GetTimestamp());
            return true;
        }

        return status == 0 ? false : throw new BenchFailedException($"PUT /message returned {status}");
    }

    /// <summary>Pops one message, unless the topic is empty.</summary>
    public void Pop()
    {
        int status = UntilExecuted(_pop);
        Popped += status switch
        {
            200 => 1,
            0 or 404 => 0,
            _ => throw new BenchFailedException($"GET /message returned {status}"),
        };
    }

    public void Dispose() => _connection?.Dispose();

    /// <summary>
    /// Sends a request, and retries after a temporary refusal. Returns the HTTP status, or 0 if the outcome is unknown.
    /// </summary>
    private int UntilExecuted(byte[] request)
    {
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            int? status = Exchange(request);
            switch (status)
            {
                case 0 or 500 or 504:
                    Unknown++;
                    return 0;
                case null or 429 or 503 or 507:
                    Refused++;
                    break;
                default:
                    return status.Value;
            }

            if (Stopwatch.GetElapsedTime(began) > Patience)
            {
                string last = status is null ? "nobody listens" : $"the last status was {status}";
                throw new BenchFailedException($"a request was refused for {Patience.TotalSeconds} s; {last}");
            }

            Thread.Sleep(PauseAfterRefusal);
        }
    }

    /// <returns>The status; null if the connection was refused and nothing was sent; 0 if the connection was lost.</returns>
    private int? Exchange(byte[] request)
    {
        try
        {
            _connection ??= new HttpConnection(plan.Port, RequestTimeout);
        }
        catch (SocketException)
        {
            return null;
        }

        try
        {
            return _connection.Exchange(request).Status;
        }
        catch (Exception lost) when (lost is SocketException or IOException)
        {
            _connection.Dispose();
            _connection = null;
            return 0;
        }
    }
}
