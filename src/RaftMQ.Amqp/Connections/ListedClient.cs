using RaftMQ.Broker.Streams;

namespace RaftMQ.Amqp.Connections;

/// <summary>An open connection, as the management API shows it.</summary>
internal sealed class ListedClient(AmqpConnection connection, Handshake handshake) : ListedConnection(connection)
{
    private readonly AmqpConnection _connection = connection;

    public override IEnumerable<ReaderProgress> StreamReaders =>
        _connection.Channels.Open.SelectMany(channel => channel.Settlements.StreamReaders);

    public override string Mechanism => handshake.Mechanism;

    public override FieldTable Properties => handshake.ClientProperties;

    public override int HeartbeatSeconds => handshake.HeartbeatSeconds;

    public override int MaxFrameBytes => _connection.MaxFrameBytes;

    public override IReadOnlyList<int> Channels => [.. _connection.Channels.Open.Select(channel => (int)channel.Number).Order()];

    public override bool PublishesWithoutConfirms => _connection.PublishesWithoutConfirms;

    public override ChannelDetails? DescribeChannel(int number) => _connection.Channels.Find(number)?.Describe();

    public override IEnumerable<ConsumerDetails> ConsumersOf(int channel, uint fromId) =>
        _connection.Channels.Find(channel)?.DescribeConsumers(fromId) ?? [];

    public override bool CloseChannel(int number, string reason) =>
        _connection.Channels.RequestClose(number, new ChannelCloseReason(reason, IsRoutine: true));
}
