namespace RaftMQ.Cluster.Tests.Support;

/// <summary>Observes the disk operations of a node by the files that appear in its folder.</summary>
internal static class FolderWatch
{
    /// <summary>Runs an action as soon as a file appears whose name has this prefix.</summary>
    /// <param name="action">Runs on the thread that has found the file.</param>
    /// <param name="willNotAppear">Whether the file will not appear any more.</param>
    /// <param name="failureMessage">The message if the file never appears.</param>
    /// <returns>Whether the file appeared.</returns>
    public static async Task<bool> WhenThereAsync(
        string folder, string prefix, Action action, Func<Task<bool>> willNotAppear, Func<string> failureMessage)
    {
        int taken = 0;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watcher = new FileSystemWatcher(folder) { NotifyFilter = NotifyFilters.FileName };
        void Look(string path)
        {
            bool isIt = Path.GetFileName(path).StartsWith(prefix, StringComparison.Ordinal) && File.Exists(path);
            if (isIt && Interlocked.Exchange(ref taken, 1) == 0)
            {
                try
                {
                    action();
                    done.SetResult();
                }
                catch (Exception failure) when (
                    failure is InvalidOperationException or IOException or System.ComponentModel.Win32Exception)
                {
                    done.SetException(failure);
                }
            }
        }

        watcher.Created += (_, appeared) => Look(appeared.FullPath);
        watcher.EnableRaisingEvents = true;
        foreach (string path in Directory.GetFiles(folder, prefix + "*"))
        {
            Look(path);
        }

        await Eventually.TrueAsync(async () => done.Task.IsCompleted || await willNotAppear(), failureMessage);
        if (Interlocked.Exchange(ref taken, 1) == 0)
        {
            return false;
        }

        await done.Task;
        return true;
    }
}
