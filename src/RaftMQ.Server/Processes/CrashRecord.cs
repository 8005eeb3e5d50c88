namespace RaftMQ.Server.Processes;

/// <summary>
/// Remembers in the data folder when the node has crashed. The other nodes count its restarts too, but a single node has no other
/// nodes, and nodes that crash in turn forget their counts. The file is only a hint: it is not synced, and errors are ignored.
/// </summary>
internal sealed class CrashRecord(string folder, TimeProvider clock)
{
    private const string Running = "running";
    private const int MaxCrashes = 1_000;

    private readonly string _path = Path.Combine(folder, DataFolder.CrashesName);

    /// <summary>
    /// The times of the crashes, in Unix milliseconds. A crash is recorded with the time of the start that follows it.
    /// </summary>
    private volatile long[] _crashes = [];
    private bool _hasStarted;

    /// <summary>The number of crashes within <see cref="LinkHealth.Memory"/>.</summary>
    public int RecentCount => _crashes.Count(IsRecent);

    /// <summary>Call this when the node owns the folder, and has accepted its contents.</summary>
    public void OnStarted()
    {
        _crashes = [.. Read().Select(DateOf).Where(IsRecent).TakeLast(MaxCrashes)];
        _hasStarted = true;
        Write(isRunning: true);
    }

    /// <summary>Call this when an orderly stop begins, while the node still owns the folder.</summary>
    public void OnStopping()
    {
        if (_hasStarted)
        {
            Write(isRunning: false);
        }
    }

    private long NowMs() => clock.GetUtcNow().ToUnixTimeMilliseconds();

    private long DateOf(string line) => line switch
    {
        Running => NowMs(),
        _ => long.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out long dateMs) ? dateMs : 0,
    };

    private bool IsRecent(long dateMs) => Math.Abs(NowMs() - dateMs) <= LinkHealth.Memory.TotalMilliseconds;

    private string[] Read()
    {
        try
        {
            return File.ReadAllLines(_path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private void Write(bool isRunning)
    {
        IEnumerable<string> dates = _crashes.Select(dateMs => dateMs.ToString(CultureInfo.InvariantCulture));
        try
        {
            File.WriteAllLines(_path, isRunning ? dates.Append(Running) : dates);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node reports a full or broken disk when it writes its log.
        }
    }
}
