namespace RaftMQ.Server.Configuration;

/// <summary>
/// Repeats the check of the start while the node runs. A running node never reads its settings and definitions again, so a
/// mistake in them would otherwise show only at the next start.
/// </summary>
internal sealed class ConfigurationWatch : IDisposable
{
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>A check may wait for a leader or for the name service. Its result is then unknown.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ITimer _timer;
    private readonly TimeProvider _clock;
    private volatile string? _fault;
    private volatile MessageBroker? _running;
    private int _checks;

    /// <param name="check">Throws if the next start would fail.</param>
    public ConfigurationWatch(Func<MessageBroker?, CancellationToken, Task> check, TimeProvider clock)
    {
        _clock = clock;
        _timer = clock.CreateTimer(_ => Checking = CheckAsync(check), null, Interval, Interval);
    }

    /// <summary>Why the next start would fail, or would not find this node's data; null if it would work.</summary>
    public string? Fault => _fault;

    /// <summary>The broker of the node, once that has started.</summary>
    public MessageBroker? Running
    {
        get => _running;
        set => _running = value;
    }

    /// <summary>The latest check, for tests.</summary>
    internal Task Checking { get; private set; } = Task.CompletedTask;

    public void Dispose() => _timer.Dispose();

    private async Task CheckAsync(Func<MessageBroker?, CancellationToken, Task> check)
    {
        using var timeout = new CancellationTokenSource(Timeout, _clock);
        try
        {
            // If the disk hangs, the previous check may still be running.
            if (Interlocked.Increment(ref _checks) == 1)
            {
                await check(Running, timeout.Token);
                _fault = null;
            }
        }
        catch (OperationCanceledException)
        {
            // The last result stays.
        }
        catch (Exception error)
        {
            // Whatever fails here would also end the next start, and must not end this process.
            _fault = error.Message.TrimEnd('.');
        }
        finally
        {
            Interlocked.Decrement(ref _checks);
        }
    }
}
