using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace RaftMQ.Amqp.Connections;

/// <summary>Reads the frames of a client, and passes each to its channel. Only this loop opens and ends channels.</summary>
internal sealed class FrameReader(PipeReader input, AmqpConnection connection)
{
    /// <summary>A frame is in the buffers of the socket, which may be half empty, and is then copied out of them.</summary>
    public const int FrameCopies = 3;

    private const int KeptCapacity = 128;

    /// <summary>A handshake counts for no tenant's time, so its frames must be few.</summary>
    private const int MaxEarlyHeartbeats = 100;

    private readonly ByteBudget.Holder _memory = connection.Memory;
    private readonly ConcurrentDictionary<ushort, AmqpChannel> _channels = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>The channels that have had frames in the current read.</summary>
    private readonly List<AmqpChannel> _used = [];

    /// <summary>The channels that other threads have asked this loop to close, each with the reason.</summary>
    private ImmutableDictionary<ushort, AmqpException>? _toClose;
    private volatile int _reads;
    private volatile bool _isWaiting;
    private long _countedBytes;

    /// <summary>The upload of a large frame that belongs to no large body.</summary>
    private Upload? _ofFrame;

    /// <summary>The latest upload. No other one can have a grant.</summary>
    private Upload? _latest;

    /// <summary>The open channels. Thread-safe.</summary>
    public IEnumerable<AmqpChannel> Channels => _channels.Select(open => open.Value);

    /// <summary>The open channel with a number, or null. Thread-safe.</summary>
    public AmqpChannel? Find(int number) => _channels.GetValueOrDefault((ushort)number);

    /// <summary>The method with which the client has ended the connection, if any.</summary>
    public AmqpMethod LastMethod { get; private set; }

    /// <summary>The number of reads from the socket so far. The number rises while the client is alive.</summary>
    public int Reads => _reads;

    /// <summary>Whether the node waits for the client to send or to read. False while the node waits for the cluster.</summary>
    public bool WaitsForClient => _isWaiting || !connection.Outbox.WhenSpaceAsync().IsCompleted;

    /// <summary>Serves an open connection until the client closes it or disconnects.</summary>
    /// <exception cref="AmqpException">An error closes the connection.</exception>
    public async Task RunAsync()
    {
        _memory.Time?.Enter();
        try
        {
            await ReadAsync(HandleAsync, OnReadAsync);
        }
        finally
        {
            EndFrameUpload();
        }
    }

    /// <summary>Reads the arguments of the next method of the handshake.</summary>
    /// <exception cref="AmqpException">The client has sent another method.</exception>
    /// <exception cref="IOException">The client has disconnected.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadMethodAsync(AmqpMethod method)
    {
        ReadOnlyMemory<byte>? arguments = null;
        int heartbeats = 0;
        await ReadAsync(
            frame =>
            {
                if (frame.Type == FrameType.Heartbeat)
                {
                    return ++heartbeats <= MaxEarlyHeartbeats ? ValueTask.FromResult(true)
                        : throw new AmqpException(ReplyCode.CommandInvalid, $"too many heartbeats before {method}");
                }

                if (ArgumentReader.MethodOf(frame) == AmqpMethod.ConnectionCloseOk && connection.HasEnded)
                {
                    LastMethod = AmqpMethod.ConnectionCloseOk;
                    return ValueTask.FromResult(false);
                }

                arguments = ArgumentReader.MethodOf(frame) == method
                    ? frame.Payload[sizeof(uint)..].ToArray()
                    : throw new AmqpException(ReplyCode.CommandInvalid, $"the next method must be {method}");
                return ValueTask.FromResult(false);
            },
            () => Task.CompletedTask);
        return arguments ?? throw new IOException("the client has disconnected");
    }

    /// <summary>Wakes the loop to close a channel, for an operator or after a consumer timeout. Thread-safe.</summary>
    /// <returns>False if the channel is not open.</returns>
    public bool RequestClose(int number, string reason, bool isRoutine = false)
    {
        if (number is < 0 or > ushort.MaxValue || !_channels.ContainsKey((ushort)number))
        {
            return false;
        }

        // Do not use the code connection-forced (320) here: clients would assume that the whole connection is closed.
        var error = new AmqpException(ReplyCode.PreconditionFailed, reason) { IsRoutine = isRoutine };
        ImmutableInterlocked.Update(ref _toClose, asked => (asked ?? []).SetItem((ushort)number, error));
        input.CancelPendingRead();
        return true;
    }

    /// <summary>The connection must have no other upload, because two such connections could wait for each other.</summary>
    /// <inheritdoc cref="Upload.BeginAsync" path="/exception"/>
    public async ValueTask<Upload> BeginUploadAsync(long bytes)
    {
        // Nothing that is collected may wait for this grant, and the grant must not wait for the window.
        await SendCollectedAsync();
        _latest = null;
        return _latest = await Upload.BeginAsync(connection, bytes);
    }

    /// <inheritdoc cref="Upload.GiveUpGrant"/>
    public void GiveUpGrant() => _latest?.GiveUpGrant();

    /// <summary>Awaits something that only the client can cause. Its heartbeat timeout applies meanwhile.</summary>
    public async Task WaitForClientAsync(Task client)
    {
        _isWaiting = true;
        await client;
        _isWaiting = false;
    }

    /// <summary>
    /// Frees the channels of an ended session. Their quota bounds their memory, so both end together, also if the socket stays.
    /// </summary>
    public void RemoveChannels()
    {
        if (!_channels.IsEmpty)
        {
            connection.Handler.Quotas.Remove(connection.Session, Resource.Channels, _channels.Count);
            _channels.Clear();
        }

        _used.Clear();
    }

    /// <param name="handle">Handles a frame, whose payload is valid until the task ends. Returns false to stop reading.</param>
    /// <param name="onRead">Runs after all received frames are handled.</param>
    private async Task ReadAsync(Func<Frame, ValueTask<bool>> handle, Func<Task> onRead)
    {
        (bool GoesOn, long Bytes, long PayloadBytes) rest = (true, 0, 0);
        for (bool isCompleted = false; rest.GoesOn && !isCompleted;)
        {
            _isWaiting = true;
            ReadResult read = await (_latest is { IsGrant: true } ? _latest.ReadAsync(input, rest.Bytes) : input.ReadAsync());
            _isWaiting = false;
            _reads++;
            (long readBytes, isCompleted) = (read.Buffer.Length, read.IsCompleted);
            rest = await HandleFramesAsync(read.Buffer, handle);
            await CountWhileAsync(onRead(), readBytes);
            if (rest.PayloadBytes > _memory.FixedBytes && _memory.UploadBytes == 0 && _ofFrame is null
                && connection.Session is not null)
            {
                _ofFrame = await BeginUploadAsync(FrameCopies * rest.PayloadBytes);
            }

            OnPartialFrame(rest.Bytes);
        }
    }

    /// <returns>Whether to read on; the received bytes of the incomplete last frame; and the size that it announces.</returns>
    private async ValueTask<(bool, long, long)> HandleFramesAsync(
        ReadOnlySequence<byte> buffer, Func<Frame, ValueTask<bool>> handle)
    {
        long readBytes = buffer.Length;
        bool goesOn = true;
        try
        {
            while (goesOn && !_memory.IsEvicted && Frame.TryRead(ref buffer, connection.MaxFrameBytes, out Frame frame))
            {
                _memory.PartialFrameSince = 0;
                await TimeSlices.YieldAsync();
                Task<bool> handled = handle(frame).AsTask();

                // Count the payload twice more: it may have been copied out of the buffer, and again into a request.
                await CountWhileAsync(handled, readBytes + (2 * frame.Payload.Length));
                goesOn = await handled;
                EndFrameUpload();
            }

            if (goesOn && _memory.IsEvicted)
            {
                buffer = buffer.Slice(buffer.End);
                throw Refusals.Of(_memory);
            }

            return goesOn ? (true, buffer.Length, Frame.PayloadBytesOf(buffer)) : (false, 0, 0);
        }
        finally
        {
            input.AdvanceTo(buffer.Start, goesOn ? buffer.End : buffer.Start);
        }
    }

    /// <summary>Awaits a step of the reader. If the step has to wait, the received bytes count as memory.</summary>
    private async ValueTask CountWhileAsync(Task step, long bytes)
    {
        if (!step.IsCompleted)
        {
            Count(bytes);
            if (_memory.BlockedSince != 0 && _latest is { IsGrant: true })
            {
                await _latest.WaitForClientAsync(step);
            }
        }

        await step;
    }

    private void EndFrameUpload()
    {
        _ofFrame?.End();
        _ofFrame = null;
    }

    private async ValueTask SendCollectedAsync()
    {
        foreach (AmqpChannel channel in _used)
        {
            await channel.SendCollectedAsync();
        }
    }

    private async ValueTask<bool> HandleAsync(Frame frame)
    {
        if (frame.Type == FrameType.Heartbeat)
        {
            return true;
        }

        if (frame.Channel == 0)
        {
            return await HandleOwnAsync(frame);
        }

        if (connection.HasEnded)
        {
            // The specification says to discard all methods after the node's connection.close. That includes acknowledgements: an
            // acknowledgement must not take effect if the publish before it was discarded.
            return true;
        }

        if (!_channels.TryGetValue(frame.Channel, out AmqpChannel? channel))
        {
            await OpenChannelAsync(frame);
            return true;
        }

        if (_used.Count == 0 || _used[^1] != channel)
        {
            _used.Add(channel);
        }

        if (!await channel.HandleAsync(frame))
        {
            _channels.TryRemove(frame.Channel, out _);
            _used.RemoveAll(channel.Equals);
            channel.Memory.Close();
            connection.Handler.Quotas.Remove(connection.Session, Resource.Channels);
        }

        return true;
    }

    /// <summary>Handles a frame of channel 0.</summary>
    private async ValueTask<bool> HandleOwnAsync(Frame frame)
    {
        AmqpMethod method = ArgumentReader.MethodOf(frame);
        switch (method)
        {
            case AmqpMethod.ConnectionClose or AmqpMethod.ConnectionCloseOk:
                LastMethod = method;
                await connection.WhenLastGetsWrittenAsync();
                return false;
            case var _ when connection.HasEnded:
                return true;
            case AmqpMethod.ConnectionUpdateSecret:
                ReadOnlyMemory<byte> secret = new ArgumentReader(frame.Payload[sizeof(uint)..]).LongBytes();
                await UpdateSecretAsync(Encoding.UTF8.GetString(secret.Span));
                return true;
            default:
                throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method} on channel 0") { Method = method };
        }
    }

    private async Task UpdateSecretAsync(string secret)
    {
        try
        {
            if (!await connection.Session.RenewLoginAsync(secret))
            {
                throw new AmqpException(ReplyCode.NotAllowed,
                    "the new secret belongs to another user, or to another person who logs in as the same user");
            }
        }
        catch (ProblemException refused)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"the new secret is refused: {refused.Message}");
        }

        connection.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionUpdateSecretOk));
    }

    private async ValueTask OpenChannelAsync(Frame frame)
    {
        AmqpMethod method = ArgumentReader.MethodOf(frame);
        if (method == AmqpMethod.ChannelCloseOk)
        {
            // Both sides have closed the channel at the same time.
            return;
        }

        if (method != AmqpMethod.ChannelOpen)
        {
            throw new AmqpException(ReplyCode.ChannelError, $"channel {frame.Channel} is not open") { Method = method };
        }

        int maxChannels = connection.Options.MaxChannels;
        if (_channels.Count >= maxChannels)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"{maxChannels} channels are open, the limit of a connection");
        }

        await connection.Handler.Quotas.AddAsync(connection.Session, Resource.Channels);
        var channel = new AmqpChannel(frame.Channel, connection);
        _channels[frame.Channel] = channel;
        channel.Reply(AmqpMethod.ChannelOpenOk, writer => writer.Long(0));
    }

    /// <summary>
    /// Submits the publishes and settlements of one read from the socket. Then closes the channels that other threads have asked
    /// to close.
    /// </summary>
    private async Task OnReadAsync()
    {
        await (_latest is { IsGrant: true } ? _latest.WaitForClusterAsync(SendCollectedAsync()) : SendCollectedAsync());
        _used.Clear();
        _used.Capacity = Math.Min(_used.Capacity, KeptCapacity);
        if (Interlocked.Exchange(ref _toClose, null) is { } reasons)
        {
            await CloseChannelsAsync(reasons);
        }

        // Backpressure: stop reading while too many replies wait.
        await connection.Outbox.WhenSpaceAsync();
    }

    private async Task CloseChannelsAsync(ImmutableDictionary<ushort, AmqpException> reasons)
    {
        foreach ((ushort number, AmqpException reason) in reasons)
        {
            if (!connection.HasEnded && _channels.TryGetValue(number, out AmqpChannel? channel))
            {
                await channel.EndAsync();
                channel.Close(reason, AmqpMethod.None);
            }
        }
    }

    private void OnPartialFrame(long bytes)
    {
        if (bytes > 0 && _memory.PartialFrameSince == 0)
        {
            _memory.PartialFrameSince = connection.Clock.GetTimestamp();
        }

        // Count the bytes twice, because the socket begins a new buffer block when the last block is half full.
        Count(2 * bytes);
    }

    /// <summary>Updates how much memory is counted for the bytes that are received but not handled yet.</summary>
    private void Count(long bytes)
    {
        // An upload includes its frames.
        bytes = Math.Max(0, bytes - _memory.UploadBytes);
        _memory.Add(bytes - _countedBytes);
        _countedBytes = bytes;
    }
}
