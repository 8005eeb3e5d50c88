namespace RaftMQ.Storage.Transfer;

/// <summary>
/// Splits the stream of a snapshot into its frames. The stream arrives in pieces of any size. At most one frame and one piece are
/// in memory.
/// </summary>
/// <param name="receive">Called for each frame in order, after the frame's checksum was verified.</param>
internal sealed class FrameParser(FrameParser.Receiver receive)
{
    private byte[] _held = [];
    private int _heldBytes;
    private uint _lastCrc;

    internal delegate void Receiver(FrameType type, ReadOnlySpan<byte> payload);

    /// <summary>Whether the last piece ended inside a frame.</summary>
    public bool IsInFrame => _heldBytes > 0;

    /// <summary>Adds the next piece.</summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
    public void Add(ReadOnlySpan<byte> piece)
    {
        int needed = _heldBytes + piece.Length;
        if (_held.Length < needed)
        {
            int frame = TransferFrame.LengthOf(_held.AsSpan(0, _heldBytes)) ?? 0;
            Array.Resize(ref _held, Math.Max(needed, frame));
        }

        piece.CopyTo(_held.AsSpan(_heldBytes));
        _heldBytes = needed;
        int at = 0;
        while (TransferFrame.LengthOf(_held.AsSpan(at, _heldBytes - at)) is { } length && length <= _heldBytes - at)
        {
            FrameType type = TransferFrame.Read(_held.AsSpan(at, length), ref _lastCrc, out ReadOnlySpan<byte> payload);
            receive(type, payload);
            at += length;
        }

        _held.AsSpan(at, _heldBytes - at).CopyTo(_held);
        _heldBytes -= at;
    }
}
