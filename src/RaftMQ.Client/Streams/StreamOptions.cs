namespace RaftMQ.Client;

/// <summary>The settings of a stream. Set a retention limit, or the stream grows until the cluster refuses publishes.</summary>
public sealed record StreamOptions
{
    /// <summary>Older messages are removed.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Beyond this number, the oldest messages are removed.</summary>
    public long? MaxMessages { get; init; }

    /// <summary>Beyond this size of all bodies, the oldest messages are removed.</summary>
    public long? MaxBytes { get; init; }

    /// <inheritdoc cref="QueueOptions.DeduplicationWindow"/>
    public TimeSpan? DeduplicationWindow { get; init; }

    /// <inheritdoc cref="QueueOptions.ConsumerTimeout"/>
    public TimeSpan? ConsumerTimeout { get; init; }

    internal QueueOptions ToQueueOptions() => new()
    {
        Kind = QueueKind.Stream,
        TimeToLive = TimeToLive,
        MaxMessages = MaxMessages,
        MaxBytes = MaxBytes,
        DeduplicationWindow = DeduplicationWindow,
        ConsumerTimeout = ConsumerTimeout,
    };
}
