namespace RaftMQ.Queues.Consumers;

/// <summary>Back-off: how long a message waits after a failure.</summary>
internal static class RetryDelay
{
    /// <summary>
    /// The delay in milliseconds. Without a factor, it grows in equal steps, as in RabbitMQ 4.3. With a factor, a deterministic
    /// jitter adds time, so that messages that failed together do not return together. It never exceeds a maximum that was set.
    /// </summary>
    /// <param name="failures">How often the message has failed; at least 1.</param>
    public static long Of(EngineState state, Queue queue, ulong position, int failures)
    {
        QueueSettings settings = queue.Settings;
        long delay = Uncapped(settings, failures);
        if (delay > settings.MaxRetryDelayMs)
        {
            delay = Math.Min(delay, queue.Layers.LongestRetryDelayMs(state.Features));
        }

        if (settings.RetryFactor is null)
        {
            return delay;
        }

        if (!state.Features.KeepsRetryDelays)
        {
            return delay - Jitter(queue.Id, position, failures, delay / 4);
        }

        delay += Jitter(queue.Id, position, failures, delay * state.Limits.RetryJitterPercent / 100);
        return delay > settings.MaxRetryDelayMs && new EffectiveSettings(queue.Layers).HasOwnMaxRetryDelay
            ? settings.MaxRetryDelayMs
            : delay;
    }

    /// <summary>A number from 0 to <paramref name="maxMs"/> that looks random, and is the same on every node.</summary>
    public static long Jitter(uint queue, ulong position, int failures, long maxMs) =>
        (long)(RecordHash.Of(HashSeeds.Of(HashSeeds.RetryDelay, queue), position, (ulong)failures) % ((ulong)maxMs + 1));

    /// <summary>Stops multiplying above the highest maximum. So it takes at most 39 steps, and cannot overflow.</summary>
    private static long Uncapped(QueueSettings settings, int failures)
    {
        long delay = settings.RetryDelayMs;
        if (settings.RetryFactor is not { } factor)
        {
            return delay * failures;
        }

        for (int i = 1; i < failures && delay is > 0 and < EngineLimits.MaxDelayMs && factor > 1; i++)
        {
            delay *= factor;
        }

        return delay;
    }
}
