using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Queues;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Amqp.Connections;

/// <summary>An open connection, as the management API shows it.</summary>
internal sealed class ListedClient : IListedClient
{
    private static readonly IPEndPoint _unknown = new(IPAddress.None, 0);

    private readonly ClientSession _session;
    private readonly Handshake _handshake;
    private readonly PipeReader _input;
    private readonly ChannelTable _channels;
    private ImmutableDictionary<ushort, string>? _toClose;

    public ListedClient(ClientSession session, Handshake handshake, ConnectionContext client, ChannelTable channels)
    {
        (_session, _handshake, _input, _channels) = (session, handshake, client.Transport.Input, channels);
        Remote = client.RemoteEndPoint as IPEndPoint ?? _unknown;
        Local = client.LocalEndPoint as IPEndPoint ?? _unknown;
        Name = $"{Remote} -> {Local}";
        IsEncrypted = client.Features.Get<ITlsHandshakeFeature>() is not null;
    }

    public string Name { get; }

    public uint Session => _session.Number;

    public Caller Caller => _session.Caller;

    public string Mechanism => _handshake.Mechanism;

    public bool IsEncrypted { get; }

    public IPEndPoint Remote { get; }

    public IPEndPoint Local { get; }

    public VirtualHostInfo VirtualHost => _session.VirtualHost;

    public DateTimeOffset ConnectedAt { get; } = DateTimeOffset.UtcNow;

    public FieldTable Properties => _handshake.ClientProperties;

    public int HeartbeatSeconds => _handshake.HeartbeatSeconds;

    public int MaxFrameBytes => _session.MaxFrameBytes;

    public IReadOnlyList<int> Channels => [.. _channels.All.Select(channel => (int)channel.Number).Order()];

    public bool PublishesWithoutConfirms => _session.PublishesWithoutConfirms;

    public void Close(string reason) => _session.Close(new AmqpException(ReplyCode.ConnectionForced, reason));

    /// <summary>Only the reader of the frames may end a channel, so this wakes it.</summary>
    public bool CloseChannel(int number, string reason)
    {
        if (!Channels.Contains(number))
        {
            return false;
        }

        ImmutableInterlocked.Update(
            ref _toClose, asked => (asked ?? ImmutableDictionary<ushort, string>.Empty).SetItem((ushort)number, reason));
        _input.CancelPendingRead();
        return true;
    }

    /// <summary>The channels that an operator wants closed, and why; null for none.</summary>
    public ImmutableDictionary<ushort, string>? TakeChannelsToClose() => Interlocked.Exchange(ref _toClose, null);
}
