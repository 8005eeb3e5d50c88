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

    public int Count => _waiting.Count;

    /// <inheritdoc cref="BrokerSession.SubmitWithRetryAsync" path="/param"/>
    public void Add(in QueueRequest request, IDeliveryTarget? cancelled, long untilMs)
    {
        var retry = new Retry(request with { MayLinger = false }, cancelled, untilMs);
        CountMemory(retry, 1);
        lock (_gate)
        {
            _waiting.Enqueue(retry);
            if (_waiting.Count > 1)
            {
                return;
            }
        }

        _ = RunAsync(retry);
    }

    private async Task RunAsync(Retry? next)
    {
        for (bool mustWait = true; next is not null;)
        {
            await (mustWait ? Task.Delay(BrokerSession.RetryInterval, session.Clock) : Task.CompletedTask);
            mustWait = BrokerSession.MustRetry(await session.SubmitAsync(next.Request, CancellationToken.None, next.Cancelled))
                && session.Clock.NowMs() < next.UntilMs;
            if (!mustWait)
            {
                CountMemory(next, -1);
                lock (_gate)
                {
                    _waiting.Dequeue();
                    _waiting.TryPeek(out next);
                }
            }
        }
    }

    private void CountMemory(Retry retry, int sign) =>
        (session as ConnectedSession)?.Client.Memory.Add(sign * (RequestBytes + retry.Request.Encoded.Length));

    private sealed record Retry(QueueRequest Request, IDeliveryTarget? Cancelled, long UntilMs);
}
