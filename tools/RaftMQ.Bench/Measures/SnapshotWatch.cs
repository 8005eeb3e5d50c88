using System.Diagnostics;

namespace RaftMQ.Bench.Measures;

/// <summary>
/// Detects when a node writes a snapshot, by watching for the temporary snapshot file (Storage/FORMAT.md). Read
/// <see cref="Epoch"/> before and after an operation to see whether the operation overlapped a snapshot.
/// </summary>
internal sealed class SnapshotWatch : IDisposable
{
    private const string Unfinished = "snapshot.tmp";

    private readonly FileSystemWatcher _watcher;
    private long _began;
    private long _writing;
    private int _epoch;

    public SnapshotWatch(string folder)
    {
        _watcher = new FileSystemWatcher(folder) { NotifyFilter = NotifyFilters.FileName };
        _watcher.Created += (_, file) => Begin(file.Name);
        _watcher.Deleted += (_, file) => End(file.Name);
        _watcher.Renamed += (_, file) => End(file.OldName);
        _watcher.EnableRaisingEvents = true;
    }

    /// <summary>
    /// A counter that grows by one at the start and at the end of each snapshot. So the counter is odd while a snapshot is being
    /// written.
    /// </summary>
    public int Epoch => Volatile.Read(ref _epoch);

    /// <summary>The number of completed snapshots.</summary>
    public int Count => Epoch / 2;

    /// <summary>The total time spent in writing snapshots.</summary>
    public TimeSpan Writing => Stopwatch.GetElapsedTime(0, Volatile.Read(ref _writing));

    /// <summary>
    /// Whether a snapshot was being written at any time from the first reading of <see cref="Epoch"/> to the second.
    /// </summary>
    public static bool Met(int before, int after) => before != after || before % 2 == 1;

    public void Dispose() => _watcher.Dispose();

    // No lock is needed, because the watcher raises one event at a time.
    private void Begin(string? name)
    {
        if (name == Unfinished && Epoch % 2 == 0)
        {
            _began = Stopwatch.GetTimestamp();
            Interlocked.Increment(ref _epoch);
        }
    }

    private void End(string? name)
    {
        if (name == Unfinished && Epoch % 2 == 1)
        {
            Interlocked.Add(ref _writing, Stopwatch.GetTimestamp() - _began);
            Interlocked.Increment(ref _epoch);
        }
    }
}
