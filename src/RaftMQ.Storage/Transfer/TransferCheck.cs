namespace RaftMQ.Storage.Transfer;

/// <summary>Checks that the stream of a snapshot is complete and valid, without storing the stream.</summary>
public sealed class TransferCheck
{
    private readonly FrameParser _parser;
    private readonly StateCheckFactory? _checkState;
    private IStateCheck? _state;
    private long _bodies;

    /// <param name="checkState">Null to verify only the checksums.</param>
    public TransferCheck(StateCheckFactory? checkState = null)
    {
        _parser = new FrameParser(Take);
        _checkState = checkState;
    }

    public bool IsComplete { get; private set; }

    /// <summary>False if only the checksums are verified, for example because a later release has written the snapshot.</summary>
    public bool ChecksState { get; private set; }

    /// <summary>Adds the next piece.</summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
    /// <exception cref="StorageRefusedException">The checksums are right, but the state cannot be restored.</exception>
    public void Add(ReadOnlySpan<byte> piece)
    {
        if (IsComplete && !piece.IsEmpty)
        {
            throw new FormatException("data follows after the end of the snapshot");
        }

        _parser.Add(piece);
    }

    private void Take(FrameType type, ReadOnlySpan<byte> payload)
    {
        if (IsComplete)
        {
            throw new FormatException("data follows after the end of the snapshot");
        }

        CheckState(type, payload);
        _bodies += type == FrameType.EntryPart ? 1 : 0;
        if (type == FrameType.End)
        {
            bool hasAll = payload.Length == 8 && BinaryPrimitives.ReadInt64LittleEndian(payload) == _bodies;
            IsComplete = hasAll ? true : throw new FormatException("message bodies are missing");
        }
    }

    private void CheckState(FrameType type, ReadOnlySpan<byte> payload)
    {
        try
        {
            if (type == FrameType.Header)
            {
                _state = _checkState is not null && TransferFrame.ReadHeaderOfAnyFormat(payload) is { } metadata
                    ? _checkState(metadata) : null;
                ChecksState = _state is not null;
            }
            else if (type == FrameType.State)
            {
                _state?.Add(payload.ToArray());
            }
            else
            {
                _state?.Complete();
                _state = null;
            }
        }
        catch (FormatException failure)
        {
            throw new StorageRefusedException(SnapshotRules.Undecodable(failure));
        }
    }
}
