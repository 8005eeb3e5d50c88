namespace RaftMQ.Queues.Rules;

/// <summary>Back-off: how long a message waits after a failure.</summary>
internal static class RetryDelay
{
    /// <summary>
    /// The delay in milliseconds. Without a factor, it grows in equal steps, as in RabbitMQ 4.3. With a factor, a deterministic
    /// jitter subtracts up to a quarter, so that messages that failed together do not return together.
    /// </summary>
    /// <param name="failures">How often the message has failed; at least 1.</param>
    public static long Of(QueueSettings settings, uint queue, ulong position, int failures)
    {
        long delay = settings.RetryDelayMs;
        if (settings.RetryFactor is not { } factor)
        {
            return Math.Min(delay * failures, settings.MaxRetryDelayMs);
        }

        for (int i = 1; i < failures && delay < settings.MaxRetryDelayMs && factor > 1 && delay > 0; i++)
        {
            delay *= factor;
        }

        delay = Math.Min(delay, settings.MaxRetryDelayMs);
        ulong hash = RecordHash.Of(HashSeeds.Of(HashSeeds.RetryDelay, queue), position, (ulong)failures);
        return delay - (long)(hash % (((ulong)delay / 4) + 1));
    }
}
