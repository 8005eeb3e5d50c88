namespace RaftMQ.Server.DataFolders;

/// <summary>
/// Waits while another process uses the data folder: <c>raftmq inspect</c>, or a node that was killed while its disk did not
/// respond.
/// </summary>
internal static partial class FolderWait
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Waits until the folder is free, or until the node is asked to stop.</summary>
    /// <param name="files">The data folder. This method does not keep the folder locked.</param>
    public static async Task UntilFreeAsync(IFileSystem files, ILogger logger, StopSignal stop)
    {
        bool isLogged = false;
        while (!IsFree(files) && !stop.Requested.IsCompleted)
        {
            if (!isLogged)
            {
                LogWaiting(logger, files.Description);
                isLogged = true;
            }

            await stop.Requested.AtMost(RetryInterval, TimeProvider.System);
        }
    }

    private static bool IsFree(IFileSystem files)
    {
        try
        {
            using IDisposable? taken = files.TryLock();
            return taken is not null;
        }
        catch (Exception failure) when (failure is UnauthorizedAccessException or IOException or TooManyOpenFilesException)
        {
            // Stop waiting. The start of the node fails with the same error, and the error is explained there.
            return true;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "WaitingForFolder",
        Message =
        "not started yet, waiting: the data folder {Folder} is in use by another process; stop that process, or name another "
        + "folder (\"dataFolder\")")]
    private static partial void LogWaiting(ILogger logger, string folder);
}
