namespace RaftMQ.Server.Ports;

/// <summary>
/// Wraps the input of a connection, and reports the end of the input only after Kestrel has seen all bytes. Otherwise Kestrel
/// refuses a body whose last bytes arrive together with the end of the input.
/// </summary>
/// <param name="output">
/// The output of the same connection. It is notified when Kestrel has processed the bytes that it has read.
/// </param>
internal sealed class DelayedEndReader(PipeReader input, ProbingWriter output) : PipeReader
{
    private ReadOnlySequence<byte> _lastBytes;
    private bool _hasEnded;
    private bool _isSeen;
    private bool _isReadingEnd;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        FinishAbandonedRead();
        try
        {
            ValueTask<ReadResult> reading = input.ReadAsync(cancellationToken);
            return reading.IsCompletedSuccessfully ? ValueTask.FromResult(WithoutEarlyEnd(reading.Result)) : WaitAsync(reading);
        }
        catch (SocketException gone)
        {
            return ValueTask.FromException<ReadResult>(AsReset(gone));
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        FinishAbandonedRead();
        bool hasRead = input.TryRead(out result);
        result = hasRead ? WithoutEarlyEnd(result) : result;
        return hasRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _isSeen = _hasEnded && _lastBytes.Slice(examined).IsEmpty;
        (_lastBytes, _isReadingEnd) = (default, false);
        input.AdvanceTo(consumed, examined);
        output.ExpectResponse();
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    /// <summary>TCP keep-alive ends a connection with an exception that Kestrel would log as a failure.</summary>
    private static ConnectionResetException AsReset(SocketException gone) => new(gone.Message, gone);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> WaitAsync(ValueTask<ReadResult> reading)
    {
        try
        {
            return WithoutEarlyEnd(await reading);
        }
        catch (SocketException gone)
        {
            throw AsReset(gone);
        }
    }

    /// <summary>
    /// Completes a read that Kestrel has abandoned, and drops the incomplete body. If the input ends within a body, Kestrel reads
    /// again without calling <c>AdvanceTo</c> first, and would log a failure.
    /// </summary>
    private void FinishAbandonedRead()
    {
        if (_isReadingEnd)
        {
            AdvanceTo(_lastBytes.End);
        }
    }

    private ReadResult WithoutEarlyEnd(ReadResult result)
    {
        if (!result.IsCompleted)
        {
            return result;
        }

        _hasEnded = true;
        _lastBytes = result.Buffer;
        bool reportsEnd = result.Buffer.IsEmpty || _isSeen;
        _isReadingEnd = reportsEnd && !result.IsCanceled;
        return reportsEnd ? result : new ReadResult(result.Buffer, result.IsCanceled, isCompleted: false);
    }
}
