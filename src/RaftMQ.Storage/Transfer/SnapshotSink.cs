namespace RaftMQ.Storage.Transfer;

/// <summary>
/// Receives a snapshot in pieces, and stores it in temporary files until the installation. The files are durable when the
/// snapshot is complete. Earlier pieces need not be durable, because a transfer starts again after a crash.
/// </summary>
public sealed class SnapshotSink : IDisposable
{
    /// <summary>The number of bytes between two syncs. The limit keeps the last sync, and the syncs of the log, short.</summary>
    internal const int SyncBytes = 16 * 1024 * 1024;

    private readonly IFileSystem _files;
    private readonly int _bodyFileBytes;
    private readonly int _writeAheadBytes;
    private readonly Func<ulong> _drawId;
    private readonly List<(LogIndex First, LogIndex Last)> _bodyFiles = [];
    private readonly FrameParser _parser;
    private readonly Func<SnapshotMetadata, SnapshotMetadata> _relabel;
    private SnapshotMetadata? _metadata;
    private SnapshotFileWriter? _state;
    private BodyFileWriter? _bodies;
    private long _partCount;
    private EntryPart _lastBody;
    private long _bodyBytes;
    private long _unsyncedBytes;

    /// <summary>Creates an empty sink, and deletes the files of an earlier transfer.</summary>
    /// <param name="drawId">Returns a new random file id with each call.</param>
    /// <param name="relabel">
    /// Returns the metadata to store instead of the received metadata; null to store the received metadata.
    /// </param>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public SnapshotSink(
        IFileSystem files, WalOptions sizes, Func<ulong> drawId, Func<SnapshotMetadata, SnapshotMetadata>? relabel = null)
    {
        (_files, _drawId) = (files, drawId);
        (_parser, _relabel) = (new FrameParser(HandleFrame), relabel ?? (metadata => metadata));
        _bodyFileBytes = sizes.SegmentBytes;
        _writeAheadBytes = sizes.WriteAheadBytes;
        ReportDiskErrors(() => InstallFiles.RemoveAll(files));
    }

    /// <summary>Whether the snapshot is complete, valid and durable.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>
    /// This node keeps its own bodies up to this entry (<see cref="KeptBodies"/>). Received bodies up to the entry are dropped.
    /// </summary>
    public LogIndex KeptUpTo { get; init; }

    /// <summary>The parts of entries whose bodies were stored.</summary>
    public LiveBodies Bodies { get; } = new();

    /// <summary>The metadata of the snapshot. Null until the first frame has arrived.</summary>
    public SnapshotMetadata? Metadata => _metadata;

    /// <summary>The ranges of the received body files. Valid when the snapshot is complete.</summary>
    internal IReadOnlyList<(LogIndex First, LogIndex Last)> BodyFiles => _bodyFiles;

    /// <summary>Adds the next piece.</summary>
    /// <exception cref="FormatException">The data is invalid. The sink cannot be used any more.</exception>
    /// <exception cref="DiskFullException">There is no space. The sink cannot be used any more.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void Take(ReadOnlySpan<byte> piece)
    {
        Require(!IsComplete || piece.IsEmpty, "data follows after its end");
        try
        {
            _parser.Add(piece);
            Require(!IsComplete || !_parser.IsInFrame, "data follows after its end");
            _unsyncedBytes += piece.Length;
            if (!IsComplete && _unsyncedBytes >= SyncBytes)
            {
                _unsyncedBytes = 0;
                _state?.Sync();
                _bodies?.Sync();
            }
        }
        catch (IOException e) when (e is not DiskFullException)
        {
            throw Failed(e);
        }
    }

    /// <summary>Reads the state from the disk.</summary>
    /// <exception cref="StorageDamagedException">The data has changed.</exception>
    public T ReadState<T>(Func<SnapshotMetadata, IEnumerable<ReadOnlyMemory<byte>>, long, T> read)
    {
        Invariant.Require(IsComplete, "only a complete snapshot is read");
        try
        {
            using var reader = new SnapshotFileReader(_files, InstallFiles.State, Metadata!.Last.Index);
            return read(reader.Metadata, reader.Chunks(), reader.Bytes);
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    /// <summary>Deletes the received files.</summary>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public void Drop()
    {
        Dispose();
        ReportDiskErrors(() => InstallFiles.RemoveAll(_files));
    }

    public void Dispose()
    {
        _state?.Dispose();
        _bodies?.Dispose();
    }

    private void HandleFrame(FrameType type, ReadOnlySpan<byte> payload)
    {
        Require(!IsComplete && (type == FrameType.Header) == (_metadata is null), "its parts are in the wrong order");
        switch (type)
        {
            case FrameType.Header:
                _metadata = _relabel(TransferFrame.ReadHeader(payload));
                _state = new SnapshotFileWriter(_files, _metadata, InstallFiles.UnfinishedState);
                break;
            case FrameType.State:
                Require(_state is not null && payload.Length > 0, "its parts are in the wrong order");
                _state!.PutChunk(payload);
                break;
            case FrameType.EntryPart:
                FinishState();
                AddBody(TransferFrame.ReadEntryPart(payload, out ReadOnlySpan<byte> content), content);
                break;
            case FrameType.End:
                FinishState();
                FinishBodies();
                Require(
                    payload.Length == 8 && BinaryPrimitives.ReadInt64LittleEndian(payload) == _partCount,
                    "message bodies are missing");
                _files.SyncFolder();
                IsComplete = true;
                break;
            default:
                throw new FormatException($"a part of the snapshot has the unknown type {type}");
        }
    }

    private void FinishState()
    {
        if (_state is null)
        {
            return;
        }

        _state.PutChunk(default);
        _state.Sync();
        _state.Complete(InstallFiles.State);
        (_state, _unsyncedBytes) = (null, 0);
    }

    private void AddBody(in EntryPart part, ReadOnlySpan<byte> content)
    {
        bool isOfNextEntry = part.Entry > _lastBody.Entry;
        bool follows = isOfNextEntry || (part.Entry == _lastBody.Entry && part.Offset >= _lastBody.End);
        Require(
            follows && part.IsPossible && part.Entry <= _metadata!.Last.Index,
            "its message bodies are in the wrong order");
        _partCount++;
        if (part.Entry <= KeptUpTo)
        {
            _lastBody = part;
            return;
        }

        if (isOfNextEntry && _bodies is not null && _bodyBytes + part.Length > _bodyFileBytes)
        {
            FinishBodies();
        }

        // Allow a file to exceed its usual size. One entry may be nearly as large as a whole file, and all parts of an entry must
        // be in the same file. The limit also leaves space for the padding of write units.
        int maxBytes = (int)Math.Min(8L * _bodyFileBytes, int.MaxValue);
        _bodies ??= new BodyFileWriter(_files, maxBytes, _drawId(), _writeAheadBytes, InstallFiles.UnfinishedBodies);
        _bodies.Add(part, content);
        _bodyBytes += WriteAheadLog.SpaceFor(part.Length);
        _lastBody = part;
        Bodies.Add(part.Entry, part.Offset, part.Length);
        Require(Bodies.Last == part, "its message bodies are not split into parts as this node expects");
    }

    private void FinishBodies()
    {
        if (_bodies is null)
        {
            return;
        }

        LogIndex first = (_bodyFiles is [.., var previous] ? previous.Last : KeptUpTo).Next;
        _bodyFiles.Add((first, _lastBody.Entry));
        _bodies.Complete(InstallFiles.BodiesOf(first, _lastBody.Entry));
        (_bodies, _bodyBytes, _unsyncedBytes) = (null, 0, 0);
    }

    private static void Require(bool condition, string error)
    {
        if (!condition)
        {
            throw new FormatException("the snapshot is invalid: " + error);
        }
    }

    private void ReportDiskErrors(Action action)
    {
        try
        {
            action();
        }
        catch (IOException e)
        {
            throw Failed(e);
        }
    }

    private StorageFailedException Failed(IOException cause) =>
        new($"{_files.Description}: a snapshot could not be stored: {cause.Message}", cause);
}
