using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using RaftMQ.Amqp.Channels;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Node.Connections;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>One client, from its first byte to its last.</summary>
internal sealed class AmqpConnection : IDisposable
{
    private const int ConfirmsPollMs = 5;

    private static readonly byte[] ProtocolHeader = [(byte)'A', (byte)'M', (byte)'Q', (byte)'P', 0, 0, 9, 1];

    private readonly IConsumerService _queues;
    private readonly AmqpOptions _options;
    private readonly ConnectionContext _client;
    private readonly NodeShares _shares;
    private readonly ILogger _logger;
    private readonly Outbox _outbox = new();
    private readonly ClientSession _session;
    private readonly FrameReader _frames;

    /// <summary>Only the reader of the frames changes it. Timers read it.</summary>
    private readonly ConcurrentDictionary<ushort, AmqpChannel> _channels = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>Ends the connection of a client that takes too long to log in or to go.</summary>
    private readonly Timer _deadline;

    /// <summary>The channels that have had frames since what they collected was sent.</summary>
    private readonly List<AmqpChannel> _used = [];
    private ListedClient? _listed;
    private LoginWatch? _login;

    /// <summary>The method with which the client has ended the connection, if any.</summary>
    private AmqpMethod _lastMethod;

    /// <summary>Whether the node closed the connection, and the client did nothing wrong.</summary>
    private bool _isClosedWithoutFault;

    /// <summary>Ends when the node's <c>connection.close</c> is in the outbox.</summary>
    private Task _closing = Task.CompletedTask;

    public AmqpConnection(
        IConsumerService queues, AmqpOptions options, ConnectionContext client, NodeShares shares, ILogger logger)
    {
        (_queues, _options, _client, _shares, _logger) = (queues, options, client, shares, logger);
        _session = new ClientSession(queues, _outbox, shares.Publishes)
        {
            Close = reason => Close(reason, AmqpMethod.None),
            Fail = Fail,
            Unfinished = shares.Unfinished,
            MaxUnsettledGets = options.MaxUnsettledGets,
        };
        _frames = new FrameReader(client.Transport.Input, _session);
        _deadline = new Timer(_ => Abort("the client took too long"), null, options.HandshakeMs, Timeout.Infinite);
    }

    public void Dispose()
    {
        _deadline.Dispose();
        if (_login is not null)
        {
            _login.Dispose();
            _shares.Connections.Remove(_session.Caller.Login);
            _shares.Channels.Remove(_session.Caller.Login, _channels.Count);
        }
    }

    /// <summary>Serves the client until it has gone.</summary>
    /// <param name="stopping">The node accepts no clients any more.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        Task sending = SendAsync();
        using CancellationTokenRegistration stop = stopping.Register(
            () => Close(Refusals.Of(RequestOutcome.Stopping), AmqpMethod.None));
        try
        {
            if (await IsAmqpAsync())
            {
                await ServeAsync();
            }
        }
        catch (AmqpException wrong)
        {
            Close(wrong, wrong.Method);
        }
        catch (LoginRefusedException refused)
        {
            if (refused.WantsReason)
            {
                Close(new AmqpException(ReplyCode.AccessRefused, refused.Message), AmqpMethod.None);
            }
        }
        catch (Exception gone) when (gone is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client has closed the connection.
        }
        catch (Exception defect)
        {
            Fail(defect);
        }
        finally
        {
            await EndAsync(sending);
        }
    }

    private async Task SendAsync()
    {
        try
        {
            await _outbox.RunAsync(_client.Transport.Output, LoadAsync);
        }
        catch (Exception defect) when (defect is not (IOException or OperationCanceledException))
        {
            Log.Defect(_logger, defect);
            Abort("an internal error");
        }
    }

    private async Task ServeAsync()
    {
        var handshake = new Handshake(_session, _options, _shares.Access, _frames, _client);
        await handshake.RunAsync();
        _shares.Connections.Add(_session.Caller.Login);
        _login = new LoginWatch(_session, _shares.Access);
        _client.Features.Get<UnfinishedHandshakes.Entry>()?.Dispose();
        _outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionOpenOk, writer => writer.Octet(0)));
        SetDeadline(_session.HasEnded ? _options.LeaveMs : Timeout.Infinite);
        _listed = new ListedClient(_session, handshake, _client);
        _options.Clients.Add(_listed);
        using var ended = new CancellationTokenSource();
        Task heartbeat = new Heartbeats(_frames, _outbox, () => Abort("the client was silent for two heartbeats"))
            .RunAsync(handshake.HeartbeatSeconds, ended.Token);
        using var slowPublishes = new SlowPublishes(_frames, _session, _channels, _options.PublishMs);
        try
        {
            await _frames.RunAsync(HandleAsync, OnReadAsync);
        }
        finally
        {
            _options.Clients.Remove(_listed);
            await ended.CancelAsync();
            await heartbeat;
        }
    }

    /// <summary>Answers another protocol with ours, as the specification wants it.</summary>
    private async Task<bool> IsAmqpAsync()
    {
        PipeReader input = _client.Transport.Input;
        ReadResult read = await input.ReadAtLeastAsync(ProtocolHeader.Length);
        bool isAmqp = read.Buffer.Length >= ProtocolHeader.Length
            && read.Buffer.Slice(0, ProtocolHeader.Length).ToArray().AsSpan().SequenceEqual(ProtocolHeader);
        input.AdvanceTo(isAmqp ? read.Buffer.GetPosition(ProtocolHeader.Length) : read.Buffer.End);
        if (!isAmqp)
        {
            _outbox.Send(ProtocolHeader);
        }

        return isAmqp;
    }

    private async ValueTask<bool> HandleAsync(Frame frame)
    {
        if (frame.Type == FrameType.Heartbeat)
        {
            return true;
        }

        if (_session.HasEnded)
        {
            // After our connection.close all other methods are discarded, as the specification
            // says. An acknowledgement must not count if the publish before it was discarded.
            AmqpMethod method = frame.Channel == 0 ? ArgumentReader.MethodOf(frame) : AmqpMethod.None;
            return method is not (AmqpMethod.ConnectionClose or AmqpMethod.ConnectionCloseOk) || HandleOwn(method);
        }

        if (frame.Channel == 0)
        {
            AmqpMethod method = ArgumentReader.MethodOf(frame);
            return method == AmqpMethod.ConnectionUpdateSecret ? await UpdateSecretAsync(frame) : HandleOwn(method);
        }

        if (!_channels.TryGetValue(frame.Channel, out AmqpChannel? channel))
        {
            Open(frame);
            return true;
        }

        if (_used.Count == 0 || _used[^1] != channel)
        {
            _used.Add(channel);
        }

        if (!await channel.HandleAsync(frame))
        {
            _channels.TryRemove(frame.Channel, out _);
            _shares.Channels.Remove(_session.Caller.Login);
            _listed?.SetChannels(_channels.Keys);
        }

        return true;
    }

    private bool HandleOwn(AmqpMethod method)
    {
        switch (method)
        {
            case AmqpMethod.ConnectionClose or AmqpMethod.ConnectionCloseOk:
                _lastMethod = method;
                return false;
            default:
                throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method} on channel 0") { Method = method };
        }
    }

    private async Task<bool> UpdateSecretAsync(Frame frame)
    {
        string secret = Encoding.UTF8.GetString(new ArgumentReader(frame.Payload[sizeof(uint)..]).LongBytes().Span);
        await _login!.UpdateSecretAsync(secret);
        _outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionUpdateSecretOk));
        return true;
    }

    private void Open(in Frame frame)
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

        if (_channels.Count >= _options.MaxChannels)
        {
            throw new AmqpException(ReplyCode.NotAllowed, $"{_options.MaxChannels} channels are open, the limit of a connection");
        }

        _shares.Channels.Add(_session.Caller.Login);
        var channel = new AmqpChannel(frame.Channel, _session);
        _channels[frame.Channel] = channel;
        _listed?.SetChannels(_channels.Keys);
        channel.Reply(AmqpMethod.ChannelOpenOk, writer => writer.Long(0));
    }

    /// <summary>
    /// A client that does not take its answers is not read, so that they stay few.
    /// </summary>
    private async Task OnReadAsync()
    {
        await SendCollectedAsync();
        if (_listed?.TakeChannelsToClose() is { } reasons)
        {
            await CloseChannelsAsync(reasons);
        }

        await _outbox.WhenSpaceAsync();
    }

    private async Task CloseChannelsAsync(IReadOnlyDictionary<ushort, string> reasons)
    {
        foreach ((ushort number, string reason) in reasons)
        {
            if (!_session.HasEnded && _channels.TryGetValue(number, out AmqpChannel? channel))
            {
                // Clients would take connection-forced (320) as the end of the whole connection.
                await channel.EndAsync();
                channel.Close(new AmqpException(ReplyCode.PreconditionFailed, reason), AmqpMethod.None);
            }
        }
    }

    private async ValueTask SendCollectedAsync()
    {
        foreach (AmqpChannel channel in _used)
        {
            await channel.SendCollectedAsync();
        }

        _used.Clear();
    }

    private void SetDeadline(int milliseconds) => _deadline.Change(milliseconds, Timeout.Infinite);

    private void Abort(string reason) => _client.Abort(new ConnectionAbortedException(reason));

    private void Fail(Exception defect)
    {
        Log.Defect(_logger, defect);
        Close(new AmqpException(ReplyCode.InternalError, "an internal error; see the log of the node"), AmqpMethod.None);
    }

    private void Close(AmqpException reason, AmqpMethod method)
    {
        if (_session.HasEnded)
        {
            return;
        }

        RefusalCounters.RecordAmqpError((int)reason.Code);
        _isClosedWithoutFault = reason.Code is ReplyCode.ConnectionForced or ReplyCode.ResourceError;
        _session.HasEnded = true;
        _closing = SendCloseAsync(reason, method);
    }

    /// <summary>
    /// A client that is asked to leave first gets the confirms of what it has published. Otherwise
    /// it would publish these messages again on another node.
    /// </summary>
    private async Task SendCloseAsync(AmqpException reason, AmqpMethod method)
    {
        long began = Stopwatch.GetTimestamp();
        while (reason.Code == ReplyCode.ConnectionForced && _channels.Any(open => open.Value.HasPendingConfirms)
            && Stopwatch.GetElapsedTime(began).TotalMilliseconds < _options.LastConfirmsMs)
        {
            await Task.Delay(ConfirmsPollMs);
        }

        SetDeadline(_options.LeaveMs);
        _outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionClose, writer =>
        {
            writer.Short((ushort)reason.Code);
            writer.ShortText(reason.ReplyText);
            writer.Long((uint)method);
        }));
    }

    private async Task EndAsync(Task sending)
    {
        await Task.WhenAll(_channels.Values.Select(channel => channel.EndWithConnectionAsync()));
        await _closing;
        bool wasTold = _session.HasEnded || _lastMethod == AmqpMethod.ConnectionClose;
        _session.HasEnded = true;
        bool isLost = _lastMethod == AmqpMethod.None && !_isClosedWithoutFault;
        if (isLost)
        {
            // The outbox first returns what it has not sent, so that no failure is counted for it.
            await Task.WhenAll(_channels.Values.Select(channel => channel.StopDeliveriesAsync()));
            SetDeadline(_options.LeaveMs);
            _outbox.Complete();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_listed is not null)
        {
            // One request returns the unsettled messages, and deletes the exclusive queues.
            var end = new EndSession(_session.Number, isLost);
            await _session.DoOrRepeatAsync(QueueRequest.Of(end));
        }

        if (_lastMethod == AmqpMethod.ConnectionClose)
        {
            _outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionCloseOk));
        }

        SetDeadline(_options.LeaveMs);
        _outbox.Complete();
        try
        {
            await sending;
            if (wasTold)
            {
                await WhenGoneAsync();
            }
        }
        catch (Exception gone) when (gone is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client has gone.
        }
    }

    /// <summary>
    /// Waits until the client, which knows that the connection is closed, has gone. If we went
    /// first while it still sends, it would get an error instead of our last method.
    /// </summary>
    private async Task WhenGoneAsync()
    {
        PipeReader input = _client.Transport.Input;
        ReadResult read;
        do
        {
            read = await input.ReadAsync();
            input.AdvanceTo(read.Buffer.End);
        }
        while (!read.IsCompleted);
    }

    /// <summary>
    /// Reads the contents of messages that have left memory. What has left its queue meanwhile is
    /// not sent.
    /// </summary>
    private async Task LoadAsync(List<ConsumerMessage> messages)
    {
        Delivery[] Find(QueueEngine state) =>
            [.. messages.Select(message => message.Delivery).Where(delivery => state.IsHeldBy(delivery))];

        ReadResult<IReadOnlyList<TakenMessage>> read;
        while ((read = await _queues.ReadMessagesAsync(Find, isLocal: true, CancellationToken.None)).Outcome
            != RequestOutcome.Replied && !_session.HasEnded)
        {
            await Task.Delay(ClientSession.RetryInterval);
        }

        IReadOnlyList<TakenMessage> found = read.Value ?? [];
        int next = 0;
        foreach (ConsumerMessage message in messages)
        {
            if (next < found.Count && found[next].Delivery == message.Delivery)
            {
                message.SetContent(found[next++].Content);
            }
        }
    }
}
