using System.Diagnostics;
using RaftMQ.Contracts;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// Retries the start of a node while a listen address is not available. When a machine boots, the name service and the network
/// may start later than the node. Another process may use the port for a short time.
/// </summary>
internal static partial class AddressWait
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(10);

    /// <summary>Starts and runs the node. If an address is not available, waits and retries.</summary>
    /// <param name="run">Starts and runs the node. Each attempt looks up names again.</param>
    /// <param name="stop">Ends the wait.</param>
    public static async Task RunAsync(Func<Task> run, ILogger logger, StopSignal stop)
    {
        string? notice = null;
        long noticed = 0;
        while (!stop.Requested.IsCompleted)
        {
            try
            {
                await run();
                return;
            }
            catch (CommandFailedException failure) when (failure.ExitCode == ExitCode.AddressUnavailable)
            {
                if (failure.Message != notice || Stopwatch.GetElapsedTime(noticed) >= NoticeInterval)
                {
                    (notice, noticed) = (failure.Message, Stopwatch.GetTimestamp());
                    LogWaiting(logger, failure.Message);
                }
            }

            await Task.WhenAny(stop.Requested, Task.Delay(RetryInterval));
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "WaitingForAddress",
        Message = "not started yet, waiting: {Why} (\"clientListen\" and \"peerListen\" choose another address)")]
    private static partial void LogWaiting(ILogger logger, string why);
}
