namespace RaftMQ.Conformance.Programs;

/// <summary>
/// The broker features that a generated program may use. Each program gets only a few features, so that these features interact
/// often within a few steps (Groce et al., "Swarm Testing", 2012).
/// </summary>
internal enum Feature
{
    Lengths, Bytes, Overflow, Times, Expiry, DeadLetters, Strategy, DeliveryLimit, Priorities, SingleActive,

    /// <summary>Each queue sends its dead letters to the next queue, and the last queue sends them to the first queue.</summary>
    DeadLetterRing,

    /// <summary>Settings whose effect a short program cannot observe.</summary>
    Inert,
    Policies, OperatorPolicies, Exchanges, Chains, Alternates, CarbonCopies, Mandatory, Properties, LargeBodies, Bursts,
    Confirms, Transactions, Consumers, CompetingConsumers, ConsumerPriorities, Prefetch, ChangingPrefetch, Recover,

    /// <summary>Several consumers on one channel, each with a prefetch of its own.</summary>
    MixedPrefetch,
    Hashes,

    /// <summary>Exclusive, auto-delete and server-named queues, and auto-delete exchanges.</summary>
    Lifetimes,
    Deletes, Closes, Redeclarations, Mistakes,
}

/// <summary>
/// Generates a test program from a seed. The program has declarations, random steps, a look at the management API, and at the end
/// one consumer for each queue to drain the queue. Any sequence of steps is a valid program, so the generator tracks the state of
/// the broker only roughly.
/// </summary>
internal sealed partial class Generator
{
    /// <summary>
    /// The channel for declarations and for most invalid requests. An error then closes only this channel, and the other channels
    /// keep their consumers.
    /// </summary>
    private const int Spare = 4;

    private readonly Random _random;
    private readonly HashSet<Feature> _features;
    private readonly List<Method> _steps = [];
    private readonly int[] _channels;
    private readonly List<(int Channel, string Tag, string Queue)> _consumers = [];

    /// <summary>Channels that may have unacknowledged messages.</summary>
    private readonly List<int> _holders = [];
    private readonly HashSet<int> _transactional = [];
    private readonly int _prefetch;
    private int _messages;

    private Generator(int seed)
    {
        // Scramble the seed, because Random gives similar sequences for neighbouring seeds.
        _random = new Random((int)((ulong)seed * 0x9E3779B97F4A7C15 >> 33));
        _features = [.. Enum.GetValues<Feature>().Where(feature => Chance(PercentOf(feature)))];
        Imply(Feature.Strategy, Feature.DeadLetters, Feature.Overflow);
        Imply(Feature.DeadLetterRing, Feature.DeadLetters, Pick(Feature.Lengths, Feature.Times, Feature.DeliveryLimit));
        Imply(Feature.Overflow, Pick(Feature.Lengths, Feature.Lengths, Feature.Bytes));
        Imply(Feature.Chains, Feature.Exchanges);
        Imply(Feature.Alternates, Feature.Exchanges);
        Imply(Feature.Hashes, Feature.Exchanges);
        Imply(Feature.ChangingPrefetch, Feature.Prefetch);
        Imply(Feature.MixedPrefetch, Feature.Consumers);
        foreach (Feature feature in (Feature[])[Feature.CompetingConsumers, Feature.ConsumerPriorities, Feature.SingleActive])
        {
            Imply(feature, Feature.Consumers);
        }

        Imply(Feature.Prefetch, Feature.Consumers);
        _channels = Pick<int[]>([1], [1, 2], [1, 3], [1, 2, 3]);
        _prefetch = Pick(1, 1, 2, 3);
        _quorumPercent = Has(Feature.Strategy) || Has(Feature.DeliveryLimit) ? Pick(100, 60)
            : Has(Feature.Priorities) ? 0 : Pick(0, 0, 0, 0, 100, 50);
    }

    /// <summary>Generates a program. The same seed always gives the same program.</summary>
    public static Recording Generate(int seed) => new($"{seed}", WithoutQuorumPriorities(new Generator(seed).Build()), []);

    /// <summary>
    /// Removes all priorities from a program that declares a quorum queue, because RaftMQ has the priorities of RabbitMQ 4.3. Any
    /// message may reach that queue, for example as a dead letter. No message is routed to the queues of invalid requests.
    /// </summary>
    private static List<Method> WithoutQuorumPriorities(List<Method> steps) =>
        steps.Exists(step => step.DeclaresQuorumQueue && !step.Queue.StartsWith("odd", StringComparison.Ordinal))
            ? steps.ConvertAll(step => step.Name == "basic.publish" ? step.With(step.Fields.Without("priority")) : step)
            : steps;

    private static int PercentOf(Feature feature) => feature switch
    {
        Feature.DeadLetters or Feature.Consumers or Feature.Confirms => 40,
        Feature.Exchanges or Feature.Policies or Feature.Closes or Feature.Mistakes or Feature.Deletes => 28,
        Feature.ChangingPrefetch or Feature.Strategy or Feature.CompetingConsumers or Feature.Expiry => 7,
        Feature.LargeBodies or Feature.OperatorPolicies or Feature.SingleActive or Feature.ConsumerPriorities => 11,
        Feature.DeliveryLimit or Feature.DeadLetterRing => 14,
        _ => 18,
    };

    private List<Method> Build()
    {
        DeclareAll();
        Array.ForEach(_channels, Prepare);
        for (int count = _random.Next(4); count > 0; count--)
        {
            Publish();
        }

        AddRandomSteps(Choices);
        Add(0, Method.QueueList);
        foreach (int channel in _channels)
        {
            Add(channel, "channel.close");
        }

        foreach (Method queue in _queues)
        {
            Add(Spare, $"basic.consume queue={NameOf(queue)} consumer-tag=drain-{NameOf(queue)} no-ack");
        }

        return _steps;
    }

    private void AddRandomSteps(Func<(int Weight, Action Add)[]> currentChoices)
    {
        for (int end = _steps.Count + _random.Next(12, 28); _steps.Count < end;)
        {
            AddOneOf(currentChoices());
        }
    }

    private void AddOneOf((int Weight, Action Add)[] choices)
    {
        int choice = _random.Next(choices.Sum(each => each.Weight));
        choices.First(each => (choice -= each.Weight) < 0).Add();
    }

    private (int Weight, Action Add)[] Choices() =>
    [
        (20, Publish),
        (Weight(Feature.Lengths, 4) + Weight(Feature.Bytes, 4) + Weight(Feature.Priorities, 4), Fill),
        (Weight(Feature.DeadLetters, 4) + Weight(Feature.DeadLetterRing, 5) + Weight(Feature.DeliveryLimit, 8), FailRepeatedly),
        (Has(Feature.Consumers) ? 3 : 10, Get),
        (_holders.Count > 0 ? 18 : 0, Settle),
        (Weight(Feature.Consumers, _consumers.Count == 0 ? 16 : 6), Consume),
        (Weight(Feature.MixedPrefetch, _consumers.Count < 2 ? 40 : 2), ConsumeWithOwnPrefetch),
        (Weight(Feature.MixedPrefetch, 10), Fill),
        (_consumers.Count > 0 ? 3 : 0, Cancel),
        (Weight(Feature.ChangingPrefetch, 4), ChangePrefetch),
        (Weight(Feature.Recover, _holders.Count > 0 ? 4 : 0), () => Add(Pick(_holders), "basic.recover requeue")),
        (_transactional.Count > 0 ? 12 : 0, EndTransaction),
        (Weight(Feature.Closes, _holders.Count > 0 ? 6 : 1), Close),
        (Weight(Feature.Deletes, 6), Delete),
        (Weight(Feature.Exchanges, 2), Bind),
        (Weight(Feature.Redeclarations, 7) + Weight(Feature.Deletes, 2) + Weight(Feature.Lifetimes, 2), Redeclare),
        (Weight(Feature.Policies, 4), () => ChangePolicy(Places.Policy)),
        (Weight(Feature.OperatorPolicies, 4), () => ChangePolicy(Places.OperatorPolicy)),
        (Weight(Feature.Mistakes, 10), MakeMistake),
        (Weight(Feature.Hashes, 2 + Weight(Feature.Mistakes, 5)), MakeHashMistake),
    ];

    /// <summary>Adds the steps that set up a new channel: transactions or confirms, and the prefetch.</summary>
    private void Prepare(int channel)
    {
        if (Has(Feature.Transactions) && (channel == 1 || Chance(30)))
        {
            _transactional.Add(channel);
            Add(channel, "tx.select");
        }
        else if (Has(Feature.Confirms) && Chance(85))
        {
            Add(channel, "confirm.select");
        }

        if (Has(Feature.Prefetch))
        {
            Add(channel, $"basic.qos prefetch-count={_prefetch}");
        }
    }

    private void Publish()
    {
        bool isDirect = _exchanges.Count == 0 || Chance(Has(Feature.Exchanges) ? 15 : 75);
        Publish(isDirect
            ? $"routing-key={(Chance(95) ? AnyQueue() : "missing")}"
            : $"exchange={(Chance(50) ? "e0" : AnyExchange())} "
                + $"routing-key={(Has(Feature.Chains) && Chance(60) ? "a" : AnyKey())}");
    }

    private void Fill()
    {
        string queue = AnyQueue();
        for (int count = Pick(2, 3, 4); count > 0; count--)
        {
            Publish($"routing-key={queue}");
        }
    }

    /// <summary>
    /// Adds steps that publish a message and reject it one or more times. The message is either requeued, or is received again
    /// from the next queue in the ring of dead-letter queues.
    /// </summary>
    private void FailRepeatedly()
    {
        (int channel, int index) = (Pick(_channels), Pick(0, _random.Next(_queues.Count)));
        bool requeues = Chance(Has(Feature.DeliveryLimit) ? 75 : 10);
        Publish($"routing-key={NameOf(_queues[index])}");
        for (int count = requeues || Has(Feature.DeadLetterRing) ? Pick(2, 3) : 1; count > 0; count--)
        {
            string queue = NameOf(_queues[index]);
            if (_consumers.FindIndex(consumer => consumer.Queue == queue) is >= 0 and var found)
            {
                channel = _consumers[found].Channel;
            }
            else
            {
                Add(channel, $"basic.get queue={queue}");
            }

            Add(channel, $"basic.{Word("nack reject")} pick=-1 {(requeues ? "requeue" : "")}");
            _steps.AddRange(_transactional.Contains(channel) ? [new Method(channel, "tx.commit", [])] : []);
            index = requeues ? index : (index + 1) % _queues.Count;
        }
    }

    private void Publish(string route)
    {
        string size = Has(Feature.LargeBodies) ? Maybe(50, $"size={Word("5000 30000 70000 140000")}")
            : Maybe(Feature.Bytes, 80, $"size={Word("0 4 5 10 10 15 26")}");
        string headers = string.Join(' ', MessageHeaders()).Trim();
        Add(Pick(_channels), string.Join(
            ' ',
            $"basic.publish {route} body=m{++_messages} {size}",
            Maybe(Feature.Mandatory, 70, "mandatory"),
            Maybe(Feature.Bursts, 40, $"copies={Word("2 3 5")}"),
            Maybe(Feature.Priorities, 80, $"priority={Word("0 1 2 3 4 5 9 16 17 31 200 255")}"),
            Maybe(Feature.Times, 30, $"expiration=\"{Word($"0 {Setting.ShortTimeMs} 3600000")}\""),
            Maybe(Feature.Properties, 60, $"delivery-mode={Word("1 2 2")}"),
            Maybe(Feature.Properties, 50, Pick(
                "content-type=text/plain content-encoding=utf-8", "correlation-id=c message-id=i reply-to=q0",
                "timestamp=1700000000 type=t app-id=p", "user-id=guest", "cluster-id=x", "headers={}", "message-id=\"\"")),
            headers.Length > 0 ? $"headers={{{headers}}}" : ""));
    }

    private string[] MessageHeaders() =>
    [
        _exchanges.Exists(exchange => exchange.Fields.Text("type") == "headers" || IsHash(exchange)) ? AnyHeaders() : "",
        Maybe(Feature.CarbonCopies, 50, $"CC=[{Pick(AnyKey(), AnyQueue())} {Maybe(40, AnyQueue())}]"),
        Maybe(Feature.CarbonCopies, 40, $"BCC=[{Pick(AnyKey(), AnyQueue(), "")} {Maybe(30, Pick(AnyKey(), "1"))}]"),
        Maybe(Feature.Properties, 35, Pick(
            "t={a=[1 x {b=null}] c=1.5} n=7:b", "when=1700000000:T", "x-custom=1:I", "x-delivery-count=7", "x-delay=3600000",
            "x-first-death-queue=old x-first-death-reason=expired x-first-death-exchange=old", "x-death=text",
            "x-death=[{count=3 exchange=\"\" queue=q0 reason=rejected routing-keys=[q0] time=1700000000:T}]")),
    ];

    private void Get()
    {
        int channel = Pick(_channels);
        string noAck = Maybe(15, "no-ack");
        Add(channel, $"basic.get queue={AnyQueue()} {noAck}");
        if (noAck == "")
        {
            _holders.Add(channel);
        }
    }

    private void Consume()
    {
        (int channel, string queue, string tag) = (Pick(_channels), AnyQueue(), $"c{_steps.Count}");
        bool mayShare = Has(Feature.CompetingConsumers) || Has(Feature.ConsumerPriorities) || Has(Feature.SingleActive);
        if (!mayShare && _consumers.Exists(consumer => consumer.Queue == queue))
        {
            Publish();
            return;
        }

        Add(channel, string.Join(
            ' ',
            $"basic.consume queue={queue} consumer-tag={tag}",
            Maybe(12, "no-ack"),
            Maybe(Feature.Lifetimes, 20, "exclusive"),
            Maybe(Feature.Inert, 30, Pick("no-local", "arguments={x-unknown=1}", "arguments={x-cancel-on-ha-failover}")),
            Maybe(Feature.ConsumerPriorities, 85, $"arguments={{x-priority={Word("-200 -1 0 1 2:I 5:b 200 300 70000")}}}")));
        _consumers.Add((channel, tag, queue));
        _holders.Add(channel);
    }

    /// <summary>Adds a consumer to the channel of the last consumer. <c>basic.qos</c> holds only for later consumers.</summary>
    private void ConsumeWithOwnPrefetch()
    {
        int channel = _consumers.Count > 0 ? _consumers[^1].Channel : Pick(_channels);
        (string queue, string tag) = (AnyQueue(), $"c{_steps.Count}");
        Add(channel, $"basic.qos prefetch-count={Word("0 1 1 2 2 3")}");
        Add(channel, $"basic.consume queue={queue} consumer-tag={tag}");
        _consumers.Add((channel, tag, queue));
        _holders.Add(channel);
    }

    private void Cancel()
    {
        (int Channel, string Tag, string Queue) consumer = Pick(_consumers);
        _consumers.Remove(consumer);
        Add(consumer.Channel, $"basic.cancel consumer-tag={consumer.Tag}");
    }

    private void Settle()
    {
        string which = $"pick={_random.Next(4)}";
        string many = Chance(_transactional.Count > 0 ? 50 : 30) ? Pick($"{which} multiple", "delivery-tag=0 multiple") : which;
        bool requeues = Chance(Has(Feature.DeliveryLimit) ? 85 : Has(Feature.DeadLetters) ? 30 : 65);
        string requeue = requeues ? "requeue" : "";
        Add(Pick(_holders), Pick($"basic.ack {many}", $"basic.nack {many} {requeue}", $"basic.reject {which} {requeue}"));
    }

    private void EndTransaction()
    {
        int channel = Pick([.. _transactional.Order()]);
        if (_holders.Contains(channel) && Chance(30))
        {
            Add(channel, $"basic.ack pick={_random.Next(3)} {Maybe(70, "multiple")}");
            Add(channel, "tx.rollback");
            Add(channel, $"basic.ack pick={_random.Next(3)} multiple");
        }

        Add(channel, Chance(80) ? "tx.commit" : "tx.rollback");
    }

    private void ChangePrefetch() =>
        Add(Pick(_channels), $"basic.qos prefetch-count={Word("0 1 2 3 65535")} {Maybe(35, "global")}");

    private void Close()
    {
        int channel = _holders.Count > 0 ? Pick(_holders) : Pick(_channels);
        string how = Pick("channel.close", "channel.close", "connection.close", "socket.kill", "socket.kill");
        Add(channel, how);
        foreach (int closed in _channels.Where(each => how == "channel.close" ? each == channel : each == 3 == (channel == 3)))
        {
            _consumers.RemoveAll(consumer => consumer.Channel == closed);
            _holders.RemoveAll(holder => holder == closed);
            _transactional.Remove(closed);
            Prepare(closed);
        }
    }

    private void Add(int channel, string step) => _steps.Add(Method.Parse($"{channel} {step}"));

    private bool Has(Feature feature) => _features.Contains(feature);

    private void Imply(Feature feature, params Feature[] needed) => _features.UnionWith(Has(feature) ? needed : []);

    private int Weight(Feature feature, int weight) => Has(feature) ? weight : 0;

    private bool Chance(int percent) => _random.Next(100) < percent;

    private string Maybe(int percent, string text) => Chance(percent) ? text : "";

    private string Maybe(Feature feature, int percent, string text) => Has(feature) ? Maybe(percent, text) : "";

    private T Pick<T>(params IReadOnlyList<T> choices) => choices[_random.Next(choices.Count)];

    private string Word(string words) => Pick<string>(words.Split(' '));
}
