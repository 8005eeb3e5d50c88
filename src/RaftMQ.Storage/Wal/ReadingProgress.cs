namespace RaftMQ.Storage.Wal;

/// <summary>Reports the progress of a long read. Only log and body files count: they contain most of the data.</summary>
internal sealed class ReadingProgress(Action<RecoveryProgress>? report)
{
    private const int BytesBetweenReports = 4 * 1024 * 1024;

    private long _bytesTotal;
    private long _bytesRead;
    private int _reported;

    public void Expect(long bytes) => _bytesTotal += bytes;

    public void ReadUpTo(int offset)
    {
        if (offset - _reported >= BytesBetweenReports)
        {
            _reported = offset;
            report?.Invoke(new RecoveryProgress(_bytesRead + offset, _bytesTotal));
        }
    }

    /// <summary>Call this when a file of this length has been read completely.</summary>
    public void EndFile(long bytes)
    {
        _bytesRead += bytes;
        _reported = 0;
        report?.Invoke(new RecoveryProgress(_bytesRead, _bytesTotal));
    }
}
