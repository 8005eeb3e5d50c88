using System.Diagnostics;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;

namespace RaftMQ.Amqp.Connections;

/// <summary>
/// Closes a connection from the side of the node. Any thread may call it. The client gets at most
/// one <c>connection.close</c>.
/// </summary>
internal sealed class ConnectionCloser : IDisposable
{
    private const int ConfirmsPollMs = 5;

    private readonly ClientSession _session;
    private readonly ChannelTable _channels;
    private readonly ConnectionContext _client;
    private readonly AmqpOptions _options;
    private readonly Lock _gate = new();

    /// <summary>Ends the connection of a client that takes too long to log in or to go.</summary>
    private readonly Timer _deadline;

    /// <summary>Ends when the node's <c>connection.close</c> is in the outbox.</summary>
    private Task _closing = Task.CompletedTask;
    private ReplyCode? _code;

    public ConnectionCloser(ClientSession session, ChannelTable channels, ConnectionContext client, AmqpOptions options)
    {
        (_session, _channels, _client, _options) = (session, channels, client, options);
        _deadline = new Timer(_ => Abort("the client took too long"), null, options.HandshakeMs, Timeout.Infinite);
    }

    public void Dispose() => _deadline.Dispose();

    /// <summary>The client has logged in, and may stay.</summary>
    public void OnOpened()
    {
        lock (_gate)
        {
            _deadline.Change(_session.HasEnded ? _options.LeaveMs : Timeout.Infinite, Timeout.Infinite);
        }
    }

    /// <summary>Gives the client <see cref="AmqpOptions.LeaveMs"/> from now to go.</summary>
    public void SetLeaveDeadline() => _deadline.Change(_options.LeaveMs, Timeout.Infinite);

    /// <summary>Closes the socket at once.</summary>
    public void Abort(string reason) => _client.Abort(new ConnectionAbortedException(reason));

    /// <summary>Tells the client that the connection is closed, and why.</summary>
    public void Close(AmqpException reason)
    {
        lock (_gate)
        {
            if (!_session.HasEnded)
            {
                RefusalCounters.RecordAmqpError((int)reason.Code);
                (_session.HasEnded, _code) = (true, reason.Code);
                _closing = SendCloseAsync(reason);
            }
        }
    }

    /// <summary>Ends the session. Later calls of <see cref="Close"/> do nothing.</summary>
    /// <returns>Why the node has closed the connection; null if it has not.</returns>
    public async Task<ReplyCode?> EndAsync()
    {
        lock (_gate)
        {
            _session.HasEnded = true;
        }

        await _closing;
        return _code;
    }

    /// <summary>
    /// A client that is asked to leave first gets the confirms of what it has published. Otherwise
    /// it would publish these messages again on another node.
    /// </summary>
    private async Task SendCloseAsync(AmqpException reason)
    {
        long began = Stopwatch.GetTimestamp();
        while (reason.Code == ReplyCode.ConnectionForced && _channels.All.Any(channel => channel.HasPendingConfirms)
            && !_session.IsCutOff && Stopwatch.GetElapsedTime(began).TotalMilliseconds < _options.LastConfirmsMs)
        {
            await Task.Delay(ConfirmsPollMs);
        }

        SetLeaveDeadline();
        _session.Outbox.Send(FrameWriter.Method(0, AmqpMethod.ConnectionClose, writer =>
        {
            writer.Short((ushort)reason.Code);
            writer.ShortText(reason.ReplyText);
            writer.Long((uint)reason.Method);
        }));
    }
}
