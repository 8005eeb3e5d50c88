namespace RaftMQ.Bench.Load;

/// <summary>Clients that read <c>/v1/events</c> until they are disposed.</summary>
internal sealed class EventListeners : IDisposable
{
    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _reading;

    /// <summary>Opens the streams, and waits until all have begun.</summary>
    /// <param name="ports">The nodes, which get the streams in turn.</param>
    /// <param name="count">How many streams.</param>
    /// <param name="queue">The queue that they follow.</param>
    public EventListeners(IReadOnlyList<int> ports, int count, string queue) => _reading =
    [
        .. Enumerable.Range(0, count).Select(i => ReadAsync(
            _http.GetStreamAsync($"http://127.0.0.1:{ports[i % ports.Count]}/v1/events?queue={queue}").GetAwaiter().GetResult())),
    ];

    /// <summary>Whether no stream has ended.</summary>
    public bool AreOpen => !_reading.Any(reading => reading.IsCompleted);

    public void Dispose()
    {
        _stop.Cancel();
        Task.WaitAll(_reading);
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task ReadAsync(Stream events)
    {
        await using (events)
        {
            await events.CopyToAsync(Stream.Null, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
