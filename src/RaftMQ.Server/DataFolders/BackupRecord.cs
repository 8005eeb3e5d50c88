namespace RaftMQ.Server.DataFolders;

/// <summary>
/// Remembers when the node has last written a complete backup, as the date of an empty file in the data folder. The file is only
/// a hint: it is not synced, and errors are ignored.
/// </summary>
internal sealed class BackupRecord
{
    private readonly string _path;
    private readonly TimeProvider _clock;
    private long _lastMs;

    public BackupRecord(string folder, TimeProvider clock)
    {
        _path = Path.Combine(folder, DataFolder.LastBackupName);
        _clock = clock;
        _lastMs = File.Exists(_path) ? new DateTimeOffset(File.GetLastWriteTimeUtc(_path)).ToUnixTimeMilliseconds() : 0;
    }

    public DateTimeOffset? Last =>
        Volatile.Read(ref _lastMs) is > 0 and var ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;

    public void OnWritten()
    {
        Volatile.Write(ref _lastMs, _clock.GetUtcNow().ToUnixTimeMilliseconds());
        try
        {
            File.WriteAllBytes(_path, []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node reports a full or broken disk when it writes its log.
        }
    }
}
