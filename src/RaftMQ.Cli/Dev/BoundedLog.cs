namespace RaftMQ.Cli.Dev;

/// <summary>
/// Writes the output of a node to a file of limited size. At 4 MiB the file is renamed to <c>log.1</c>, which replaces the
/// previous <c>log.1</c>. If the disk is full, lines are lost. A full disk must not stop the supervisor, because all nodes would
/// stop, too.
/// </summary>
internal sealed class BoundedLog(string path) : IDisposable
{
    private const long LargestBytes = 4 * 1024 * 1024;

    private readonly Lock _gate = new();
    private FileStream? _file = Append(path);
    private bool _disposed;

    public void Write(string line)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(line + "\n");
        lock (_gate)
        {
            if (_disposed)
            {
                return;
            }

            try
            {
                if (_file is { Length: >= LargestBytes })
                {
                    _file.Dispose();
                    File.Move(path, path + ".1", overwrite: true);
                    _file = null;
                }

                // The file is opened again after an error, so that logging continues when the disk has space again.
                _file ??= Append(path);
                _file?.Write(bytes);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                _file?.Dispose();
                _file = null;
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _file?.Dispose();
        }
    }

    private static FileStream? Append(string path)
    {
        try
        {
            // Open the stream without a buffer, so that a failed write is not repeated later.
            return new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
