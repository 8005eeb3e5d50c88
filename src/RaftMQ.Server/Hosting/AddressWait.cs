using System.Diagnostics;
using RaftMQ.Contracts;
using RaftMQ.Server.Configuration;

namespace RaftMQ.Server.Hosting;

/// <summary>
/// Retries the start of a node while a listen address is not available. When a machine boots, the name service and the network
/// may start later than the node. Another process may use the port for a short time.
/// </summary>
internal static partial class AddressWait
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The error for an address that is not available. Only <c>raftmq serve</c> has settings, so the key is not in the message.
    /// </summary>
    /// <param name="key">The setting that chooses the address.</param>
    public static CommandFailedException Unavailable(string why, string? key) =>
        new(ExitCode.AddressUnavailable, why) { Data = { [nameof(Setting)] = key } };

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
                    string key = failure.Data[nameof(Setting)] as string ?? ListenerKind.Client.Key;
                    LogWaiting(logger, failure.Message, Setting.VariableOf(key), key);
                }
            }

            await Task.WhenAny(stop.Requested, Task.Delay(RetryInterval));
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "WaitingForAddress",
        Message = "not started yet, waiting: {Why} ({Variable}=HOST:PORT, or the key \"{Key}\", chooses another address)")]
    private static partial void LogWaiting(ILogger logger, string why, string variable, string key);
}
