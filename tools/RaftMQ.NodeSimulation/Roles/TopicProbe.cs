using RaftMQ.NodeSimulation.Clients.Mqtt;

namespace RaftMQ.NodeSimulation.Roles;

/// <summary>
/// The only client of some MQTT topics. It subscribes with wildcards and options, publishes, retains and reconnects, one thing at
/// a time. So a small model says exactly what it must receive. A session keeps its order, so a surplus message is noticed when
/// the next one is due.
/// </summary>
internal sealed class TopicProbe(World world) : Actor(world)
{
    private const int NoLocal = 4, RetainAsPublished = 8, NoRetained = 32, NoSubscribers = 0x10, FirstError = 0x80;

    private const string Shared = "$share/group/";

    private static readonly string[] Topics = ["a", "b", "a/b", "a/b/c", "a.b"];
    private static readonly string[] Filters = ["#", "+", "a", "a/#", "+/b", "a/+/c", "a.b"];

    /// <summary>The subscription options of each filter. The lowest two bits are the QoS.</summary>
    private readonly SortedDictionary<string, int> _filters = new(StringComparer.Ordinal);

    /// <summary>The retained messages of all rounds.</summary>
    private readonly SortedDictionary<string, PublishPacket> _retained = new(StringComparer.Ordinal);

    /// <summary>The topics whose last publish was not confirmed.</summary>
    private readonly HashSet<string> _uncertainTopics = [];

    private readonly List<PublishPacket> _expected = [];
    private MqttConnection? _connection;
    private string _prefix = "";

    public override async Task RunAsync()
    {
        while (World.IsBusy)
        {
            // A broken connection leaves the state unknown, so each round has new topics and a new client id.
            _prefix = $"p{World.Stamp()}";
            _filters.Clear();
            _expected.Clear();
            var login = new MqttLogin(_prefix, IsVersion5: Random.Percent(60)) { IsPersistent = true };
            bool hasSession = false;
            while (await ConnectAsync(login, hasSession) is { } connection && await UseAsync(connection))
            {
                hasSession = login.IsPersistent;
                if (login is { IsPersistent: true, ExpirySeconds: 1 })
                {
                    await World.SleepAsync(3_000);
                    hasSession = false;
                }

                uint expirySeconds = login.IsVersion5 && !World.HasHadFault && Random.Percent(20) ? 1u : 3_600u;
                login = login with { IsPersistent = Random.Percent(70), ExpirySeconds = expirySeconds };
                hasSession &= login.IsPersistent;
            }

            await BackOffAsync();
        }

        await ReadRetainedWithQos0Async();
    }

    public override void CheckIdle() => World.Require(
        _expected.Count == 0 || _connection is not { IsOpen: true },
        Rule.Model, "a subscriber lacks a message", _expected.FirstOrDefault());

    private static bool Matches(ReadOnlySpan<string> filter, ReadOnlySpan<string> topic) => filter switch
    {
        ["#"] => true,
        [] => topic.IsEmpty,
        _ => !topic.IsEmpty && (filter[0] == "+" || filter[0] == topic[0]) && Matches(filter[1..], topic[1..]),
    };

    private static bool Matches(string filter, string topic) => Matches(filter.Split('/'), topic.Split('/'));

    private async Task<MqttConnection?> ConnectAsync(MqttLogin login, bool hasSession)
    {
        if (!World.IsBusy || await FindNodeAsync() is not { } machine)
        {
            return null;
        }

        var connection = new MqttConnection(World, machine, login);
        connection.OnPublish = packet => OnPublish(connection, packet, qos: 1);
        connection.OnRelease = id => connection.Acknowledge(Packet.PubComp, id);
        _connection = connection;
        if (!await connection.OpenAsync())
        {
            await connection.CloseAsync();
            return null;
        }

        // A fault can postpone the end of a session.
        if (connection.HasSession == true && !hasSession && login.IsPersistent && World.HasHadFault)
        {
            await connection.CloseAsync();
            return null;
        }

        World.Require(connection.HasSession == hasSession, Rule.Model, "session present is wrong", connection);
        if (!hasSession)
        {
            _filters.Clear();
        }

        return connection;
    }

    /// <summary>
    /// QoS 0 promises no delivery during a fault or at a limit. Afterwards, a new subscriber must get the retained messages of
    /// all rounds, also those that are older than the node's process.
    /// </summary>
    private async Task ReadRetainedWithQos0Async()
    {
        while (World.Phase < Phase.Unlimited)
        {
            await World.SleepAsync(1_000);
        }

        if (World.Plan.IsMemoryScarce || await FindNodeAsync() is not { } machine)
        {
            return;
        }

        string[] topics = [.. _retained.Keys.Where(topic => !_uncertainTopics.Contains(topic)).Take(4)];
        var connection = new MqttConnection(World, machine, new MqttLogin($"p{World.Stamp()}", IsVersion5: Random.Percent(60)));
        connection.OnPublish = packet => OnPublish(connection, packet, qos: 0);
        _connection = connection;
        _expected.Clear();
        await connection.OpenAsync();
        foreach (string topic in topics.TakeWhile(_ => connection.IsOpen))
        {
            PublishPacket retained = _retained[topic];
            _expected.Add(connection.Login.IsVersion5 ? retained : retained with { Content = new(retained.Content.Body) });
            await connection.ChangeFilterAsync(topic, options: 0);
        }
    }

    /// <returns>Whether the connection has ended as planned.</returns>
    private async Task<bool> UseAsync(MqttConnection connection)
    {
        for (int step = Random.Below(30); step > 0 && connection.IsOpen && World.IsBusy; step--)
        {
            bool isDone = await (Random.Percent(35) ? ChangeFilterAsync(connection) : PublishAsync(connection));
            await connection.UntilAsync(() => _expected.Count == 0 || !connection.IsOpen || !isDone);
            if (!isDone)
            {
                await connection.CloseAsync();
            }

            await ThinkAsync();
        }

        bool isPlanned = connection is { IsOpen: true, IsSilent: false };
        await connection.CloseAsync();
        return isPlanned;
    }

    private async Task<bool> ChangeFilterAsync(MqttConnection connection)
    {
        bool isShared = Random.Percent(15);
        string filter = isShared ? $"{Shared}{_prefix}/a" : $"{_prefix}/{World.OneOf(Filters)}";
        if (Random.Percent(30))
        {
            _filters.Remove(filter);
            return await connection.ChangeFilterAsync(filter, null);
        }

        // QoS 0 promises no delivery, so the model would not know what to wait for.
        int options = isShared ? 1 : 1 + Random.Below(2);
        options |= connection.Login.IsVersion5 && !isShared ? Random.OneOf([0, 0, NoLocal, RetainAsPublished, NoRetained]) : 0;
        PublishPacket[] matching =
            [.. _retained.Values.Where(each => (options & NoRetained) == 0 && Matches(filter, each.Topic))];

        // The standard does not say whether No Local also holds for the client's own retained messages.
        options &= matching.Length > 0 ? ~NoLocal : ~0;
        _filters[filter] = options;
        foreach (PublishPacket retained in matching)
        {
            World.Situations.Count(Situation.RetainedReceived);
            _expected.Add(retained);
        }

        return await connection.ChangeFilterAsync(filter, options);
    }

    private async Task<bool> PublishAsync(MqttConnection connection)
    {
        string topic = $"{_prefix}/{World.OneOf(Topics)}";
        bool retains = Random.Percent(40);
        Content content = retains && Random.Percent(30)
            ? new Content([])
            : Content.Of((int)World.Stamp(), DrawBytes(), connection.Login.IsVersion5);
        var packet = new PublishPacket(topic, content, Qos: 1, Id: 1) { IsRetained = retains };
        int[] matching =
            [.. _filters.Where(each => Matches(each.Key, topic) && (each.Value & NoLocal) == 0).Select(each => each.Value)];
        if (matching.Length > 0)
        {
            _expected.Add(
                packet with { IsRetained = retains && Array.Exists(matching, options => (options & RetainAsPublished) != 0) });
        }

        if (_filters.ContainsKey(Shared + topic))
        {
            _expected.Add(packet with { IsRetained = false });
        }

        if (retains && content.Body.Length == 0)
        {
            _retained.Remove(topic);
        }
        else if (retains)
        {
            _retained[topic] = packet;
        }

        int? reason = null;
        _uncertainTopics.Add(topic);
        connection.Publish(packet, code => reason = code);
        await connection.UntilAsync(() => reason is not null || !connection.IsOpen);
        World.Require(reason != NoSubscribers || matching.Length == 0, Rule.Model, "a publish finds no subscriber", packet);
        return reason < FirstError && _uncertainTopics.Remove(topic);
    }

    private void OnPublish(MqttConnection connection, PublishPacket packet, int qos)
    {
        World.Require(packet.Qos == qos, Rule.Model, "a message has a wrong QoS", packet);
        if (qos > 0)
        {
            connection.Acknowledge(Packet.PubAck, packet.Id);
        }

        // The acknowledgements of the last connection may have been late.
        if (!packet.IsDuplicate)
        {
            int place = _expected.FindIndex(each => each.Topic == packet.Topic && each.IsRetained == packet.IsRetained
                && each.Content.Body.AsSpan().SequenceEqual(packet.Content.Body)
                && each.Content == packet.Content with { Body = each.Content.Body });
            World.Require(place >= 0, Rule.Model, "a subscriber gets an unexpected message", (connection, packet));
            _expected.RemoveRange(Math.Max(0, place), place < 0 ? 0 : 1);
        }
    }
}
