namespace RaftMQ.Storage.Scrubbing;

/// <summary>
/// Scrubbing: re-reads the files in small steps and verifies all checksums. So damage is found early, while the other nodes still
/// have the data. Each file is first evicted from the page cache, because cached pages would hide damage on the disk. The scrub
/// covers body files, snapshots, and all log segments except the current segment. Files that are deleted or replaced during a
/// pass are skipped.
/// </summary>
public sealed class Scrubber(IFileSystem files, WriteAheadLog log, BodyStore bodies, SnapshotStore snapshots, WalOptions sizes)
{
    private readonly Queue<FileCheck> _remaining = new();
    private readonly ReadBuffer _buffer = new();
    private FileCheck? _current;
    private bool _isRunning;
    private long _allowance;

    /// <summary>The number of complete passes over all files.</summary>
    public long Passes { get; private set; }

    /// <summary>The number of bytes read in all passes.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Reads and checks about <paramref name="bytes"/> bytes. A record is always read whole. If a step reads too much because of
    /// a large record, the next steps read less.
    /// </summary>
    /// <returns>Whether the pass is complete. If so, the next step begins a new pass.</returns>
    /// <exception cref="StorageDamagedException">Data has changed or cannot be read.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public bool Step(int bytes)
    {
        _allowance = Math.Min(_allowance + bytes, bytes);
        if (!_isRunning)
        {
            Begin();
        }

        while (_allowance > 0)
        {
            bool isFirstPart = _current is null;
            if (_current is null && !_remaining.TryDequeue(out _current))
            {
                _isRunning = false;
                Passes++;
                return true;
            }

            bool more = Read(_current, isFirstPart, (int)_allowance, out int read);
            _current = more ? _current : null;
            _allowance -= Math.Max(1, read);
            Bytes += read;
        }

        return false;
    }

    /// <summary>Ends the current pass. The next step begins a new pass with the files that exist then.</summary>
    public void Restart()
    {
        _remaining.Clear();
        (_current, _isRunning) = (null, false);
    }

    private void Begin()
    {
        _isRunning = true;
        for (int number = log.Segments.First; number < log.Segments.Last; number++)
        {
            _remaining.Enqueue(new SegmentCheck(log, number, sizes.ReadWindowBytes, _buffer));
        }

        foreach (BodyFile file in bodies.Files)
        {
            _remaining.Enqueue(new BodyCheck(bodies, file, sizes.ReadWindowBytes, _buffer));
        }

        foreach ((string name, SnapshotMetadata metadata) in snapshots.Files)
        {
            _remaining.Enqueue(new SnapshotCheck(files, snapshots, name, metadata));
        }
    }

    private bool Read(FileCheck check, bool isFirstPart, int bytes, out int read)
    {
        read = 0;
        if (!check.Exists)
        {
            return false;
        }

        using IFile file = Open(check.Name);
        if (isFirstPart)
        {
            file.Evict();
        }

        try
        {
            bool more = check.Read(file, bytes, out read, out Flaw? flaw);
            return flaw is { } found
                ? throw new StorageDamagedException(
                    $"{files.Description}: {check.Name} at offset {found.Offset}: {found.What}; found by the background check")
                : more;
        }
        catch (IOException e)
        {
            // Unreadable sectors count as damage too. If the whole disk has failed, the caller's attempt to record the damage
            // also fails, and the node then reports a failed disk.
            throw new StorageDamagedException($"{files.Description}: {check.Name} can no longer be read: {e.Message}");
        }
    }

    private IFile Open(string name)
    {
        try
        {
            return files.Open(name);
        }
        catch (IOException e)
        {
            throw new StorageFailedException(
                $"{files.Description}: {name} could not be opened for the background check: {e.Message}", e);
        }
    }
}
