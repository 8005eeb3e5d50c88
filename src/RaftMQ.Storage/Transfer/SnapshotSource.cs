namespace RaftMQ.Storage.Transfer;

/// <summary>
/// Produces a snapshot and its bodies as a stream of bytes, one piece per request. Only two pieces and the bodies of one disk
/// read are in memory. The caller requests the pieces in order, but may request the latest piece again (if it was lost) or
/// restart at offset 0.
/// </summary>
/// <param name="snapshot">The last entry of the snapshot.</param>
/// <param name="live">The bodies that the snapshot needs. They must exist as long as this object is used.</param>
public sealed class SnapshotSource(IFileSystem files, LogPosition snapshot, LiveBodies live, PartReader read) : IDisposable
{
    private readonly string _name = SnapshotName.Of(snapshot.Index.Value);
    private readonly Queue<byte[]> _ahead = new();
    private long _aheadBytes;
    private IEnumerator<byte[]>? _frames;
    private ReadOnlyMemory<byte> _rest;
    private long _at;
    private long? _totalBytes;
    private (long Offset, byte[] Data, bool IsLast) _last;

    public LogPosition Snapshot { get; } = snapshot;

    /// <summary>
    /// The receiver keeps its own bodies up to this entry (<see cref="KeptBodies"/>). Pieces that are read from now on leave
    /// these bodies out.
    /// </summary>
    public LogIndex KeptUpTo
    {
        get;
        set
        {
            _totalBytes = value == field ? _totalBytes : null;
            field = value;
        }
    }

    /// <summary>The size of the stream, without the kept bodies. It is an estimate, within a few percent.</summary>
    public long TotalBytes => _totalBytes ??=
        files.LengthOf(_name) + live.In(KeptUpTo.Next, Snapshot.Index).Sum(part => TransferFrame.BytesOf(part));

    /// <summary>Returns the piece that starts at an offset.</summary>
    /// <param name="offset">
    /// The offset in the stream. Must be the end of the latest piece, the start of the latest piece (to repeat that piece), or 0.
    /// </param>
    /// <param name="maxBytes">The maximum size of the piece in bytes; at least 1.</param>
    /// <param name="data">The bytes, as a new array.</param>
    /// <param name="isLast">Whether this is the end of the stream.</param>
    /// <returns>False if <paramref name="offset"/> is not one of the allowed offsets.</returns>
    /// <exception cref="StorageDamagedException">The data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    public bool TryRead(long offset, int maxBytes, out ReadOnlyMemory<byte> data, out bool isLast)
    {
        bool isAgain = _last.Data is not null && offset == _last.Offset;
        if (!isAgain && offset != _at)
        {
            if (offset != 0)
            {
                (data, isLast) = (default, false);
                return false;
            }

            Restart();
        }

        if (!isAgain)
        {
            _last = Next(offset, maxBytes);
        }

        (data, isLast) = (_last.Data, _last.IsLast);
        return true;
    }

    /// <summary>
    /// Reads the data of the next piece from the disk, while the latest piece is on its way. Does nothing after the first piece,
    /// because <see cref="KeptUpTo"/> is not known yet.
    /// </summary>
    /// <exception cref="StorageDamagedException">The data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    public void ReadAhead()
    {
        try
        {
            while (_last.Offset > 0 && _rest.Length + _aheadBytes <= _last.Data.Length && _frames!.MoveNext())
            {
                _ahead.Enqueue(_frames.Current);
                _aheadBytes += _frames.Current.Length;
            }
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    public void Dispose() => _frames?.Dispose();

    private void Restart()
    {
        _frames?.Dispose();
        _ahead.Clear();
        (_frames, _rest, _at, _last, _aheadBytes) = (null, default, 0, default, 0);
    }

    private (long Offset, byte[] Data, bool IsLast) Next(long offset, int maxBytes)
    {
        try
        {
            _frames ??= Frames().GetEnumerator();
            var piece = new MemoryStream();

            // The order of the conditions looks ahead by one frame, to find out whether the stream ends with this piece.
            while (HasMoreBytes() && piece.Length < maxBytes)
            {
                int taken = (int)Math.Min(maxBytes - piece.Length, _rest.Length);
                piece.Write(_rest.Span[..taken]);
                _rest = _rest[taken..];
            }

            _at = offset + piece.Length;
            return (offset, piece.ToArray(), _rest.IsEmpty);
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Moves to the next frame if the current frame is used up. Returns false at the end of the stream.</summary>
    private bool HasMoreBytes()
    {
        if (_rest.IsEmpty && _ahead.TryDequeue(out byte[]? frame))
        {
            (_rest, _aheadBytes) = (frame, _aheadBytes - frame.Length);
        }
        else if (_rest.IsEmpty && _frames!.MoveNext())
        {
            _rest = _frames.Current;
        }

        return !_rest.IsEmpty;
    }

    private StorageFailedException Failed(IOException cause) =>
        new($"{files.Description}: {_name} could not be read: {cause.Message}", cause);

    private IEnumerable<byte[]> Frames()
    {
        using var reader = new SnapshotFileReader(files, _name);
        foreach (byte[] frame in SnapshotFrames.Of(reader.Metadata, reader.Chunks(), live, read, () => KeptUpTo))
        {
            yield return frame;
        }
    }
}
