namespace RaftMQ.Storage.Transfer;

/// <summary>Checks that the stream of a snapshot is complete and valid, without storing the stream.</summary>
public sealed class TransferCheck
{
    private readonly FrameParser _parser;
    private long _bodies;

    public TransferCheck() => _parser = new FrameParser(Take);

    public bool IsComplete { get; private set; }

    /// <summary>Adds the next piece.</summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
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

        _bodies += type == FrameType.EntryPart ? 1 : 0;
        if (type == FrameType.End)
        {
            bool hasAll = payload.Length == 8 && BinaryPrimitives.ReadInt64LittleEndian(payload) == _bodies;
            IsComplete = hasAll ? true : throw new FormatException("message bodies are missing");
        }
    }
}
