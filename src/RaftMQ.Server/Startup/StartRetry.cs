namespace RaftMQ.Server.Startup;

/// <summary>
/// Retries the start of a node while a listen address is not available, or a certificate is not valid now. When a machine boots,
/// the name service, the network and the time synchronisation may start later than the node. Another process may use the port for
/// a short time.
/// </summary>
internal static partial class StartRetry
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The error for an address that is not available. Only <c>raftmq serve</c> has settings, so the key is not in the message.
    /// </summary>
    /// <param name="key">The setting that chooses the address.</param>
    public static CommandFailedException Unavailable(string why, string? key) =>
        new(ExitCode.AddressUnavailable, why) { Data = { [nameof(Setting)] = key } };

    /// <summary>Starts and runs the node. If the obstacle can end by itself, waits and retries.</summary>
    /// <param name="run">Starts and runs the node. Each attempt looks up names again.</param>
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
            catch (CommandFailedException failure) when (ReasonToWait(failure) is { } why)
            {
                if (why != notice || TimeProvider.System.GetElapsedTime(noticed) >= NoticeInterval)
                {
                    (notice, noticed) = (why, TimeProvider.System.GetTimestamp());
                    LogWaiting(logger, why);
                }
            }

            await stop.Requested.AtMost(RetryInterval, TimeProvider.System);
        }
    }

    private static string? ReasonToWait(CommandFailedException failure)
    {
        if (failure.ExitCode != ExitCode.AddressUnavailable)
        {
            return failure.Data[nameof(TlsFolderException.DependsOnClock)] is true ? failure.Message : null;
        }

        string key = failure.Data[nameof(Setting)] as string ?? ListenerKind.Client.Key;
        return $"{failure.Message} ({Setting.VariableOf(key)}=HOST:PORT, or the key \"{key}\", chooses another address)";
    }

    [LoggerMessage(Level = LogLevel.Warning, EventName = "WaitingToStart", Message = "not started yet, waiting: {Why}")]
    private static partial void LogWaiting(ILogger logger, string why);
}
