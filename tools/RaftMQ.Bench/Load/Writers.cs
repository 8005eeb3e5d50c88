using System.Diagnostics;
using System.Net.Sockets;

namespace RaftMQ.Bench.Load;

/// <summary>A gap between two acknowledged writes.</summary>
/// <param name="Begin">The start of the gap, relative to the kill. May be negative.</param>
internal readonly record struct Silence(TimeSpan Begin, TimeSpan Length);

/// <summary>A request that was not acknowledged.</summary>
/// <param name="At">The timestamp at which the failure was noticed.</param>
/// <param name="Port">The client port of the node that got the request.</param>
/// <param name="What">The HTTP status, or a description of the connection error.</param>
internal readonly record struct Failure(long At, int Port, string What);

/// <summary>
/// Writers that continue after failures. Each writer has a thread and a connection, and sends unique messages one after the
/// other. When its node fails, the writer uses the next node. A request with an unknown outcome is retried only if it has an
/// idempotency key.
/// </summary>
internal sealed class Writers : IDisposable
{
    /// <summary>The maximum number of recorded acknowledgements. The benchmark fails if there are more.</summary>
    private const int MaxAcknowledgements = 20_000_000;

    private const int StackBytes = 256 * 1024;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The time after which a writer that has switched to another node returns to its original node. Otherwise all writers could
    /// end up on one node, and a pause of that node would look like a pause of the cluster.
    /// </summary>
    private static readonly TimeSpan AwayFromHome = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PauseAfterRefusal = TimeSpan.FromMilliseconds(5);

    private readonly IReadOnlyList<int> _ports;
    private readonly IReadOnlyList<string> _topics;
    private readonly bool _keyed;
    private readonly TimeSpan _pace;
    private readonly string _run = Guid.NewGuid().ToString("n")[..8];
    private readonly Thread[] _threads;
    private readonly Lock _gate = new();
    private readonly List<long> _acknowledged = [];
    private readonly List<Failure> _failures = [];
    private volatile bool _stopping;

    /// <param name="topics">
    /// The topics, one for each writer. A single topic would not be enough: it holds a million messages, and a long measurement
    /// sends more.
    /// </param>
    /// <param name="keyed">Whether requests have an idempotency key and are retried.</param>
    /// <param name="pace">The minimum time between two requests of a writer; zero for no rate limit.</param>
    public Writers(IReadOnlyList<int> ports, IReadOnlyList<string> topics, bool keyed, TimeSpan pace)
    {
        _ports = ports;
        _topics = topics;
        _keyed = keyed;
        _pace = pace;
        Ledgers = [.. Enumerable.Range(0, topics.Count).Select(writer => new WriterLedger(writer))];
        _threads =
        [
            .. Enumerable
                .Range(0, topics.Count)
                .Select(writer => new Thread(() => Run(writer), StackBytes) { IsBackground = true }),
        ];
        foreach (Thread thread in _threads)
        {
            thread.Start();
        }
    }

    public IReadOnlyList<WriterLedger> Ledgers { get; }

    /// <summary>The number of acknowledged writes.</summary>
    public int Acknowledged
    {
        get
        {
            lock (_gate)
            {
                return _acknowledged.Count;
            }
        }
    }

    /// <summary>
    /// Returns the longest gap between acknowledgements that overlaps the interval from <paramref name="moment"/> to
    /// <paramref name="until"/>. The gap may begin before the interval.
    /// </summary>
    public Silence LongestSilence(long moment, long until = long.MaxValue)
    {
        lock (_gate)
        {
            int from = _acknowledged.BinarySearch(moment);
            from = Math.Max(0, (from < 0 ? ~from : from) - 1);
            Silence longest = default;
            for (int i = from + 1; i < _acknowledged.Count && _acknowledged[i - 1] < until; i++)
            {
                TimeSpan length = Stopwatch.GetElapsedTime(_acknowledged[i - 1], _acknowledged[i]);
                longest =
                    length > longest.Length
                        ? new Silence(Stopwatch.GetElapsedTime(moment, _acknowledged[i - 1]), length)
                        : longest;
            }

            return longest;
        }
    }

    /// <summary>
    /// Returns the requests that failed after the given timestamp. A refused connection does not count, because nothing was sent
    /// and the writer tries the next node.
    /// </summary>
    public IReadOnlyList<Failure> FailuresAfter(long moment)
    {
        lock (_gate)
        {
            return [.. _failures.Where(failure => failure.At >= moment)];
        }
    }

    /// <summary>
    /// Stops the writers. With idempotency keys, each writer first retries its current request until it is acknowledged.
    /// </summary>
    public void Dispose()
    {
        _stopping = true;
        foreach (Thread thread in _threads)
        {
            thread.Join();
        }
    }

    private void Run(int writer)
    {
        var lane = new Lane(_ports, writer);
        long pace = (long)(_pace.TotalSeconds * Stopwatch.Frequency);
        long next = Stopwatch.GetTimestamp() + (pace * writer / _topics.Count);
        while (!_stopping)
        {
            TimeSpan wait = Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), next);
            if (wait > TimeSpan.Zero)
            {
                Thread.Sleep(wait);
            }

            WriterLedger ledger = Ledgers[writer];
            string message = ledger.NextMessage();
            byte[] request = HttpConnection.Request(
                "PUT",
                "/message",
                $$"""{"topic":"{{_topics[writer]}}","message":"{{message}}"}""",
                _keyed ? $"{_run}-{message}" : null);
            ledger.Settle(Send(lane, request));
            next = NextTurn(next, pace);
        }

        lane.Dispose();
    }

    /// <summary>
    /// Returns the timestamp of a writer's next request. Each writer keeps its time offset from the other writers, and skips the
    /// send times that it has missed. Otherwise all writers would send at the same moment after a delay, and the gaps would look
    /// like pauses of the cluster.
    /// </summary>
    private static long NextTurn(long turn, long pace)
    {
        long late = Stopwatch.GetTimestamp() - turn;
        return pace == 0 ? turn : turn + (pace * Math.Max(1, (late + pace - 1) / pace));
    }

    private WriteOutcome Send(Lane lane, byte[] request)
    {
        while (true)
        {
            (WriteOutcome outcome, int port, string what) = lane.Send(request);
            if (outcome == WriteOutcome.Acknowledged)
            {
                Record(Stopwatch.GetTimestamp());
                return outcome;
            }

            lock (_gate)
            {
                _failures.Add(new Failure(Stopwatch.GetTimestamp(), port, what));
            }

            if (outcome == WriteOutcome.Refused)
            {
                Thread.Sleep(PauseAfterRefusal);
            }

            if (!_keyed)
            {
                return outcome;
            }
        }
    }

    private void Record(long timestamp)
    {
        lock (_gate)
        {
            if (_acknowledged.Count >= MaxAcknowledgements)
            {
                throw new BenchFailedException($"more than {MaxAcknowledgements} acknowledgements; run fewer kills");
            }

            // Use Math.Max to keep the list sorted, because a thread with an earlier timestamp may get the lock later.
            _acknowledged.Add(_acknowledged.Count > 0 ? Math.Max(_acknowledged[^1], timestamp) : timestamp);
        }
    }

    /// <summary>The connection of one writer. It switches to the next node when the current node fails.</summary>
    private sealed class Lane(IReadOnlyList<int> ports, int first) : IDisposable
    {
        private readonly int _home = first;
        private int _at = first;
        private long _leftHome;
        private HttpConnection? _connection;

        public (WriteOutcome Outcome, int Port, string What) Send(byte[] request)
        {
            bool isTimeToReturn = _at != _home && Stopwatch.GetElapsedTime(_leftHome) >= AwayFromHome;
            if (isTimeToReturn)
            {
                _connection?.Dispose();
                (_connection, _at) = (null, _home);
            }

            if (_connection is { IsClosed: true })
            {
                TurnToNext();
            }

            if (!TryConnect())
            {
                return (WriteOutcome.Refused, 0, "no node takes a connection");
            }

            int port = ports[_at % ports.Count];
            try
            {
                ParsedResponse response = _connection!.Exchange(request);
                if (response.IsLast)
                {
                    TurnToNext();
                }

                // After 500 and 504 the outcome is unknown. All other errors are definite refusals.
                WriteOutcome outcome = response.Status switch
                {
                    200 => WriteOutcome.Acknowledged,
                    504 or 500 => WriteOutcome.Unknown,
                    _ => WriteOutcome.Refused,
                };
                return (outcome, port, $"{response.Status}");
            }
            catch (Exception lost) when (lost is SocketException or IOException)
            {
                TurnToNext();
                return (WriteOutcome.Unknown, port, "connection lost");
            }
        }

        public void Dispose() => _connection?.Dispose();

        private bool TryConnect()
        {
            for (int attempt = 0; attempt < ports.Count && _connection is null; attempt++)
            {
                try
                {
                    _connection = new HttpConnection(ports[_at % ports.Count], RequestTimeout);
                }
                catch (SocketException)
                {
                    TurnToNext();
                }
            }

            return _connection is not null;
        }

        private void TurnToNext()
        {
            _connection?.Dispose();
            _connection = null;
            _at++;
            _leftHome = Stopwatch.GetTimestamp();
        }
    }
}
