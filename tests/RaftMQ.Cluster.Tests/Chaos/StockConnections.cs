using RabbitMQ.Client;

namespace RaftMQ.Cluster.Tests.Chaos;

internal static class StockConnections
{
    /// <summary>Aborts a connection whose owner disposes it as soon as it ends.</summary>
    public static async Task BreakAsync(this IConnection connection)
    {
        try
        {
            await connection.AbortAsync();
        }
        catch (ObjectDisposedException)
        {
            // The owner was faster than the rest of the abort.
        }
    }
}
