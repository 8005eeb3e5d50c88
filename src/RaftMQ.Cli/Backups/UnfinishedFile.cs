namespace RaftMQ.Cli.Backups;

/// <summary>
/// A file that gets its name only when it is complete and durable. Until then the file is called <c>NAME.part</c>. An existing
/// file is never replaced. An incomplete file is deleted, also if Ctrl-C or SIGTERM ends the process.
/// </summary>
internal sealed class UnfinishedFile : IDisposable
{
    private const int SignalExitCodeBase = 128;

    private readonly string _path;
    private readonly string _part;
    private readonly FileStream _file;
    private readonly PosixSignalRegistration[] _signals;
    private volatile bool _isFinished;

    /// <summary>Creates the file under its temporary name.</summary>
    /// <exception cref="IOException">The file cannot be created, or a file with this name exists.</exception>
    /// <exception cref="UnauthorizedAccessException">The user may not write to the folder.</exception>
    public UnfinishedFile(string path)
    {
        (_path, _part) = (path, PartOf(path));

        // Open the stream without a buffer. With a buffer, closing the stream after a write to a full disk would repeat the
        // failed write.
        _file = WindowsAccess.CreatePrivateFile(
            _part, new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.Delete, BufferSize = 0 });
        _signals = [EndBy(PosixSignal.SIGINT, 2), EndBy(PosixSignal.SIGTERM, 15)];
    }

    public Stream Content => _file;

    public static string PartOf(string path) => path + ".part";

    /// <summary>Makes the data durable and gives the file its name.</summary>
    /// <exception cref="IOException">The disk failed, or a file with this name exists now.</exception>
    public void Finish()
    {
        _file.Flush(flushToDisk: true);
        File.Move(_part, _path);
        _isFinished = true;
        new PhysicalFileSystem(Path.GetDirectoryName(Path.GetFullPath(_path))!).SyncFolder();
    }

    public void Dispose()
    {
        Array.ForEach(_signals, signal => signal.Dispose());
        Remove();
        _file.Dispose();
    }

    /// <summary>
    /// Registers a signal handler that deletes the unfinished file and ends the process, with the usual exit code for the signal.
    /// The process ends even if its parent ignores the signal, because a backup must not continue without its file.
    /// </summary>
    private PosixSignalRegistration EndBy(PosixSignal signal, int number) => PosixSignalRegistration.Create(signal, context =>
    {
        context.Cancel = true;
        Remove();
        Environment.Exit(SignalExitCodeBase + number);
    });

    private void Remove()
    {
        if (!_isFinished)
        {
            File.Delete(_part);
        }
    }
}
