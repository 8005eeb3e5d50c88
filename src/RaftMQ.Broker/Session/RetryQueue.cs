namespace RaftMQ.Broker;

/// <summary>
/// Repeats the requests of one session that the node could not execute, one at a time and in order. So an overloaded node gets
/// one retry from each session, however many requests wait. They count as memory of the connection. Thread-safe.
/// </summary>
internal sealed class RetryQueue(BrokerSession session)
{
    /// <summary>The memory of a waiting request besides its encoding.</summary>
    private const int RequestBytes = 256;

    private readonly Lock _gate = new();
    private readonly Queue<Retry> _waiting = new();
    private TaskCompletionSource? _attempted;

    public int Count => _waiting.Count;

    /// <inheritdoc cref="BrokerSession.SubmitWithRetryAsync" path="/param"/>
    /// <returns>A task that completes when all requests are executed, or when an attempt has failed.</returns>
    public Task AddAsync(in QueueRequest request, IDeliveryTarget? cancelled, long untilMs)
    {
        var retry = new Retry(request with { MayLinger = false }, cancelled, untilMs);
        CountMemory(retry, 1);
        lock (_gate)
        {
            _waiting.Enqueue(retry);
            _ = _waiting.Count == 1 ? RunAsync(retry) : null;
            return (_attempted ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private async Task RunAsync(Retry? next)
    {
        for (bool mustWait = true; next is not null;)
        {
            await (mustWait ? Task.Delay(BrokerSession.RetryInterval, session.Clock) : Task.CompletedTask);
            mustWait = await MustRepeatAsync(next);
            CountMemory(next, mustWait ? 0 : -1);
            lock (_gate)
            {
                if (!mustWait)
                {
                    _waiting.Dequeue();
                    _waiting.TryPeek(out next);
                }

                if (mustWait || next is null)
                {
                    _attempted?.SetResult();
                    _attempted = null;
                }
            }
        }
    }

    private async Task<bool> MustRepeatAsync(Retry retry)
    {
        try
        {
            return BrokerSession.MustRetry(await session.SubmitAsync(retry.Request, CancellationToken.None, retry.Cancelled))
                && session.Clock.NowMs() < retry.UntilMs;
        }
        catch (Exception error)
        {
            // Nobody awaits the loop, and the later requests must still be executed.
            (session as ConnectedSession)?.Client.Fail(error);
            return false;
        }
    }

    private void CountMemory(Retry retry, int sign) =>
        (session as ConnectedSession)?.Client.Memory.Add(sign * (RequestBytes + retry.Request.Encoded.Length));

    private sealed record Retry(QueueRequest Request, IDeliveryTarget? Cancelled, long UntilMs);
}
