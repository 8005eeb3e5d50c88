namespace RaftMQ.Testing;

/// <summary>Waits for conditions, not for a fixed time. The timeout only ends a test that would hang.</summary>
public static class Eventually
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(60);

    public static async Task TrueAsync(Func<Task<bool>> condition, Func<string> failureMessage, TimeSpan? patience = null)
    {
        using var deadline = new CancellationTokenSource(patience ?? Patience);
        using var timer = new PeriodicTimer(PollInterval);
        while (!await condition())
        {
            try
            {
                await timer.WaitForNextTickAsync(deadline.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException(failureMessage());
            }
        }
    }

    public static Task TrueAsync(Func<bool> condition, Func<string> failureMessage, TimeSpan? patience = null) =>
        TrueAsync(() => Task.FromResult(condition()), failureMessage, patience);

    /// <summary>The pause between two checks of a condition.</summary>
    public static async Task PauseAsync()
    {
        using var timer = new PeriodicTimer(PollInterval);
        await timer.WaitForNextTickAsync();
    }
}
