using System.Buffers.Binary;

namespace RaftMQ.Connections.Channels;

/// <summary>
/// The frames that wait for a busy channel. They are copied into pooled blocks, so a frame needs no allocation. In a block, each
/// frame is its type (1 byte), its number (8), its length (4) and its payload.
/// </summary>
/// <param name="memory">Pays for each block until it is returned.</param>
internal sealed class FrameQueue(Reservation memory)
{
    private const int LengthAt = 1 + sizeof(long);
    private const int HeadBytes = LengthAt + sizeof(int);

    /// <summary>Most busy channels have one small method. So the blocks begin small, and double.</summary>
    private const int MinBlockBytes = 128;
    private const int MaxBlockBytes = 16 * 1024;

    private readonly Queue<ArraySegment<byte>> _fullBlocks = new();
    private byte[] _block = [];
    private int _length;
    private int _nextBlockBytes = MinBlockBytes;

    /// <summary>They take effect before the frames that are still in the queue.</summary>
    public List<CloseRequest>? CloseRequests { get; set; }

    /// <summary>The number of the frame that is being executed. All frames of the channel with lower numbers are done.</summary>
    public long Current { get; set; }

    /// <summary>The number of the channel's last frame of a publish; 0 for none.</summary>
    public long LastPublish { get; set; }

    /// <summary>Reads the next frame of a block from <see cref="TryTake"/>, and removes it from the block.</summary>
    public bool TryRead(ref ReadOnlyMemory<byte> block, ushort channel, out ChannelFrame frame)
    {
        if (block.IsEmpty)
        {
            frame = default;
            return false;
        }

        int length = BinaryPrimitives.ReadInt32BigEndian(block.Span[LengthAt..]);
        Current = BinaryPrimitives.ReadInt64BigEndian(block.Span[1..]);
        frame = new ChannelFrame(block.Span[0], channel, block.Slice(HeadBytes, length));
        block = block[(HeadBytes + length)..];
        return true;
    }

    public void Enqueue(in ChannelFrame frame, long number)
    {
        int bytes = HeadBytes + frame.Payload.Length;
        if (bytes > _block.Length - _length)
        {
            CloseBlock();
            _block = ByteBuffers.Rent(Math.Max(bytes, _nextBlockBytes));
            _nextBlockBytes = Math.Min(2 * _nextBlockBytes, MaxBlockBytes);
            memory.Add(_block.Length);
        }

        _block[_length] = frame.Type;
        BinaryPrimitives.WriteInt64BigEndian(_block.AsSpan(_length + 1), number);
        BinaryPrimitives.WriteInt32BigEndian(_block.AsSpan(_length + LengthAt), frame.Payload.Length);
        frame.Payload.Span.CopyTo(_block.AsSpan(_length + HeadBytes));
        _length += bytes;
    }

    public bool TryTakeCloseRequest(out CloseRequest? request)
    {
        request = CloseRequests?.FirstOrDefault();
        return request is not null && CloseRequests!.Remove(request);
    }

    /// <summary>Takes the oldest block. The caller must <see cref="Return"/> it.</summary>
    public bool TryTake(out ArraySegment<byte> block)
    {
        if (_fullBlocks.Count == 0)
        {
            CloseBlock();
        }

        return _fullBlocks.TryDequeue(out block);
    }

    public void Return(ArraySegment<byte> block)
    {
        if (block.Array is { } array)
        {
            memory.Release(array.Length);
            ByteBuffers.Return(array);
        }
    }

    private void CloseBlock()
    {
        if (_length > 0)
        {
            _fullBlocks.Enqueue(new ArraySegment<byte>(_block, 0, _length));
            _block = [];
            _length = 0;
        }
    }
}

/// <summary>A request to close a channel, from an operator or after a timeout.</summary>
internal sealed record CloseRequest(IClientChannel Channel, ChannelCloseReason Reason)
{
    /// <summary>
    /// A request may end only one link of the channel, so it must not replace a request with another reason. It replaces its own
    /// repetition, which bounds the list.
    /// </summary>
    public void AddTo(List<CloseRequest> requests)
    {
        requests.RemoveAll(each => each.Reason.Text == Reason.Text && each.Reason.Late?.Consumer == Reason.Late?.Consumer);
        requests.Add(this);
    }
}
