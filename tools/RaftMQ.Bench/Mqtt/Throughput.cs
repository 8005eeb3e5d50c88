using System.Buffers.Binary;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Mqtt;

/// <summary>Fan-in and fan-out: each subscriber receives the messages of all publishers.</summary>
internal sealed class Throughput
{
    private const int PayloadBytes = 100;
    private const double SilenceSeconds = 10;

    private readonly Fan _fan;
    private readonly MqttClient[] _publishers;
    private readonly byte[][] _packets;
    private readonly int[] _sequenceNumbers;

    /// <summary>Has the index of a publisher once for each free place in its window.</summary>
    private readonly Queue<int> _mayPublish = [];
    private long _published;
    private long _delivered;
    private long _repeated;

    private Throughput(Fan fan)
    {
        _fan = fan;
        int[] indexes = [.. Enumerable.Range(0, fan.Publishers)];
        _publishers =
            [.. indexes.Select(index => new MqttClient($"publisher-{index}") { Acked = () => _mayPublish.Enqueue(index) })];
        _packets = [.. indexes.Select(index => MqttClient.PublishPacket($"bench/{index}", PayloadBytes))];
        _sequenceNumbers = new int[fan.Publishers];
        foreach (int index in indexes.SelectMany(index => Enumerable.Repeat(index, fan.Window)))
        {
            _mayPublish.Enqueue(index);
        }
    }

    private long Undelivered => (_published * _fan.Subscribers) - _delivered;

    public static ThroughputResult Measure(Cluster cluster, Fan fan, double warmUpSeconds, double seconds) =>
        new Throughput(fan).Run(cluster, warmUpSeconds, seconds);

    private ThroughputResult Run(Cluster cluster, double warmUpSeconds, double seconds)
    {
        var meter = new NodeMeter(cluster, 0);
        using var fleet = new Fleet(cluster.MqttAddressOf(0));
        fleet.Connect([.. Enumerable.Range(0, _fan.Subscribers).Select(Subscriber), .. _publishers]);

        (double Time, long Delivered, double Broker, double Client) PublishFor(double duration)
        {
            fleet.RunUntil(
                () =>
                {
                    Publish();
                    return false;
                },
                duration);
            return (fleet.Seconds, _delivered, meter.ProcessorSeconds, Environment.CpuUsage.TotalTime.TotalSeconds);
        }

        var start = PublishFor(warmUpSeconds);
        var end = PublishFor(seconds);
        Drain(fleet);
        (double elapsed, long deliveries) = (end.Time - start.Time, end.Delivered - start.Delivered);
        return new ThroughputResult(
            DeliveriesPerSecond: deliveries / elapsed,
            BrokerMicroseconds: (end.Broker - start.Broker) * 1e6 / deliveries,
            ClientCores: (end.Client - start.Client) / elapsed,
            Lost: Undelivered,
            Repeated: _repeated,
            fleet.Disconnects);
    }

    private void Publish()
    {
        while (Undelivered < (long)_fan.Backlog * _fan.Subscribers && _mayPublish.TryDequeue(out int index))
        {
            Span<byte> payload = _publishers[index].Publish(_packets[index], PayloadBytes);
            BinaryPrimitives.WriteInt32LittleEndian(payload, index);
            BinaryPrimitives.WriteInt32LittleEndian(payload[4..], ++_sequenceNumbers[index]);
            _published++;
            if (_fan.Publishers > 1)
            {
                _publishers[index].Flush();
            }
        }

        // A single publisher sends its whole window in one write.
        _publishers[0].Flush();
    }

    private void Drain(Fleet fleet)
    {
        long before;
        do
        {
            before = _delivered;
        }
        while (Undelivered > 0 && fleet.RunUntil(() => _delivered > before, SilenceSeconds));
    }

    private MqttClient Subscriber(int index)
    {
        int[] lastSequenceNumbers = new int[_fan.Publishers];
        return new MqttClient($"subscriber-{index}")
        {
            Filter = "bench/+",
            Delivered = payload =>
            {
                ref int last = ref lastSequenceNumbers[BinaryPrimitives.ReadInt32LittleEndian(payload)];
                int sequenceNumber = BinaryPrimitives.ReadInt32LittleEndian(payload[4..]);
                if (sequenceNumber > last)
                {
                    last = sequenceNumber;
                    _delivered++;
                }
                else
                {
                    _repeated++;
                }
            },
        };
    }
}

/// <param name="Window">The unacked messages of each publisher.</param>
/// <param name="Backlog">The publishers pause while the average subscriber is this many messages behind.</param>
internal sealed record Fan(int Publishers, int Subscribers, int Window, int Backlog);

/// <param name="BrokerMicroseconds">The processor time of the broker for each delivery.</param>
/// <param name="Repeated">Deliveries that came twice or out of order.</param>
internal sealed record ThroughputResult(
    double DeliveriesPerSecond, double BrokerMicroseconds, double ClientCores, long Lost, long Repeated, int Disconnects);
