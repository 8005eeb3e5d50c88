namespace RaftMQ.Browser.Tests.WebConsole;

/// <summary>Messages for the consumer of the shop, so that screenshots have curves.</summary>
internal static class ShopTraffic
{
    private const int MaxRounds = 500;

    public static async Task RunAsync(ConsoleCluster cluster, Task until)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        for (int round = 0; round < MaxRounds && !until.IsCompleted && await timer.WaitForNextTickAsync(); round++)
        {
            int count = 30 + (int)((18 * Math.Sin(round / 16.0)) + (6 * Math.Sin(round / 5.0)));
            await cluster.PublishAsync("invoices", [.. Enumerable.Repeat("paid", count)]);
            await cluster.PublishAsync("statistics", "visit", "visit");
        }

        await cluster.SendAsync("POST /v1/queues/statistics/purge");
    }
}
