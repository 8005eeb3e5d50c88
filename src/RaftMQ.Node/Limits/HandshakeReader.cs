using System.Buffers;
using System.IO.Pipelines;

namespace RaftMQ.Node.Limits;

/// <summary>
/// The lowest layer of a client's input. It counts each byte that is read before the login, whichever layer keeps that byte:
/// TLS, a WebSocket or the protocol. After the login it only passes the calls on. A client may send further packets without
/// waiting for the login. Those stay in the socket's buffer, which has a fixed size, and do not count.
/// </summary>
internal sealed class HandshakeReader(IDuplexPipe socket, ConnectionGate.Handshake handshake) : PipeReader, IDuplexPipe
{
    private readonly PipeReader _input = socket.Input;
    private ReadOnlySequence<byte> _lastRead;

    public PipeReader Input => this;

    public PipeWriter Output { get; } = socket.Output;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        handshake.HasEnded ? _input.ReadAsync(cancellationToken) : ReadBeforeLoginAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        bool hasRead = _input.TryRead(out result);
        _lastRead = handshake.HasEnded ? default : result.Buffer;
        return hasRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (_lastRead.IsEmpty)
        {
            _input.AdvanceTo(consumed, examined);
            return;
        }

        long consumedBytes = _lastRead.Slice(_lastRead.Start, consumed).Length;
        long keptBytes = _lastRead.Slice(consumed, examined).Length;
        _lastRead = default;
        _input.AdvanceTo(consumed, examined);
        handshake.OnRead(consumedBytes, keptBytes);
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private async ValueTask<ReadResult> ReadBeforeLoginAsync(CancellationToken cancellation)
    {
        if (handshake.ChargedBytes > 0)
        {
            // A large handshake gives its thread to the others after each read.
            await Task.Yield();
        }

        ReadResult read = await _input.ReadAsync(cancellation);
        _lastRead = read.Buffer;
        return read;
    }
}
