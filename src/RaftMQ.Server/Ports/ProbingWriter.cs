using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Server.Ports;

/// <summary>
/// Wraps the output of a connection, to detect a disconnected client. While a request waits, this writer can send the first bytes
/// of the response early. These bytes are the same in every response. If the client has closed the connection, the write fails.
/// </summary>
internal sealed class ProbingWriter(PipeWriter output) : PipeWriter
{
    private readonly Lock _gate = new();
    private volatile bool _isResponding = true;
    private bool _isCompleted;
    private int _sentEarly;
    private ArrayBufferWriter<byte>? _response;

    // The first bytes of every response. Kestrel always sends its own HTTP version, also to HTTP/1.0 clients (RFC 9110, section
    // 2.5).
    private static ReadOnlySpan<byte> Beginning => "HTTP/1.1 "u8;

    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    public override long UnflushedBytes => output.UnflushedBytes + (_response?.WrittenCount ?? 0);

    /// <summary>Called when Kestrel has processed input. The next bytes that Kestrel writes begin a response.</summary>
    public void ExpectResponse() => _isResponding = false;

    /// <summary>Sends one more byte of the response, unless the real response has begun.</summary>
    /// <returns>False if the client has rejected an earlier byte.</returns>
    [SuppressMessage("Usage", "VSTHRD002", Justification = "The task has completed.")]
    public bool TryProbe()
    {
        lock (_gate)
        {
            if (_isResponding || _isCompleted || UnflushedBytes > 0)
            {
                // No probe is needed. If Kestrel is writing the response, it notices a closed connection by itself.
                return true;
            }

            if (_sentEarly < Beginning.Length)
            {
                output.Write(Beginning.Slice(_sentEarly, 1));
                _sentEarly++;
            }

            ValueTask<FlushResult> sending = output.FlushAsync();
            return !sending.IsCompleted || (sending.IsCompletedSuccessfully && !sending.Result.IsCompleted);
        }
    }

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        BeginResponse();
        return _response?.GetMemory(sizeHint) ?? output.GetMemory(sizeHint);
    }

    public override Span<byte> GetSpan(int sizeHint = 0)
    {
        BeginResponse();
        return _response is null ? output.GetSpan(sizeHint) : _response.GetSpan(sizeHint);
    }

    public override void Advance(int bytes)
    {
        if (_response is null)
        {
            output.Advance(bytes);
        }
        else
        {
            _response.Advance(bytes);
        }
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        WriteRest();
        return output.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => output.CancelPendingFlush();

    public override void Complete(Exception? exception = null)
    {
        lock (_gate)
        {
            _isCompleted = true;
        }

        WriteRest();
        output.Complete(exception);
    }

    private void BeginResponse()
    {
        if (_isResponding)
        {
            return;
        }

        lock (_gate)
        {
            _isResponding = true;
            _response ??= _sentEarly > 0 ? new ArrayBufferWriter<byte>() : null;
        }
    }

    // Writes the buffered response, without the bytes that were sent early as probes.
    private void WriteRest()
    {
        if (_response is { WrittenCount: > 0 })
        {
            output.Write(_response.WrittenSpan[_sentEarly..]);
            _response = null;
            _sentEarly = 0;
        }
    }
}
