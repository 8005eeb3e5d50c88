using System.Globalization;
using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.State;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// An MQTT client together with its connection in a node. The device publishes the numbers 1, 2, 3… with QoS 2, and subscribes to
/// them and to its own wills. It must get each number once and in order, and each will at most once (I28). After a request
/// without a reply the device connects again, so that request may reach the log after those of the next connection. The
/// device also subscribes to its readings from time to time. These have QoS 0, and go through any node.
/// </summary>
internal sealed class SimulatedDevice(SimulatedCluster cluster, int id, RandomSource random)
{
    private const int PacketIds = 2;
    private const string WillPrefix = "will ";
    private const long ExpiryMs = 1_000L * 24 * 60 * 60 * 1_000;

    private readonly QueueName _queue = MqttQueues.SessionOf($"d{id}", virtualHost: 0);
    private readonly Utf8Text _filter = Utf8Text.Of($"d{id}/#");

    private readonly Utf8Text _readings = Utf8Text.Of($"readings{id}");

    /// <summary>The packet ids of the received messages whose PUBREL is missing.</summary>
    private readonly HashSet<ushort> _unreleased = [];
    private readonly HashSet<string> _wills = [];
    private Connection? _connection;

    /// <summary>The request that waits for its reply, and what a successful reply causes.</summary>
    private (ClientRequest Request, Action OnDone)? _asked;
    private bool _hasSession;
    private bool _hasFilter;

    /// <summary>The last number for which the device has got PUBREC.</summary>
    private int _recorded;

    /// <summary>The last number for which the device has got PUBCOMP.</summary>
    private int _completed;
    private int _received;

    /// <summary>The node of the connection; 0 if the device is not connected.</summary>
    public int Node => _connection is { Process: var process } && process.Node.Process == process ? process.Node.Id : 0;

    /// <summary>Returns the next request for a node.</summary>
    public ClientRequest Next(SimulatedProcess process)
    {
        _asked = _connection is { Consumer.End: null } open && open.Process == process && !random.Percent(3)
            ? NextOf(open)
            : Connect(process);
        return _asked.Value.Request;
    }

    /// <summary>Returns a publish with QoS 0.</summary>
    public ClientRequest NextReading()
    {
        var list = new RequestList();
        Utf8Text body = Utf8Text.Of($"reading {cluster.Clients.NextNumber()}");
        list.Add(new Publish(new MessageContent(MqttTopics.Exchange.Bytes, _readings.Bytes, body.Bytes)) { MayBePartial = true });
        return new ClientRequest(QueueRequest.Of(list) with { IsBestEffort = true });
    }

    /// <summary>Called when any request of the client has ended.</summary>
    /// <param name="refusal">Of the reply, if there is one.</param>
    public void OnEnded(ClientRequest request, Ending ending, Refusal refusal)
    {
        if (_asked is not var (asked, onDone) || !ReferenceEquals(asked, request))
        {
            return;
        }

        _asked = null;
        if (ending == Ending.Replied && refusal == Refusal.None)
        {
            onDone();
        }
        else if ((ending != Ending.Replied && !IsBestEffort(request)) || refusal == Refusal.Locked)
        {
            _connection = null;
        }
    }

    private static ushort PacketIdOf(int number) => (ushort)(1 + (number % PacketIds));

    private (ClientRequest, Action) Connect(SimulatedProcess process)
    {
        _connection = null;
        uint session = (uint)cluster.Clients.NextNumber();
        var outbox = new SimulatedOutbox(cluster, process);
        var consumer = new SimulatedConsumer(cluster, process.Node, session, session, outbox)
        {
            EarlyDeliveries = EarlyDeliveries.Transient,
        };
        var claim = new ClaimQueue(_queue, session, Consumer: session, Prefetch: 1 + random.Below(3))
        {
            ExpiryMs = ExpiryMs,
            MaxMessages = int.MaxValue,
            ArrivedMs = process.Replica.Now.Milliseconds,
            Will = random.Percent(50) ? Message("state", $"{WillPrefix}{session}") : null,
            WillDelayMs = random.Percent(70) ? 0 : random.Between(1, 2_000),
        };
        return (ClientRequest.Of(claim) with { Consumer = consumer }, () => OnConnected(new(process, consumer, outbox)));
    }

    private void OnConnected(Connection connection)
    {
        _connection = connection;
        SessionInfo? session = connection.Process.Replica.Machine.FindSession(_queue);
        Array.ForEach(session?.UncompletedIds ?? [], connection.ToRelease.Enqueue);
        cluster.Situations.CountIf(_hasSession && (_recorded > _completed || _unreleased.Count > 0), Situation.Qos2Resumed);
        _hasSession = true;
        RequireNothingLost();
    }

    private (ClientRequest, Action) NextOf(Connection connection)
    {
        uint session = connection.Consumer.Session;
        QueueEngine machine = connection.Process.Replica.Machine;
        connection.Consumer.RequireDeliveries();
        connection.Outbox.Send(random.Below(3)).ForEach(delivery => Receive(connection, delivery));
        return random.Below(100) switch
        {
            _ when !_hasFilter => Ask(new ChangeFilter(_queue, session, new(_filter, Qos: 2)), () => _hasFilter = true),
            < 2 => Ask(new EndSession(session), () => _connection = null),
            < 3 => Ask(new SettlePackets(session) { WithdrawsWill = true }, () => { }),
            < 5 => Ask(new ChangeFilter(_queue, session, new(_filter, Qos: 2)) { Retained = RetainHandling.Always }, () => { }),
            < 10 => Ask(WithKey(), () => { }),
            < 15 => Ask(new ChangeFilter(_queue, session, new(_readings, Qos: 0)) { Removes = random.Percent(40) }, () => { }),
            < 50 when machine.ScanStateOf(_queue) != ScanState.Finished =>
                Ask(new ScanRetained(session) { IsForFullDisk = random.Percent(50) }, () => { }),
            < 50 when connection.ToAccept.Count > 0 => AcceptReadings(connection),
            < 70 when connection.ToRelease.Count + connection.ToRecord.Count > 0 => Acknowledge(connection),
            _ when _recorded > _completed => Ask(
                new SettlePackets(session) { Released = [PacketIdOf(_recorded)] }, () => _completed++),
            _ => Ask(
                Message("numbers", $"{_recorded + 1}") with { Session = session, PacketId = PacketIdOf(_recorded + 1) },
                () => _recorded++),
        };
    }

    private static (ClientRequest, Action) Ask<T>(in T operation, Action onDone)
        where T : IOperation => (ClientRequest.Of(operation), onDone);

    /// <summary>Sends PUBCOMP for each PUBREL of the node, and PUBREC for each delivery.</summary>
    private (ClientRequest, Action) Acknowledge(Connection connection)
    {
        var settle = new SettlePackets(connection.Consumer.Session)
        {
            Completed = [.. connection.ToRelease],
            Received = [.. connection.ToRecord],
        };
        _unreleased.ExceptWith(connection.ToRelease);
        connection.ToRelease.Clear();
        connection.ToRecord.Clear();
        return Ask(settle, () => settle.Received.ToList()
            .ForEach(receipt => connection.ToRelease.Enqueue(SettlePackets.PacketIdOf(receipt.Position))));
    }

    private static bool IsBestEffort(ClientRequest request) =>
        request.Request is PublishListRequest { IsBestEffort: true } or SettleRequest { IsBestEffort: true };

    private (ClientRequest, Action) AcceptReadings(Connection connection)
    {
        var receipts = ReceiptList.Of([.. connection.ToAccept.Select(each => ReceivedMessage.ReceiptOf(each))]);
        SettleRequest settle = QueueRequest.Of(new Settle(connection.ToAccept[0].Queue, SettleOutcome.Accept, receipts));
        connection.ToAccept.Clear();
        return (new ClientRequest(settle with { IsBestEffort = true, MayLinger = random.Percent(20) }), () => { });
    }

    private void Receive(Connection connection, in Delivery delivery)
    {
        // Retained messages have lower positions than the messages that are newer than their subscription.
        if (delivery.Position < connection.LastPosition && delivery.Message.DeliveryCount == 1)
        {
            cluster.Findings.Report("I28", $"device {id} gets a message after a newer one: {delivery}");
        }

        connection.LastPosition = delivery.Position;
        if (delivery.Origin?.RoutingKey == _readings)
        {
            connection.ToAccept.Add(delivery);
            return;
        }

        connection.ToRecord.Add(new Receipt(delivery.Position, delivery.Message.DeliveryCount));

        // Other queues get the messages, too, and may send them back as dead letters.
        if (!_unreleased.Add(SettlePackets.PacketIdOf(delivery.Position))
            || delivery.Origin is { IsRetainedCopy: true } or { Deaths.Count: > 0 })
        {
            return;
        }

        cluster.Findings.Checks++;
        string body = BodyOf(connection.Process.Node, delivery.Message);
        if (body.StartsWith(WillPrefix, StringComparison.Ordinal) ? !_wills.Add(body) : body != $"{++_received}")
        {
            cluster.Findings.Report("I28", $"device {id} gets \"{body}\" twice or out of order, as its message {_received}");
        }
    }

    /// <summary>Checks that the session has each number that the broker has recorded and the device has not received.</summary>
    private void RequireNothingLost()
    {
        cluster.Findings.Checks++;
        SimulatedNode node = _connection!.Process.Node;
        IEnumerable<string> waiting = _connection.Process.Replica.Machine.Messages(_queue)
            .Select(stored => BodyOf(node, stored.Message));
        if (Enumerable.Range(_received + 1, Math.Max(0, _recorded - _received))
            .Select(number => number.ToString(CultureInfo.InvariantCulture)).Except(waiting).FirstOrDefault() is { } lost)
        {
            cluster.Findings.Report("I28", $"the session of device {id} has lost the message \"{lost}\"");
        }
    }

    private string BodyOf(SimulatedNode node, in Message message) =>
        Encoding.UTF8.GetString(MessageContent.Of(cluster.Model.Outputs.PayloadAt(node, message.Entry), message).Body.Span);

    /// <summary>Each attempt has its own message id, because the checks of the log tell publishes apart by their bytes.</summary>
    private Publish Message(string topic, string body)
    {
        var properties = new MessageProperties { DeliveryMode = 2, MessageId = $"{cluster.Clients.NextNumber()}" };
        var content = new MessageContent(MqttTopics.Exchange.Bytes, Utf8Text.Of($"d{id}.{topic}").Bytes, Utf8Text.Of(body).Bytes);
        return new Publish(content with { Properties = properties.Encode() })
        {
            MayBePartial = true,
            Retains = random.Percent(30),
        };
    }

    /// <summary>A message for a work queue that replaces or cancels an earlier one.</summary>
    private Publish WithKey()
    {
        QueueName queue = cluster.Clients.Requests.DrawWorkQueue(random);
        return new Publish(MessageContent.For(queue, Utf8Text.Of($"keyed {cluster.Clients.NextNumber()}").Bytes))
        {
            VirtualHost = queue.VirtualHost,
            Key = new MessageKey(Utf8Text.Of("k"), User: 1),
            Cancels = random.Percent(20),
            DelayMs = random.Percent(50) ? random.Between(1, 2_000) : 0,
        };
    }

    private sealed record Connection(SimulatedProcess Process, SimulatedConsumer Consumer, SimulatedOutbox Outbox)
    {
        public ulong LastPosition { get; set; }

        /// <summary>The deliveries with QoS 0 that the node has sent, and has not recorded.</summary>
        public List<Delivery> ToAccept { get; } = [];

        /// <summary>The deliveries for which the device owes PUBREC.</summary>
        public List<Receipt> ToRecord { get; } = [];

        /// <summary>The packet ids for which the node owes PUBREL.</summary>
        public Queue<ushort> ToRelease { get; } = new();
    }
}
