namespace RaftMQ.Bench.Load;

/// <summary>Clients that read <c>/v1/events</c> until they are disposed.</summary>
internal sealed class EventListeners : IDisposable
{
    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _reading;

    /// <summary>Opens the streams, and waits until all have started.</summary>
    /// <param name="ports">The streams use these ports round-robin.</param>
    /// <param name="queue">The queue whose events the streams report.</param>
    public EventListeners(IReadOnlyList<int> ports, int count, string queue) => _reading =
    [
        .. Enumerable.Range(0, count).Select(i => ReadAsync(
            _http.GetStreamAsync($"http://127.0.0.1:{ports[i % ports.Count]}/v1/events?queue={queue}").GetAwaiter().GetResult())),
    ];

    /// <summary>Whether all streams are still open.</summary>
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
