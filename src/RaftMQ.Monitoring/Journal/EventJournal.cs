using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using RaftMQ.Node.Scheduling;
using RaftMQ.Storage;

namespace RaftMQ.Monitoring.Journal;

/// <summary>
/// The journal of one node: what has happened to messages, queues and exchanges (src/RaftMQ.Monitoring/README.md#journal). It is
/// local, derived from the log, and bounded. One thread does all its work on the disk, both writes and searches, so that a slow
/// or damaged journal delays nothing else. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds no resource.")]
public sealed partial class EventJournal
{
    /// <summary>The journal leaves this much of the disk to the node, besides the space for two snapshots.</summary>
    private const long ReservedBytes = 128L * 1024 * 1024;

    private const long MaxPendingBytes = 32L * 1024 * 1024;

    private static readonly TimeSpan WriteInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CommitPoll = TimeSpan.FromMilliseconds(2);

    /// <summary>How long the start and the stop of a node wait for the journal's disk.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly IQueueService _node;
    private readonly NodeOptions _options;
    private readonly ILogger _logger;
    private readonly JournalIntake _intake;
    private readonly ConcurrentQueue<Action<JournalFolder>> _searches = [];
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stopped = new();
    private readonly FairSemaphore _turns = new(permits: 1, permitsOfUser: 1);
    private readonly object _wakeUp = new();
    private bool _isWoken;
    private bool _isStarted;
    private volatile Stop _stop;
    private long _lastWarning;

    /// <summary>The last reading of the free space that has worked.</summary>
    private long _freeBytes = long.MaxValue;

    internal EventJournal(IQueueService node, NodeOptions options, ILogger logger, TailTap? tails = null)
    {
        (_node, _options, _logger) = (node, options, logger);
        long pendingBytes = IsOff ? 0 : Math.Min(options.Replica.Heap.Bytes / 32, MaxPendingBytes);
        _intake = new JournalIntake(pendingBytes, Wake, OnInternalError) { Tails = tails };
    }

    private enum Stop
    {
        None,
        AfterWriting,
        AtOnce,
    }

    /// <summary>The replica must get this observer before it applies an entry.</summary>
    public IEntryObserver Observer => _intake;

    internal bool IsOff => _options.JournalBytes == 0;

    /// <inheritdoc cref="RecentEvents"/>
    internal RecentEvents Recent => _intake.Recent;

    /// <summary>Starts the thread. Call this before the replica starts, and await it, or the journal begins with a gap.</summary>
    /// <param name="openFolder">Returns the journal's own folder. It may throw the errors of a disk.</param>
    /// <param name="mayHang">Whether the folder is on a disk. The task then ends after at most a second.</param>
    /// <returns>A task that ends when the journal is open.</returns>
    public Task StartAsync(Func<IFileSystem> openFolder, bool mayHang)
    {
        _isStarted = true;
        new Thread(() => Run(openFolder)) { IsBackground = true, Name = "raftmq-journal" }.Start();
        return mayHang ? WaitBrieflyAsync(_opened.Task) : _opened.Task;
    }

    /// <summary>Ends the thread, and waits at most a second for that. Call this after the replica has ended.</summary>
    /// <param name="writesRest">False to lose the events that are still in memory, as a crash does.</param>
    public Task StopAsync(bool writesRest)
    {
        _stop = writesRest && _stop != Stop.AtOnce ? Stop.AfterWriting : Stop.AtOnce;
        Wake();
        return _isStarted ? WaitBrieflyAsync(_ended.Task) : Task.CompletedTask;
    }

    /// <summary>
    /// Runs a search on the journal's thread. It sees the events of all entries that were applied before. Users take turns, and
    /// each search is followed by a rest of the same length.
    /// </summary>
    /// <exception cref="ProblemException">The journal has ended, or does not respond.</exception>
    internal async Task<T> SearchAsync<T>(string user, Func<JournalFolder, T> search, CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(SearchTimeout, _node.StatusClock);
        using var abandoned = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token, _stopped.Token);
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            IDisposable turn = await _turns.TakeAsync(user, abandoned.Token);
            CancellationToken isAbandoned = abandoned.Token;
            _searches.Enqueue(folder => RunSearch(() => search(folder), result, turn, isAbandoned));
            Wake();
            return await result.Task.WaitAsync(abandoned.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            string state = timeout.IsCancellationRequested ? "does not respond, perhaps because of its disk" : "has stopped";
            throw new ProblemException(Problem.Of(Reason.NotReady, $"the journal of this node {state}", "ask another node"));
        }
    }

    /// <summary>A search that fails ends only its own request.</summary>
    private static void RunSearch<T>(
        Func<T> search, TaskCompletionSource<T> result, IDisposable turn, CancellationToken abandoned)
    {
        long began = TimeProvider.System.GetTimestamp();
        try
        {
            if (!abandoned.IsCancellationRequested)
            {
                result.SetResult(search());
            }
        }
        catch (Exception error)
        {
            result.SetException(error);
        }

        _ = RestAsync(TimeProvider.System.GetElapsedTime(began));

        async Task RestAsync(TimeSpan work)
        {
            await Task.Delay(work < LongestRest ? work : LongestRest, TimeProvider.System, CancellationToken.None);
            turn.Dispose();
        }
    }

    private async Task WaitBrieflyAsync(Task task) => await task.AtMost(Patience, _node.StatusClock);

    private void Run(Func<IFileSystem> openFolder)
    {
        try
        {
            IFileSystem files = openFolder();
            var folder = new JournalFolder(files, _options.JournalBytes, OnDiskFailure);
            Open(folder);
            long saved = TimeProvider.System.GetTimestamp();
            for (bool isLast = false; !isLast;)
            {
                isLast = WaitForWork() != Stop.None;
                int searches = _searches.Count;
                if (!TryWrite(files, folder))
                {
                    break;
                }

                if (isLast || TimeProvider.System.GetElapsedTime(saved) >= WriteInterval)
                {
                    folder.Save();
                    saved = TimeProvider.System.GetTimestamp();
                }

                for (; searches > 0 && _searches.TryDequeue(out Action<JournalFolder>? search); searches--)
                {
                    search(folder);
                }
            }
        }
        catch (Exception error)
        {
            OnInternalError(error);
            if (!_opened.Task.IsCompleted)
            {
                // The diagnosis and the map need only the events in memory.
                _intake.Open(default);
            }
        }
        finally
        {
            _opened.TrySetResult();
            _stopped.Cancel();
            _ended.SetResult();
        }
    }

    private void Open(JournalFolder folder)
    {
        folder.Load();
        foreach (uint virtualHost in folder.VirtualHosts)
        {
            IEnumerable<JournalEvent> rare = folder.ReadAll(virtualHost, JournalSection.Losses)
                .Concat(folder.ReadAll(virtualHost, JournalSection.Changes));
            foreach (JournalEvent happened in rare.OrderBy(each => each.Order))
            {
                Recent.Add(happened);
            }
        }

        _intake.Open(folder.Position);
        _opened.SetResult();
    }

    /// <summary>A single node applies entries before their commit. Their events wait, because a crash may lose them.</summary>
    /// <returns>False if the node has stopped without the commit.</returns>
    private bool TryWrite(IFileSystem files, JournalFolder folder)
    {
        PendingEvents pending = _intake.Take();
        while (pending.Position != folder.Position && _node.Status is var status
            && status.CommitIndex.Value < pending.Position.Entry && status.Cluster.Value == pending.Position.Cluster)
        {
            if (_stop != Stop.None)
            {
                return false;
            }

            lock (_wakeUp)
            {
                Monitor.Wait(_wakeUp, CommitPoll);
            }
        }

        // Until the node has applied an entry, the folder may belong to another process.
        if (_stop != Stop.AtOnce && (pending.Position != folder.Position || _node.Status.AppliedIndex.Value > 0))
        {
            folder.Write(pending, SpareBytes(files));
        }

        return _stop != Stop.AtOnce;
    }

    /// <summary>
    /// The journal may use half of the disk space that the node does not need. So the journal shrinks before the node runs out of
    /// space.
    /// </summary>
    private long SpareBytes(IFileSystem files)
    {
        try
        {
            _freeBytes = files.FreeBytes;
        }
        catch (Exception failure) when (failure is IOException or TooManyOpenFilesException)
        {
            OnDiskFailure(failure);
        }

        NodeStatus status = _node.Status;
        long freeBytes = Math.Min(_freeBytes, (_options.DiskBudgetBytes ?? long.MaxValue) - status.Gauges.FolderBytes);
        return status.AcceptsPublishes ? (freeBytes - ReservedBytes - (2 * status.Gauges.MemoryBytes)) / 2 : 0;
    }

    private Stop WaitForWork()
    {
        lock (_wakeUp)
        {
            if (!_isWoken)
            {
                Monitor.Wait(_wakeUp, WriteInterval);
            }

            _isWoken = false;
            return _stop;
        }
    }

    private void Wake()
    {
        lock (_wakeUp)
        {
            _isWoken = true;
            Monitor.Pulse(_wakeUp);
        }
    }

    private void OnDiskFailure(Exception failure)
    {
        if (_lastWarning == 0 || TimeProvider.System.GetElapsedTime(_lastWarning) >= TimeSpan.FromMinutes(10))
        {
            _lastWarning = TimeProvider.System.GetTimestamp();
            LogDiskFailure(_logger, failure.Message);
        }
    }

    private void OnInternalError(Exception error)
    {
        LogStopped(_logger, error);
        _stop = Stop.AtOnce;
    }

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "JournalDiskFailed",
        Message = "the journal cannot use its files, so traces will have gaps; no message is affected: {Why}")]
    private static partial void LogDiskFailure(ILogger logger, string why);

    [LoggerMessage(
        Level = LogLevel.Error, EventName = "JournalStopped",
        Message = "the journal has stopped, so this node has no traces until its next start; no message is affected")]
    private static partial void LogStopped(ILogger logger, Exception error);
}
