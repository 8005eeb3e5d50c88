using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Measures;

/// <summary>A throughput measurement.</summary>
/// <param name="Prepare">Runs first and is not measured: warms up, or fills the queue.</param>
/// <param name="Measure">Returns the number of messages and the elapsed time.</param>
internal sealed record AmqpThroughput(
    Func<AmqpClient, TimeSpan, Task> Prepare, Func<AmqpClient, TimeSpan, Task<(long Messages, TimeSpan Elapsed)>> Measure)
{
    public const int InFlight = 1_024;
    public const int Prefetch = 512;

    public static AmqpThroughput Consume { get; } =
        new(PrepareConsumingAsync, (client, duration) => client.ConsumeAsync(Prefetch, duration));

    public static AmqpThroughput Publish(int bytes) => new(
        (client, duration) => client.PublishAsync(bytes, InFlight, duration),
        (client, duration) => client.PublishAsync(bytes, InFlight, duration));

    /// <summary>
    /// Warms up the code for consuming, and then fills the queue again. Without the warm-up, the JIT would use a fifth of the
    /// measured processor time.
    /// </summary>
    private static async Task PrepareConsumingAsync(AmqpClient client, TimeSpan duration)
    {
        await client.PublishAsync(100, InFlight, duration);
        await client.ConsumeAsync(Prefetch, duration + AmqpClient.Patience);
        await client.PublishAsync(100, InFlight, duration);
    }
}
