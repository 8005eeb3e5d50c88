using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using RaftMQ.Amqp.Wire;
using RaftMQ.Node;
using RaftMQ.Node.Connections;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Connections;

/// <summary>One client, from its first byte to its last.</summary>
internal sealed class AmqpConnection : IDisposable
{
    private static readonly byte[] ProtocolHeader = [(byte)'A', (byte)'M', (byte)'Q', (byte)'P', 0, 0, 9, 1];

    private readonly AmqpOptions _options;
    private readonly ConnectionContext _client;
    private readonly NodeShares _shares;
    private readonly ILogger _logger;
    private readonly ClientMemory.Account _memory;
    private readonly Outbox _outbox;
    private readonly ClientSession _session;
    private readonly FrameReader _frames;
    private readonly ChannelTable _channels;
    private readonly ConnectionCloser _closer;
    private ListedClient? _listed;
    private LoginWatch? _login;

    /// <summary>The method with which the client has ended the connection, if any.</summary>
    private AmqpMethod _lastMethod;

    public AmqpConnection(
        IQueueService queues, AmqpOptions options, ConnectionContext client, NodeShares shares, ILogger logger)
    {
        (_options, _client, _shares, _logger) = (options, client, shares, logger);
        _memory = new ClientMemory.Account(shares.Memory, OnEvicted);
        _outbox = new Outbox(_memory);
        _session = new ClientSession(queues, _outbox, shares, options.Ids)
        {
            Close = Close,
            Fail = Fail,
            WarnOfNoConfirms = () => shares.Unconfirmed.Warn(_listed!, logger),
            Memory = _memory,
        };
        _frames = new FrameReader(client.Transport.Input, _session);
        _channels = new ChannelTable(_session, options.MaxChannels);
        _closer = new ConnectionCloser(_session, _channels, client, options);
        _session.Pause.SocketClosed = client.ConnectionClosed;
        _session.Pause.SendSettlements = _channels.SendSettlements;
    }

    public void Dispose()
    {
        _closer.Dispose();
        _memory.Dispose();
        _session.ReleaseIds();
        _login?.Dispose();
    }

    /// <summary>Serves the client until it has gone.</summary>
    /// <param name="stopping">The node accepts no clients any more.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        Task sending = SendAsync();
        using CancellationTokenRegistration stop = stopping.Register(() => Close(Refusals.Of(RequestOutcome.Stopping)));
        try
        {
            if (await IsAmqpAsync() && await _session.ReachesLeaderAsync())
            {
                await ServeAsync();
            }
        }
        catch (AmqpException wrong)
        {
            Close(wrong);
        }
        catch (LoginRefusedException refused)
        {
            if (refused.WantsReason)
            {
                Close(new AmqpException(ReplyCode.AccessRefused, refused.Message));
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
            await _outbox.RunAsync(_client.Transport.Output, new DeliveryContents(_session).LoadAsync, _closer.Abort);
        }
        catch (Exception defect) when (defect is not (IOException or OperationCanceledException))
        {
            Log.Defect(_logger, defect);
            _closer.Abort("an internal error");
        }
    }

    private async Task ServeAsync()
    {
        var handshake = new Handshake(_session, _options, _shares.Access, _frames, _client);
        await handshake.RunAsync();
        using CancellationTokenRegistration cutOff = _session.CloseWhenCutOff();
        await _shares.Limits.AddAsync(_session, Resource.Connections);
        _login = new LoginWatch(_session, _shares.Access);
        _client.Features.Get<UnfinishedHandshakes.Entry>()?.Dispose();
        _outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionOpenOk, writer => writer.Octet(0)));
        _closer.OnOpened();
        _listed = new ListedClient(_session, handshake, _client, _channels);
        _options.Clients.Add(_listed);
        using var ended = new CancellationTokenSource();
        Task heartbeat = new Heartbeats(_frames, _outbox, () => _closer.Abort("the client was silent for two heartbeats"))
            .RunAsync(handshake.HeartbeatSeconds, ended.Token);
        Task timeouts = ConsumerTimeouts.RunAsync(_session, _channels, _listed, ended.Token);
        using var slowPublishes = new SlowPublishes(_frames, _session, _channels, _options.PublishMs);
        try
        {
            await _frames.RunAsync(HandleAsync, OnReadAsync);
        }
        finally
        {
            _options.Clients.Remove(_listed);
            await ended.CancelAsync();
            await Task.WhenAll(heartbeat, timeouts);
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

        await _channels.HandleAsync(frame);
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

    /// <summary>
    /// A client that does not take its answers is not read, so that they stay few.
    /// </summary>
    private async Task OnReadAsync()
    {
        await _channels.SendCollectedAsync();
        if (_listed?.TakeChannelsToClose() is { } reasons)
        {
            await _channels.CloseAsync(reasons);
        }

        await _outbox.WhenSpaceAsync();
    }

    private void Close(AmqpException reason) => _closer.Close(reason);

    /// <summary>A client that does not read cannot get the reason, and would keep its memory until the deadline.</summary>
    private void OnEvicted()
    {
        Close(_memory.Refusal());
        Log.Evicted(_logger, _client.RemoteEndPoint, _session.Caller.Login.User, _options.MaxMemoryBytes);
        _client.Transport.Input.CancelPendingRead();
        if (_memory.BlockedSince != 0)
        {
            _closer.Abort("the client did not read, and its memory was needed");
        }
    }

    private void Fail(Exception defect)
    {
        Log.Defect(_logger, defect);
        Close(new AmqpException(ReplyCode.InternalError, "an internal error; see the log of the node"));
    }

    private async Task EndAsync(Task sending)
    {
        if (_login is not null)
        {
            // Before connection.close-ok, so that a client at its limit can connect again at once.
            _shares.Limits.Remove(_session, Resource.Connections);
            _shares.Limits.Remove(_session, Resource.Channels, _channels.All.Count());
        }

        await Task.WhenAll(_channels.All.Select(channel => channel.EndWithConnectionAsync()));
        ReplyCode? closedWith = await _closer.EndAsync();
        bool wasTold = closedWith is not null || _lastMethod == AmqpMethod.ConnectionClose;

        // These two codes are no fault of the client.
        bool isLost = _lastMethod == AmqpMethod.None && closedWith is not (ReplyCode.ConnectionForced or ReplyCode.ResourceError);
        if (isLost)
        {
            // The outbox first returns what it has not sent, so that no failure is counted for it.
            await Task.WhenAll(_channels.All.Select(channel => channel.StopDeliveriesAsync()));
            _closer.SetLeaveDeadline();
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

        _closer.SetLeaveDeadline();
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
}
