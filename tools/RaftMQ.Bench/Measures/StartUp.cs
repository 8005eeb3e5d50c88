using System.Diagnostics;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Load;

namespace RaftMQ.Bench.Measures;

/// <summary>Measures the time from the start of all nodes until any node confirms a publish.</summary>
internal sealed class StartUp
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>If an attempt has no response after this time, another attempt starts in parallel.</summary>
    private static readonly TimeSpan SlowAttempt = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<TimeSpan> _confirmed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _began = Stopwatch.GetTimestamp();
    private string _lastError = "none";

    /// <summary>
    /// Kills all nodes, starts them again, and returns the time until the first confirm. The few messages that the measurement
    /// publishes stay in the queue.
    /// </summary>
    public static async Task<TimeSpan> MeasureAsync(IBrokerCluster cluster)
    {
        int[] nodes = [.. Enumerable.Range(0, IBrokerCluster.NodeCount)];
        cluster.WaitForLeader();
        Array.ForEach(nodes, cluster.Kill);
        var startUp = new StartUp();
        Array.ForEach(nodes, cluster.Start);
        await Task.WhenAll(cluster.AmqpPorts.Select(startUp.RetryAsync));
        return startUp._confirmed.Task.IsCompleted
            ? await startUp._confirmed.Task
            : throw new BenchFailedException(
                $"no publish was confirmed within {Timeout.TotalSeconds} s of the start; last error: {startUp._lastError}");
    }

    private async Task RetryAsync(int port)
    {
        var attempts = new List<Task>();
        while (!_confirmed.Task.IsCompleted && Stopwatch.GetElapsedTime(_began) < Timeout)
        {
            attempts.Add(AttemptAsync(port));
            await Task.WhenAny(attempts[^1], Task.Delay(SlowAttempt));
            await Task.Delay(RetryInterval);
        }

        await Task.WhenAll(attempts);
    }

    private async Task AttemptAsync(int port)
    {
        try
        {
            await using AmqpClient client = await AmqpClient.ConnectAsync(port, IBrokerCluster.Queue);
            Task publishing = client.FillAsync(100, 1, 1, Timeout);
            await await Task.WhenAny(publishing, _confirmed.Task);
            _confirmed.TrySetResult(Stopwatch.GetElapsedTime(_began));
        }
        catch (Exception refusal)
            when (refusal is RabbitMQClientException or IOException or TimeoutException or OperationCanceledException)
        {
            _lastError = refusal.Message;
        }
    }
}
