using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Connections;

/// <summary>Reads the frames of a client.</summary>
/// <param name="input">The socket.</param>
/// <param name="session">Knows the largest frame that was agreed on.</param>
internal sealed class FrameReader(PipeReader input, ClientSession session)
{
    private volatile int _reads;
    private volatile bool _isWaiting;
    private long _countedBytes;

    /// <summary>How often bytes have come. A client that is alive sends some.</summary>
    public int Reads => _reads;

    /// <summary>
    /// Whether the client has to send more, or to read its answers. While the node waits for the
    /// cluster, it does not read the client.
    /// </summary>
    public bool WaitsForClient => _isWaiting || !session.Outbox.WhenSpaceAsync().IsCompleted;

    /// <summary>Handles frames until the client has gone or the handler says that it is
    /// enough.</summary>
    /// <param name="handle">Handles a frame. The payload is valid until it ends. Returns false for
    /// the last one.</param>
    /// <param name="onRead">Is called after all frames that had come were handled.</param>
    public async Task RunAsync(Func<Frame, ValueTask<bool>> handle, Func<Task> onRead)
    {
        while (true)
        {
            _isWaiting = true;
            ReadResult read = await input.ReadAsync();
            _isWaiting = false;
            _reads++;
            ReadOnlySequence<byte> buffer = read.Buffer;
            (long readBytes, long restBytes) = (buffer.Length, 0);
            bool goesOn = true;
            try
            {
                while (goesOn && !session.Memory.IsEvicted && Frame.TryRead(ref buffer, session.MaxFrameBytes, out Frame frame))
                {
                    session.Memory.PartialFrameSince = 0;
                    ValueTask<bool> handled = handle(frame);
                    if (!handled.IsCompleted)
                    {
                        // The payload may have been copied out of the buffer, and into a request.
                        Count(readBytes + (2 * frame.Payload.Length));
                    }

                    goesOn = await handled;
                }

                if (goesOn && session.Memory.IsEvicted)
                {
                    buffer = buffer.Slice(buffer.End);
                    throw session.Memory.Refusal();
                }

                restBytes = buffer.Length;
            }
            finally
            {
                input.AdvanceTo(buffer.Start, goesOn ? buffer.End : buffer.Start);
            }

            Task sent = onRead();
            if (!sent.IsCompleted)
            {
                Count(readBytes);
            }

            await sent;
            OnPartialFrame(goesOn ? restBytes : 0);
            if (!goesOn || read.IsCompleted)
            {
                return;
            }
        }
    }

    /// <summary>Reads the next frame, which must have this method.</summary>
    /// <returns>Its arguments.</returns>
    /// <exception cref="AmqpException">It is another one.</exception>
    /// <exception cref="IOException">The client has gone.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadMethodAsync(AmqpMethod method)
    {
        ReadOnlyMemory<byte>? arguments = null;
        await RunAsync(
            frame =>
            {
                if (frame.Type == FrameType.Heartbeat)
                {
                    return ValueTask.FromResult(true);
                }

                arguments = ArgumentReader.MethodOf(frame) == method
                    ? frame.Payload[sizeof(uint)..].ToArray()
                    : throw new AmqpException(ReplyCode.CommandInvalid, $"the next method must be {method}");
                return ValueTask.FromResult(false);
            },
            () => Task.CompletedTask);
        return arguments ?? throw new IOException("the client has gone");
    }

    private void OnPartialFrame(long bytes)
    {
        if (bytes > 0 && session.Memory.PartialFrameSince == 0)
        {
            session.Memory.PartialFrameSince = Stopwatch.GetTimestamp();
        }

        // The socket begins a new block when the last one is half full.
        Count(2 * bytes);
    }

    /// <summary>Sets the memory of what was received and is not handled yet.</summary>
    private void Count(long bytes)
    {
        session.Memory.Add(bytes - _countedBytes);
        _countedBytes = bytes;
    }
}
