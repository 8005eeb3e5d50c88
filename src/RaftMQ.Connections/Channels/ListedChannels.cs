using RaftMQ.Broker.Streams;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Connections.Channels;

/// <summary>An open connection with channels, as the management API shows it.</summary>
public sealed class ListedChannels<TChannel>(
    ChannelConnection<TChannel> connection, string mechanism, FieldTable properties, int heartbeatSeconds)
    : ListedConnection(connection), IListedChannels
    where TChannel : ClientChannel
{
    private readonly ChannelConnection<TChannel> _connection = connection;

    public override string Mechanism => mechanism;

    public override FieldTable Properties => properties;

    public override int HeartbeatSeconds => heartbeatSeconds;

    public override int MaxFrameBytes => _connection.MaxFrameBytes;

    public override int OpenChannels => _connection.Channels.Open.Count;

    public override bool PublishesWithoutConfirms => _connection.PublishesWithoutConfirms;

    IReadOnlyList<int> IListedChannels.Numbers => [.. _connection.Channels.Open.Select(channel => (int)channel.Number).Order()];

    IEnumerable<ReaderProgress> IListedChannels.StreamReaders =>
        _connection.Channels.Open.SelectMany(channel => channel.Settlements.StreamReaders);

    public override Task<T> UseChannelsAsync<T>(Func<IListedChannels, T> use) =>
        _connection.EnterAsync(() => Task.FromResult(use(this)));

    ChannelDetails? IListedChannels.DescribeChannel(int number) => _connection.Channels.Find(number)?.Describe();

    IEnumerable<ConsumerDetails> IListedChannels.ConsumersOf(int channel, uint fromId) =>
        _connection.Channels.Find(channel)?.DescribeConsumers(fromId) ?? [];

    IEnumerable<LinkDetails> IListedChannels.LinksOf(int channel, uint fromHandle) =>
        _connection.Channels.Find(channel)?.DescribeLinks(fromHandle) ?? [];

    bool IListedChannels.CloseChannel(int number, string reason) =>
        _connection.Channels.RequestClose(number, new ChannelCloseReason(reason, IsRoutine: true));
}
