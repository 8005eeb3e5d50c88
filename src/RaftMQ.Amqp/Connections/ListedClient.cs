using Microsoft.AspNetCore.Connections.Features;
using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp.Connections;

/// <summary>An open connection, as the management API shows it.</summary>
internal sealed class ListedClient(AmqpConnection connection, Handshake handshake, ConnectionContext socket) : IListedClient
{
    private static readonly IPEndPoint Unknown = new(IPAddress.None, 0);

    public string Name => field ??= $"{Remote} -> {Local}";

    public string Protocol => connection.Protocol;

    public uint Session => connection.Session.Id;

    public Caller Caller => connection.Session.Caller;

    public ClientLabel? Label => connection.Label;

    public bool WaitsForNode => connection.WaitsForNode;

    public IEnumerable<ReaderProgress> StreamReaders =>
        connection.Channels.Open.SelectMany(channel => channel.Settlements.StreamReaders);

    public string Mechanism => handshake.Mechanism;

    public bool IsEncrypted { get; } = socket.Features.Get<ITlsHandshakeFeature>() is not null;

    public IPEndPoint Remote { get; } = socket.RemoteEndPoint as IPEndPoint ?? Unknown;

    public IPEndPoint Local { get; } = socket.LocalEndPoint as IPEndPoint ?? Unknown;

    public VirtualHostInfo VirtualHost => connection.Session.VirtualHost;

    public DateTimeOffset ConnectedAt { get; } = connection.Clock.GetUtcNow();

    public FieldTable Properties => handshake.ClientProperties;

    public int HeartbeatSeconds => handshake.HeartbeatSeconds;

    public int MaxFrameBytes => connection.MaxFrameBytes;

    public IReadOnlyList<int> Channels => [.. connection.Channels.Open.Select(channel => (int)channel.Number).Order()];

    public bool PublishesWithoutConfirms => connection.PublishesWithoutConfirms;

    public (double Published, double Delivered) Rates => connection.Traffic.Rates;

    public ChannelDetails? DescribeChannel(int number) => connection.Channels.Find(number)?.Describe();

    public IEnumerable<ConsumerDetails> ConsumersOf(int channel, uint fromId) =>
        connection.Channels.Find(channel)?.DescribeConsumers(fromId) ?? [];

    public void Close(string reason) =>
        connection.Close(new AmqpException(ReplyCode.ConnectionForced, reason) { IsRoutine = true });

    public bool CloseChannel(int number, string reason) => connection.Channels.RequestClose(number, reason, isRoutine: true);
}
