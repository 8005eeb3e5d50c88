using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.DeadLetters;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// Chooses requests that declare, change and delete queues, policies and virtual hosts. No request affects the topic.
/// </summary>
/// <param name="queues">The work queues of the default virtual host.</param>
/// <param name="hasCircle">Whether the work queues have small length limits, and send their dead letters to each other.</param>
/// <param name="hasTypes">Whether most queues replace the presets by RabbitMQ's defaults, and may be quorum queues.</param>
internal sealed class TopologyMix(string[] queues, bool hasCircle, bool hasTypes)
{
    /// <summary>The virtual host that clients create and delete.</summary>
    public static readonly Utf8Text Host = Utf8Text.Of("h");

    private static readonly string[] Patterns = ["^tm", "ü$", "2$", "^v", "^s"];

    public bool HasTypes => hasTypes;

    /// <summary>Whether most queues have groups.</summary>
    public bool HasGroups { get; init; }

    /// <summary>The work queue that is declared as a stream, if any.</summary>
    public QueueName? Stream { get; init; }

    /// <summary>Returns a rare request that concerns a queue or its virtual host.</summary>
    public ClientRequest DrawChange(RandomSource random, QueueName queue, ReadOnlyMemory<byte> key) =>
        random.Below(14) switch
        {
            0 => ClientRequest.Of(new PurgeQueue(queue), key),
            1 => ClientRequest.Of(new DeleteQueue(queue) { IfEmpty = random.Percent(30) }, key),
            2 when random.Percent(25) => ClientRequest.Of(
                new ChangeQueue(queue, new SettingChanges())
                { Removed = [.. DrawChanges(random).Values.Select(each => each.Row.Setting)] },
                key),
            2 => ClientRequest.Of(new ChangeQueue(queue, DrawChanges(random)), key),
            3 or 4 or 5 => ClientRequest.Of(new RedriveQueue(queue) { ToSource = random.Percent(60) }, key),
            6 when random.Percent(30) => ClientRequest.Of(
                new DeletePolicy(queue.VirtualHost, DrawPolicyName(random)) { IsOperator = random.Percent(20) }, key),
            6 => ClientRequest.Of(new SetPolicy(DrawPolicy(random, queue.VirtualHost)), key),
            7 when random.Percent(30) => ClientRequest.Of(new DeleteVirtualHost(Host), key),
            7 when random.Percent(30) => ClientRequest.Of(new ChangeVirtualHostLimits(
                queue.VirtualHost, ResourceLimits.None.With(Resource.Bindings, random.Percent(50) ? random.Below(4) : null))),
            7 => ClientRequest.Of(new CreateVirtualHost(Host), key),
            _ => ExchangeMix.DrawChange(random, queue),
        };

    public DeclareQueue DrawQueue(RandomSource random, QueueName queue)
    {
        QueueSettings settings = DrawSettings(random);
        if (queue == Stream)
        {
            settings = EffectiveSettings.DefaultsOf(QueueType.Stream) with
            {
                TimeToLiveMs = settings.TimeToLiveMs,
                MaxMessages = settings.MaxMessages,
                MaxBytes = settings.MaxBytes,
            };
        }
        else if (hasCircle && Array.IndexOf(queues, queue.ToString()) is >= 0 and var place)
        {
            settings = settings with
            {
                DeadLetters = DeadLetterTarget.Queue(queues[place == 0 ? queues.Length - 1 : 0]),
                MaxMessages = random.Between(1, 3),
                TimeToLiveMs = random.Between(1, 200),
            };
        }

        return new DeclareQueue(queue, settings) { MustBeNew = random.Percent(50) };
    }

    /// <summary>
    /// Returns the declaration of a temporary queue. The queue is deleted after a short time without use, and may also be deleted
    /// with its session or its last consumer.
    /// </summary>
    public DeclareQueue DrawTemporaryQueue(RandomSource random, QueueName queue, uint session) => new(
        queue,
        DrawSettings(random) with { AutoDelete = random.Percent(40), ExpiresUnusedMs = random.Between(200, 1_000) },
        owner: random.Percent(60) ? session : 0);

    private static Utf8Text DrawPolicyName(RandomSource random) => Utf8Text.Of(random.Percent(50) ? "p" : "q");

    /// <summary>Returns a random policy, for a pattern or for the exact name of a work queue.</summary>
    private Policy DrawPolicy(RandomSource random, uint host)
    {
        string pattern = random.Percent(70) ? random.OneOf<string>(Patterns) : $"^{random.OneOf<string>(queues)}$";
        var head = new Policy(host, DrawPolicyName(random), Utf8Text.Of(pattern), random.Below(2), PolicyScope.Queues);
        if (random.Percent(60))
        {
            return head.Define(DrawChanges(random), out _)!;
        }

        FieldTable definition = FieldTable.Of([
            new(random.OneOf<string>(["max-length", "max-failures", "delivery-limit"]), (long)random.Between(1, 20)),
            new("overflow", random.OneOf<string>(["drop-head", "reject-publish"]))]);
        PolicyScope scope = random.OneOf<PolicyScope>([PolicyScope.All, PolicyScope.QuorumQueues, PolicyScope.ClassicQueues]);
        return (head with { IsOperator = random.Percent(30), Scope = scope }).Define(definition, out _)!;
    }

    private SettingChanges DrawChanges(RandomSource random) => random.Below(4) switch
    {
        0 => new SettingChanges().Set(QueueSetting.MaxMessages, random.Between(1, 20)),
        1 => new SettingChanges().Set(QueueSetting.TimeToLiveMs, random.Between(100, 5_000)),
        2 when HasGroups => new SettingChanges().Set(QueueSetting.MaxPerGroup, random.Below(4)),
        _ => new SettingChanges().Set(QueueSetting.MaxFailures, random.Below(5)),
    };

    private QueueSettings DrawSettings(RandomSource random)
    {
        QueueSettings settings = DrawOverrides(random);
        return !hasTypes || random.Percent(20) ? settings : settings with
        {
            Type = random.Percent(50) ? QueueType.Classic : QueueType.Quorum,
            CountedFailures = random.OneOf<FailureCounting>(Enum.GetValues<FailureCounting>()),
            DelayedReturns = random.OneOf<DelayedReturns>(Enum.GetValues<DelayedReturns>()),
            RetryFactor = random.Percent(50) ? 2 : null,
            DeadLetterStrategy = random.Percent(50) ? DeadLetterStrategy.AtMostOnce : DeadLetterStrategy.AtLeastOnce,
            Overflow = random.OneOf<QueueOverflow>(Enum.GetValues<QueueOverflow>()),
            DeadLetters = random.Percent(30) ? new(Utf8Text.Of("amq.headers"), null) : settings.DeadLetters,
            IsolatePoison = false,
            AllOrNone = false,
            MaxParked = random.Between(1, 5),
        };
    }

    private QueueSettings DrawOverrides(RandomSource random) => QueueSettings.Default with
    {
        MaxFailures = random.Below(6),
        RetryDelayMs = random.Percent(50) ? 0 : random.Between(1, 500),
        MaxRetryDelayMs = 1_000,
        TimeToLiveMs = random.Percent(10) ? random.Between(100, 5_000) : null,
        MaxPriority = random.Below(4),
        DeduplicationWindowMs = random.Percent(30) ? random.Between(100, 10_000) : 0,
        MaxMessages = random.Percent(25) ? random.OneOf<long>([1, 2, 5, 20]) : null,
        MaxBytes = random.Percent(10) ? random.OneOf<long>([20, 100, 2_000]) : null,
        Overflow = random.Percent(35) ? QueueOverflow.Reject : QueueOverflow.DropOldest,
        DeadLetters = random.Percent(50) ? DrawDeadLetters(random) : null,
        SingleActiveConsumer = random.Percent(10),
        AutoDelete = random.Percent(10),
        ExpiresUnusedMs = random.Percent(10) ? random.Between(100, 5_000) : 0,
        MaxPerGroup = HasGroups ? random.OneOf<int>([0, 1, 1, 1, 3]) : 0,
        GroupByRoutingKey = HasGroups && random.Percent(50),
    };

    private DeadLetterTarget DrawDeadLetters(RandomSource random) => random.Percent(70)
        ? DeadLetterTarget.Queue(random.OneOf<string>(queues))
        : new DeadLetterTarget(ExchangeMix.DrawExchange(random), random.Percent(50) ? Utf8Text.Of("a.b") : null);
}
