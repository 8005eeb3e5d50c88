namespace RaftMQ.Queues.Properties;

/// <summary>The header with the deduplication id of a message, as RabbitMQ's plugin for deduplication names it.</summary>
public static class DeduplicationHeader
{
    public static ReadOnlySpan<byte> Name => "x-deduplication-header"u8;
}
