using RaftMQ.NodeSimulation.Clients.Mqtt;

namespace RaftMQ.NodeSimulation.Roles;

/// <summary>
/// A device that publishes and subscribes with MQTT. A persistent one continues each open step after a reconnect.
/// </summary>
internal sealed class Device(World world, string id) : Actor(world)
{
    private const int MaxInFlight = 8, FirstError = 0x80;

    private readonly MqttLogin _login = new(id, IsVersion5: world.Random.Percent(50)) { IsPersistent = world.Random.Percent(65) };
    private readonly int _subscriptionQos = world.Random.OneOf([0, 1, 2, 2]);
    private readonly int _receiveMaximum = world.Random.OneOf([1, 3, 100]);
    private readonly int _publishesPercent = world.Random.OneOf([0, 50, 95]);

    /// <summary>The publishes with QoS 1 or 2 that are not complete, in their order.</summary>
    private readonly List<Outgoing> _outgoing = [];

    private readonly List<(MqttConnection Connection, SentMessage Will)> _wills = [];
    private readonly List<MqttConnection> _abandoned = [];
    private DeviceSession? _session;
    private MqttConnection? _connection;
    private int _lastId;

    /// <summary>Whether the node executes a DISCONNECT before the CONNECT that the device sends later.</summary>
    private bool IsAlwaysRead => World.Plan is { Nodes: 1, Limited: null };

    public override async Task RunAsync()
    {
        int attempts = 0;
        while (attempts < LastAttempts && await FindNodeAsync() is { } machine)
        {
            attempts += World.Phase == Phase.Traffic ? 0 : 1;
            MqttConnection connection = Connect(machine);
            if (await connection.OpenAsync())
            {
                await UseAsync(connection, _session!);

                // The next CONNECT must not overtake the DISCONNECT on the network.
                while (connection is { HasSaidGoodbye: true, IsSending: true })
                {
                    await World.SleepMicrosecondsAsync(50);
                }
            }
            else
            {
                await connection.CloseAsync();
                await BackOffAsync();
            }
        }
    }

    public override void CheckIdle()
    {
        if (_connection is { IsOpen: true, IsSilent: false, HasSession: not null })
        {
            _session!.CheckComplete();
            World.Require(
                _abandoned.TrueForAll(old => old.HasEnded), Rule.MqttSession, "a takeover leaves the old connection", id);
        }
    }

    public override void CheckEnd()
    {
        foreach ((MqttConnection connection, SentMessage will) in _wills.Where(each => each.Connection.HasSession is not null))
        {
            World.Situations.CountIf(will.Deliveries.Count > 0, Situation.WillPublished);
            if (!connection.HasSaidGoodbye)
            {
                World.Require(will.Deliveries.Count > 0, Rule.MqttSession, "a will is not published", (connection, will));
            }
            else if (!World.HasHadFault && connection is { MayBeSentAway: false, HasDroppedBytes: false }
                && (connection == _connection || IsAlwaysRead))
            {
                World.Require(will.Deliveries.Count == 0, Rule.MqttSession, "a will follows DISCONNECT", (connection, will));
            }
        }
    }

    private MqttConnection Connect(Machine machine)
    {
        SentMessage? will = Random.Percent(40)
            ? World.Ledger.OnPublish(World.Topology.ToWills, new object(), 4, _login.IsVersion5)
            : null;
        var connection = new MqttConnection(World, machine, _login with
        {
            ReceiveMaximum = _login.IsVersion5 ? _receiveMaximum : ushort.MaxValue,
            Will = will is null ? null : new PublishPacket(will.Route.Topic!, will.Content, Qos: 1, Id: 0),
        });
        if (will is not null)
        {
            _wills.Add((connection, will));
        }

        _connection = connection;
        connection.OnAccepted = () => Resume(connection);
        return connection;
    }

    private void Resume(MqttConnection connection)
    {
        if (!_login.IsPersistent || _session is not null)
        {
            World.Require(connection.HasSession == _login.IsPersistent, Rule.MqttSession, "session present is wrong", connection);
        }

        if (!_login.IsPersistent || _session is null)
        {
            _session = new DeviceSession(World, $"{id} of {connection}", _subscriptionQos);
            _outgoing.Clear();
        }

        _session.Connections++;
        _ = new Receiver(World, connection, _session, ThinkAsync);
        World.Situations.CountIf(
            _session.HasUnreleased || _outgoing.Exists(each => each.Packet.Qos == 2), Situation.DeviceResumedQos2);
        foreach (Outgoing outgoing in _outgoing)
        {
            outgoing.Message.MayBeDuplicated |= outgoing.Packet.Qos == 1;
            Send(connection, outgoing, isRepeated: true);
        }
    }

    private async Task UseAsync(MqttConnection connection, DeviceSession session)
    {
        while (connection.IsOpen && World.IsBusy)
        {
            string topic = World.OneOf(World.Topology.Topics).Topic!;
            if (_outgoing.Count < MaxInFlight && Random.Percent(_publishesPercent))
            {
                Publish(connection, session);
                await connection.UntilAsync(() => _outgoing.Count < MaxInFlight);
            }
            else if (!session.IsSubscribed(topic) || Sometimes(5))
            {
                await ChangeFilterAsync(connection, session, topic);
            }

            if (Sometimes(2))
            {
                await connection.CloseAsync();
                return;
            }

            await World.SleepMicrosecondsAsync(Random.Exponential(1_000 * World.Plan.PauseMs));
            if (Sometimes(2) && connection.IsOpen)
            {
                World.Situations.Count(Situation.DeviceTakenOver);
                connection.Abandon();
                _abandoned.Add(connection);
                return;
            }
        }

        await connection.UntilAsync(() => false);
    }

    private async Task ChangeFilterAsync(MqttConnection connection, DeviceSession session, string topic)
    {
        bool subscribes = !session.IsSubscribed(topic) || Random.Percent(30);
        Action onConfirmed = subscribes ? session.OnSubscribe(topic) : session.OnUnsubscribe(topic);
        string filter = topic.EndsWith('0') ? topic : topic.Replace("t/", "+/", StringComparison.Ordinal);
        if (await connection.ChangeFilterAsync(filter, subscribes ? _subscriptionQos : null))
        {
            onConfirmed();
        }
    }

    private void Publish(MqttConnection connection, DeviceSession session)
    {
        int qos = Random.Below(3);
        Route route = World.OneOf(World.Topology.Topics);
        object publisher = (qos == 0 ? connection : (object)session, qos);
        SentMessage message = World.Ledger.OnPublish(route, publisher, DrawBytes(), _login.IsVersion5 && Random.Percent(50));
        message.Qos = qos;

        // Use few ids, so that they are used again soon.
        do
        {
            _lastId = (_lastId % (2 * MaxInFlight)) + 1;
        }
        while (_outgoing.Exists(each => each.Packet.Id == _lastId));

        var outgoing = new Outgoing(message, new PublishPacket(route.Topic!, message.Content, qos, _lastId));
        if (qos > 0)
        {
            _outgoing.Add(outgoing);
        }

        Send(connection, outgoing, isRepeated: false);
    }

    private void Send(MqttConnection connection, Outgoing outgoing, bool isRepeated)
    {
        if (outgoing.IsReceived)
        {
            connection.Release(outgoing.Packet.Id, _ => _outgoing.Remove(outgoing));
            return;
        }

        connection.Publish(outgoing.Packet with { IsDuplicate = isRepeated }, reason =>
        {
            Outgoing oldest = _outgoing.First(each => each.Packet.Qos == outgoing.Packet.Qos && !each.IsReceived);
            World.Require(oldest == outgoing, Rule.Order, "an acknowledgement overtakes an earlier one", outgoing.Message);
            bool isExpected = reason == 0 || (reason >= FirstError && connection.MayBeSentAway);
            World.Require(isExpected, Rule.Routing, $"a publish gets the reason code {reason}", outgoing.Message);
            if (reason < FirstError)
            {
                World.Ledger.OnConfirmed(outgoing.Message);
            }

            if (reason < FirstError && outgoing.Packet.Qos == 2)
            {
                Send(connection, outgoing, isRepeated: false);
            }
            else
            {
                _outgoing.Remove(outgoing);
            }
        });
    }

    private sealed record Outgoing(SentMessage Message, PublishPacket Packet)
    {
        public bool IsReceived => Message.State == PublishState.Confirmed;
    }

    /// <summary>Acknowledges the deliveries of one connection in their order, and checks the receive maximum.</summary>
    private sealed class Receiver
    {
        private readonly World _world;
        private readonly MqttConnection _connection;
        private readonly DeviceSession _session;
        private readonly Queue<PublishPacket> _inbox = [];
        private readonly HashSet<int> _inFlight = [];

        public Receiver(World world, MqttConnection connection, DeviceSession session, Func<Task> think)
        {
            _world = world;
            _connection = connection;
            _session = session;
            connection.OnPublish = OnPublish;
            connection.OnRelease = OnRelease;
            world.Spawn(AcknowledgeAsync(think));
        }

        private void OnPublish(PublishPacket packet)
        {
            _session.OnPublish(_connection, packet);
            if (packet.Qos > 0)
            {
                _inbox.Enqueue(packet);
                _inFlight.Add(packet.Id);
                int spare = _connection.Login.ReceiveMaximum - _inFlight.Count;
                _world.Situations.CountIf(spare == 0, Situation.ReceiveMaximumReached);
                _world.Require(spare >= 0, Rule.FlowControl, "the receive maximum is exceeded", _connection);
            }
        }

        private void OnRelease(int id)
        {
            _world.Require(_inbox.All(packet => packet.Id != id), Rule.MqttSession, "PUBREL precedes PUBREC", _connection);
            _session.OnReleased(id);
            _inFlight.Remove(id);
            _connection.Acknowledge(Packet.PubComp, id);
        }

        private async Task AcknowledgeAsync(Func<Task> think)
        {
            while (true)
            {
                await _connection.UntilAsync(() => _inbox.Count > 0);
                await think();
                if (!_connection.IsOpen || _connection.IsAbandoned || _connection.IsSilent)
                {
                    return;
                }

                PublishPacket packet = _inbox.Dequeue();
                _session.OnAcknowledged(packet.Id);
                _connection.Acknowledge(packet.Qos == 1 ? Packet.PubAck : Packet.PubRec, packet.Id);
                if (packet.Qos == 1)
                {
                    _inFlight.Remove(packet.Id);
                }
            }
        }
    }
}
