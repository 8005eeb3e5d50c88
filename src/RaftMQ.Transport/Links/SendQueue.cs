using System.Threading.Tasks.Sources;

namespace RaftMQ.Transport.Links;

/// <summary>Passes bytes to the operating system without waiting, and returns how many it accepted.</summary>
internal delegate int TrySendNow(ReadOnlySpan<byte> bytes);

internal enum EnqueueOutcome
{
    /// <summary>The message will be sent unless the connection ends.</summary>
    Queued,

    /// <summary>The queue is full or closed.</summary>
    QueueFull,

    /// <summary>The message is larger than the largest frame, and can never be sent.</summary>
    TooLarge,
}

/// <summary>
/// The send queue of one connection. On an idle connection, a message is sent at once on the caller's thread, because waking the
/// writer task would cost as much as the send itself. Messages that follow shortly afterwards are collected in a buffer. The
/// writer task swaps that buffer for an empty buffer and sends the messages with one call. No memory is allocated per message.
/// </summary>
internal sealed class SendQueue(int maxFrameBytes, long maxQueuedBytes, TrySendNow? sendNow = null) : IValueTaskSource<bool>
{
    private const int FirstBufferBytes = 64 * 1024;

    /// <summary>
    /// The maximum size of a buffer that is kept for reuse. A larger buffer is released after it was written. This size is enough
    /// for all usual messages.
    /// </summary>
    private const int LargestKeptBytes = (1024 + 64) * 1024;

    /// <summary>
    /// The length of a burst: 50 microseconds, in <see cref="TimeProvider.System"/> ticks. After one message was sent on the
    /// caller's thread, all
    /// messages within this time are queued for the writer task. So the many messages of one replica step are sent with one
    /// system call.
    /// </summary>
    private static readonly long BurstTimestamps = TimeProvider.System.TimestampFrequency / 20_000;

    private readonly Lock _gate = new();
    private ManualResetValueTaskSourceCore<bool> _wake = new() { RunContinuationsAsynchronously = true };
    private byte[] _collecting = ByteBuffers.Rent(FirstBufferBytes);
    private byte[] _writing = [];
    private int _collectedBytes;
    private int _writingBytes;

    // The number of bytes at the start of the collecting buffer that were already sent, and that already have checksums.
    private int _sentBytes;
    private int _sealedBytes;
    private long _lastImmediateSend;
    private bool _isWriterWaiting;
    private bool _isClosed;

    /// <summary>The queued bytes, including the bytes that are being written.</summary>
    public long QueuedBytes
    {
        get
        {
            lock (_gate)
            {
                return (long)_collectedBytes + _writingBytes;
            }
        }
    }

    public EnqueueOutcome TryEnqueue(ClusterId cluster, PeerMessage message)
    {
        long frameBytes = FrameHeader.Size + PeerMessageCodec.BodySize(message);
        if (frameBytes > maxFrameBytes)
        {
            return EnqueueOutcome.TooLarge;
        }

        bool wake;
        lock (_gate)
        {
            int queued = _collectedBytes + _writingBytes;
            if (_isClosed || (queued > 0 && queued + frameBytes > maxQueuedBytes))
            {
                return EnqueueOutcome.QueueFull;
            }

            Reserve((int)frameBytes);
            PeerMessageCodec.Write(_collecting.AsSpan(_collectedBytes, (int)frameBytes), cluster, message);
            _collectedBytes += (int)frameBytes;
            if (_collectedBytes == frameBytes && _writingBytes == 0 && TrySendNow())
            {
                return EnqueueOutcome.Queued;
            }

            wake = _isWriterWaiting;
            _isWriterWaiting = false;
        }

        if (wake)
        {
            _wake.SetResult(true);
        }

        return EnqueueOutcome.Queued;
    }

    /// <summary>Waits until a message is queued. Only the writer task may call this, one call at a time.</summary>
    /// <returns>False after the queue was closed.</returns>
    public ValueTask<bool> WaitAsync()
    {
        lock (_gate)
        {
            if (_isClosed || _collectedBytes > 0)
            {
                return new ValueTask<bool>(!_isClosed);
            }

            _wake.Reset();
            _isWriterWaiting = true;
            return new ValueTask<bool>(this, _wake.Version);
        }
    }

    /// <summary>
    /// Dequeues all frames and adds their checksums. The writer task must call <see cref="Written"/> after sending them.
    /// </summary>
    public ReadOnlyMemory<byte> Take()
    {
        int sentBytes;
        int sealedBytes;
        lock (_gate)
        {
            (_collecting, _writing) = (_writing, _collecting);
            _writingBytes = _collectedBytes;
            _collectedBytes = 0;
            (sentBytes, _sentBytes) = (_sentBytes, 0);
            (sealedBytes, _sealedBytes) = (_sealedBytes, 0);
        }

        FrameHeader.SealAll(_writing.AsSpan(sealedBytes.._writingBytes));
        return _writing.AsMemory(sentBytes.._writingBytes);
    }

    /// <summary>Confirms that the bytes from <see cref="Take"/> were written.</summary>
    public void Written()
    {
        lock (_gate)
        {
            _writingBytes = 0;
            if (_writing.Length > LargestKeptBytes)
            {
                ByteBuffers.Return(_writing);
                _writing = [];
            }
        }
    }

    /// <summary>Accepts no more messages and wakes the writer.</summary>
    public void Close()
    {
        bool wake;
        lock (_gate)
        {
            _isClosed = true;
            wake = _isWriterWaiting;
            _isWriterWaiting = false;
        }

        if (wake)
        {
            _wake.SetResult(false);
        }
    }

    /// <summary>Releases the buffers. Only the writer task may call this, when it finishes.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _isClosed = true;
            _collectedBytes = 0;
            _writingBytes = 0;
            Return(ref _collecting);
            Return(ref _writing);
        }
    }

    bool IValueTaskSource<bool>.GetResult(short token) => _wake.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<bool>.GetStatus(short token) => _wake.GetStatus(token);

    void IValueTaskSource<bool>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _wake.OnCompleted(continuation, state, token, flags);

    /// <summary>
    /// Sends the only queued frame on this thread, unless this frame is part of a burst (<see cref="BurstTimestamps"/>). Bytes
    /// that the operating system does not accept stay in the queue.
    /// </summary>
    private bool TrySendNow()
    {
        long now = TimeProvider.System.GetTimestamp();
        if (sendNow is null || now - _lastImmediateSend < BurstTimestamps)
        {
            return false;
        }

        _lastImmediateSend = now;
        Span<byte> frame = _collecting.AsSpan(0, _collectedBytes);
        FrameHeader.Seal(frame);
        int sent = sendNow(frame);
        bool sentAll = sent == _collectedBytes;
        _sentBytes = sentAll ? 0 : sent;
        _sealedBytes = sentAll ? 0 : _collectedBytes;
        _collectedBytes = sentAll ? 0 : _collectedBytes;
        return sentAll;
    }

    private void Reserve(int frameBytes)
    {
        if (_collecting.Length - _collectedBytes >= frameBytes)
        {
            return;
        }

        long doubled = Math.Min(2L * _collecting.Length, maxQueuedBytes);
        int wanted = (int)Math.Max(Math.Max(FirstBufferBytes, doubled), _collectedBytes + frameBytes);
        byte[] larger = ByteBuffers.Rent(wanted);
        _collecting.AsSpan(0, _collectedBytes).CopyTo(larger);
        Return(ref _collecting);
        _collecting = larger;
    }

    private static void Return(ref byte[] buffer)
    {
        ByteBuffers.Return(buffer);
        buffer = [];
    }
}
