namespace RaftMQ.Server.Processes;

/// <summary>
/// Runs a node that owns this process. The ports are opened first, so that a port in use is reported before the folder changes.
/// </summary>
internal static partial class NodeProcess
{
    private static readonly TimeSpan RecoveryPollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>Runs the node until it ends or is asked to stop.</summary>
    /// <exception cref="CommandFailedException">The node could not start or has failed.</exception>
    public static async Task RunAsync(NodePlan plan, ILoggerFactory logs, StopSignal stop)
    {
        // The collector then compacts the whole heap only if memory is short. That stops all threads, for 0.8 s with 30 million
        // waiting messages, and can cause an election.
        System.Runtime.GCSettings.LatencyMode = System.Runtime.GCLatencyMode.SustainedLowLatency;
        ILogger logger = logs.CreateLogger("RaftMQ.Server");

        // Each step of the start and of the stop may hang on the disk. So they run on another thread.
        PhysicalFileSystem? files = null;
        GuardedFolder? guard = null;
        Task running = Task.Run(
            () => RunUntilStoppedAsync(plan, logs, logger, stop, (opened, guarded) => (files, guard) = (opened, guarded)));
        await Task.WhenAny(running, stop.Requested);
        await ExitIfStuckAsync(running, () => files?.Writes ?? 0, () => guard?.Loss);
        if (plan.RemoveDataAtStop)
        {
            RemoveData(plan.DataFolder, logger);
        }
    }

    /// <summary>Creates the data folder if it is missing.</summary>
    /// <exception cref="CommandFailedException">The folder cannot be used.</exception>
    public static PhysicalFileSystem OpenFolder(NodePlan plan, ILogger logger)
    {
        try
        {
            var files = new PhysicalFileSystem(plan.DataFolder);
            OwnerOnly.WarnIfShared(plan.DataFolder, logger);
            return files;
        }
        catch (UnauthorizedAccessException denied)
        {
            throw Failed(NodeEnd.AccessDenied(plan.DataFolder, denied));
        }
        catch (IOException failure)
        {
            // A full or unmounted disk may work at the next start, so it counts as a disk failure. A file at the path of the
            // folder does not go away by itself, so it needs the operator.
            ExitCode code = File.Exists(plan.DataFolder) ? ExitCode.DataRefused : ExitCode.DiskFailed;
            throw new CommandFailedException(code, $"the data folder {plan.DataFolder} cannot be used: {failure.Message}");
        }
    }

    /// <summary>Returns normally only if this process has owned the data folder, and the node has stopped on request.</summary>
    private static async Task RunUntilStoppedAsync(
        NodePlan plan, ILoggerFactory logs, ILogger logger, StopSignal stop, Action<PhysicalFileSystem, GuardedFolder?> onOpened)
    {
        RestoredFolder.RequireAloneAtFirstStart(plan);
        await using var host = new NodeHost(plan with { WatchedHeap = new ProcessHeap() }, logs);
        await host.OpenAsync(killed: default);
        PhysicalFileSystem files = OpenFolder(plan, logger);
        await FolderWait.UntilFreeAsync(files, logger, stop);
        await host.OpenJournalAsync();

        // The node disposes the guard, as its lock of the folder. Windows cannot replace a file that is kept open.
        GuardedFolder? guard = OperatingSystem.IsWindows() ? null
            : new(files, OpenFileLimit.OfDataFolder(OpenFileLimit.OfProcess()), logs.CreateLogger("RaftMQ.Node"))
            {
                ReserveBytes = plan.Node.Wal.ReserveBytes,
                Subfolder = plan.Node.JournalBytes > 0 ? plan.JournalFolder : null,
            };
        onOpened(files, guard);
        host.Monitor.LostFiles = () => guard?.Loss;
        host.Monitor.FindFolderFault = () => guard?.Fault;
        Func<string?> findOtherFault = host.Monitor.FindStartFault;
        host.Monitor.FindStartFault = () => guard?.StartFault ?? findOtherFault();
        var crashes = new CrashRecord(plan.DataFolder, TimeProvider.System);
        host.Monitor.CountRecentCrashes = () => crashes.RecentCount;
        var backups = new BackupRecord(plan.DataFolder, TimeProvider.System);
        host.Broker.OnBackupWritten = backups.OnWritten;
        host.Monitor.FindLastBackup = () => backups.Last;
        host.Node.Guard = guard;
        Task starting = host.StartAsync(guard ?? (IFileSystem)files, stop);
        Task ending = Task.WhenAny(host.Node.Completion, stop.Requested);
        _ = ServiceManager.OfProcess().ReportStartAsync(() => host.Node.Status, files, starting, ending);
        await RecordStartAsync(host.Node, crashes, ending);
        await ending;
        if (host.Node.Completion.IsCompleted)
        {
            await host.CloseAsync();
            throw Failed(await host.Node.Completion);
        }

        StopRequest request = await stop.Requested;
        LogStopping(logger, request.Reason);
        crashes.OnStopping();
        guard?.StopWaiting();
        await await host.BeginStopAsync(request.HandsOver);
        if (await host.Node.Completion is { Reason: not NodeEndReason.Stopped } end)
        {
            throw Failed(end);
        }

        await starting;
    }

    /// <summary>Waits for the end of the recovery, because a folder that the node refuses must not change.</summary>
    private static async Task RecordStartAsync(RaftNode node, CrashRecord crashes, Task ending)
    {
        while (!ending.IsCompleted && node.Status.Phase is NodePhase.Recovering or NodePhase.Stopping or NodePhase.Stopped)
        {
            await ending.AtMost(RecoveryPollInterval, TimeProvider.System);
        }

        if (!ending.IsCompleted)
        {
            crashes.OnStarted();
        }
    }

    private static async Task ExitIfStuckAsync(Task stopping, Func<long> countWrites, Func<FileLoss?> findLoss)
    {
        var watchdog = new StopWatchdog(
            countWrites, () => findLoss() is { IsOver: false, RewriteError: null }, ServiceManager.OfProcess(),
            TimeProvider.System);
        if (await watchdog.WaitAsync(stopping) is { } stalled)
        {
            // Exit instead of throwing, because the hanging threads could keep the process alive.
            string data = findLoss() is { IsOver: false } loss ? loss.Text : "all acknowledged data is on disk";
            await Console.Error.WriteLineAsync(
                $"raftmq: the node did not stop within {stalled.TotalSeconds} s after its last write, and was killed; {data}");
            Environment.Exit(ExitCode.InternalError.Value);
        }

        await stopping;
    }

    private static void RemoveData(string folder, ILogger logger)
    {
        try
        {
            Directory.Delete(folder, recursive: true);
            LogRemoved(logger, folder);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            LogNotRemoved(logger, folder, failure.Message);
        }
    }

    private static CommandFailedException Failed(NodeEnd end) => end.FailedEntry is { } failure
        ? FailedEntries.Report(failure, $"if the node fails at this entry again after a restart, follow {FailedEntries.Guide}")
        : new(ExitCodeOf(end.Reason), end.Message) { Data = { [nameof(NodeEnd.LacksMembers)] = end.LacksMembers } };

    private static ExitCode ExitCodeOf(NodeEndReason reason) => reason switch
    {
        NodeEndReason.Stopped => ExitCode.Ok,
        NodeEndReason.DataRefused => ExitCode.DataRefused,
        NodeEndReason.DiskFailed => ExitCode.DiskFailed,
        _ => ExitCode.InternalError,
    };

    [LoggerMessage(Level = LogLevel.Information, EventName = "Stopping", Message = "stopping: {Why}")]
    private static partial void LogStopping(ILogger logger, string why);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "DataRemoved",
        Message = "{Folder} is removed, as the assignment asks of a node that is stopped")]
    private static partial void LogRemoved(ILogger logger, string folder);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "DataNotRemoved", Message = "{Folder} cannot be removed: {Why}; remove it by hand")]
    private static partial void LogNotRemoved(ILogger logger, string folder, string why);
}
