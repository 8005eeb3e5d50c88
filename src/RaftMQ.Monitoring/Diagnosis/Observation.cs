namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>The state of a node during one read on the replica's thread, which may have several <see cref="Steps"/>.</summary>
/// <param name="logTimeMs">The current log time, if known. The engine's clock stands still while the cluster is idle.</param>
/// <param name="findRefusals">See <see cref="NodeMonitor.RecentRefusals"/>.</param>
internal sealed class Observation(
    QueueEngine engine, long? logTimeMs, HistoryView history, StreamGaps gaps, RecentEvents recent,
    Func<ILookup<QueueName, ClientErrorReport>> findRefusals)
{
    /// <summary>Bounds the search for a similar name: about 3,000 ordinary routing keys.</summary>
    private const int MaxChoiceBytes = 64 * 1024;

    /// <summary>A pattern is compared after its wildcards were filled with the words of a key, so it counts as long.</summary>
    private const int BytesPerPattern = 255;

    private const int BytesPerName = 4;

    private const int MaxComparedHosts = 32;

    /// <summary>
    /// The most names that one observation compares in a virtual host to find typos. Further drops are checked in the next
    /// observation.
    /// </summary>
    private const int MaxComparisons = 1_000;

    /// <summary>The most queues, or keys without a route, of a virtual host among which a similar name is sought.</summary>
    private const int MaxCandidates = 32;

    private readonly Dictionary<KeyFlow, KeyFlow?> _successors = [];
    private readonly Dictionary<QueueName, KeyFlow?> _missedKeys = [];
    private readonly Dictionary<QueueName, QueueName?> _namesakes = [];
    private readonly Dictionary<QueueName, KeyFlow[]> _busyKeys = [];
    private readonly Dictionary<uint, KeyFlow[]> _unroutedKeys = [];
    private readonly Dictionary<uint, int> _comparisonsOfQueues = [];
    private ILookup<QueueName, ClientErrorReport>? _refusals;
    private readonly Dictionary<QueueName, Utf8Text[]> _choices = [];
    private Dictionary<uint, long>? _skipped;
    private Dictionary<uint, TrashInfo>? _changes;

    /// <summary>For each virtual host: how many names were compared to find typos.</summary>
    private readonly Dictionary<uint, int> _comparisons = [];

    public QueueEngine Engine => engine;

    public HistoryView History => history;

    public long NowMs => Math.Max(logTimeMs ?? 0, engine.LastTimeMs);

    /// <summary>See <see cref="StreamGaps"/>.</summary>
    public long SkippedIn(uint stream) => (_skipped ??= gaps.Recent().ToDictionary()).GetValueOrDefault(stream);

    /// <inheritdoc cref="QueueEngine.TrashOfChanges"/>
    public TrashInfo? ChangeThatDropped(uint queue) => (_changes ??= engine.TrashOfChanges()).GetValueOrDefault(queue);

    /// <inheritdoc cref="RecentEvents.Of"/>
    public JournalEvent[] RecentOf(QueueName subject) => recent.Of(subject, engine.Calendar.DateOf(NowMs));

    public ExchangeView ViewOf(QueueName exchange) => engine.ViewOf(exchange.VirtualHost, new(exchange.Utf8));

    /// <summary>The latest error of a client of a queue, with the number of all recent ones; null for none.</summary>
    public ClientErrorReport? ErrorOf(QueueName queue, Func<ClientErrorReport, bool> counts)
    {
        _refusals ??= findRefusals();
        if (!_refusals.Contains(queue))
        {
            return null;
        }

        ClientErrorReport[] errors = [.. _refusals[queue].Where(counts)];
        return errors is [] ? null : errors.MaxBy(each => each.LastMs)! with { Count = errors.Sum(each => each.Count) };
    }

    /// <inheritdoc cref="FlowRules.FindSuccessor"/>
    public KeyFlow? SuccessorOf(KeyFlow flow) =>
        _successors.TryGetValue(flow, out KeyFlow? known) ? known : _successors[flow] = FlowRules.FindSuccessor(this, flow);

    /// <inheritdoc cref="FlowRules.FindMissedKey"/>
    public KeyFlow? MissedKeyOf(in Facts q)
    {
        if (!q.Queue.AwaitsFirstMessage)
        {
            return null;
        }

        return _missedKeys.TryGetValue(q.Name, out KeyFlow? known) ? known : _missedKeys[q.Name] = FlowRules.FindMissedKey(q);
    }

    /// <summary>The keys of an exchange that have had many messages, and still have.</summary>
    public KeyFlow[] BusyKeysOf(QueueName exchange) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_busyKeys, exchange, out _) ??=
            [.. engine.Flows.KeysOf(exchange).Where(IsBusy)];

    /// <summary>Busy keys that reach no queue. The default exchange has a warning of its own.</summary>
    public KeyFlow[] UnroutedKeysOf(uint virtualHost) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_unroutedKeys, virtualHost, out _) ??=
        [
            .. engine.Flows.KeysOf(virtualHost).Where(flow => flow.Queues == 0 && IsBusy(flow) && !flow.Exchange.Utf8.IsEmpty)
                .Take(MaxCandidates),
        ];

    /// <summary>
    /// A queue whose consumer has never got a message, and whose name is a typo of this name, or is the same in another virtual
    /// host; null for none.
    /// </summary>
    public QueueName? WaitingNamesakeOf(QueueName queue)
    {
        if (!_namesakes.TryGetValue(queue, out QueueName? found))
        {
            QueueName[] candidates = [.. engine.QueuesAwaitingFirstMessage(queue.VirtualHost).Take(MaxCandidates)];
            IEnumerable<QueueName> similar = MayCompare(queue.VirtualHost, candidates.Length)
                ? candidates.Where(other => RouteHint.IsMisspelled($"{other}", $"{queue}")) : [];
            IEnumerable<QueueName> elsewhere = engine.HostsAwaitingFirstMessage().Take(MaxComparedHosts)
                .Select(host => queue with { VirtualHost = host })
                .Where(other => engine.ViewOf(other) is { AwaitsFirstMessage: true });
            _namesakes[queue] = found = similar.Concat(elsewhere).Select(other => (QueueName?)other).FirstOrDefault();
        }

        return found;
    }

    /// <summary>Counts comparisons of names for the queues of a virtual host. False if there have been too many.</summary>
    public bool MayCompare(uint virtualHost, int names) =>
        (CollectionsMarshal.GetValueRefOrAddDefault(_comparisonsOfQueues, virtualHost, out _) += names) <= MaxComparisons;

    /// <summary>The losses of the queues that were deleted lately.</summary>
    public IEnumerable<JournalEvent> RecentDeletions() => recent.All(engine.Calendar.DateOf(NowMs)).Where(each => each.What is
    {
        Kind: EventKind.Dropped, Reason: DropReason.QueueDeleted or DropReason.QueueExpired, Message.Entry: 0,
        Subject.IsOfExchange: false,
    });

    /// <summary>Whether a queue or an exchange seems to be meant to drop a message.</summary>
    public bool IsIntended(JournalEvent drop) => drop.What.Subject switch
    {
        { IsOfExchange: true } name => new Facts(this, engine.ViewOf(name.VirtualHost, new(name.Utf8))).IsIntended(drop),
        var name when engine.ViewOf(name) is { } queue => new Facts(this, queue).IsIntended(drop),
        _ => drop.What.IsRoutine,
    };

    /// <inheritdoc cref="RouteHint.IsNearMiss"/>
    public bool IsNearMiss(JournalEvent drop)
    {
        ref int comparisons = ref CollectionsMarshal.GetValueRefOrAddDefault(_comparisons, drop.What.Subject.VirtualHost, out _);
        if (drop.IsNearMiss is null && comparisons < MaxComparisons && HintFor(drop) is { } hint)
        {
            comparisons += hint.Comparisons;
            drop.IsNearMiss = hint.IsNearMiss;
        }

        return drop.IsNearMiss == true;
    }

    /// <summary>Another virtual host in which a queue of the same name has a consumer; null for none.</summary>
    public VirtualHostInfo? HostWithConsumerOf(QueueName queue) => engine.VirtualHosts().Take(MaxComparedHosts)
        .Where(host => host.Id != queue.VirtualHost && engine.CountsOf(queue with { VirtualHost = host.Id })?.Consumers > 0)
        .Select(host => (VirtualHostInfo?)host).FirstOrDefault();

    /// <summary>Why a drop had no route; null if it had another cause, or stands for several routing keys.</summary>
    public RouteHint? HintFor(JournalEvent drop) => drop.What switch
    {
        { Message.Entry: 0 } => null,
        { Reason: DropReason.DeadLetterLost, HadRoute: false } what =>
            HintFor(what.Subject.VirtualHost, new(what.Exchange, what.Target)),
        { Reason: DropReason.Unroutable or DropReason.Returned } what =>
            HintFor(what.Subject.VirtualHost, new(new(what.Subject.Utf8), what.RoutingKey), drop),
        _ => null,
    };

    public RouteHint HintFor(uint virtualHost, DeadLetterTarget route, JournalEvent? drop = null)
    {
        ExchangeView exchange = engine.ViewOf(virtualHost, route.Exchange);

        // All missing exchanges of a virtual host have the same choices.
        QueueName key = exchange.Exists ? exchange.Name : new(default, virtualHost);
        if (!_choices.TryGetValue(key, out Utf8Text[]? choices))
        {
            long bytes = 0;
            choices = [.. exchange.Choices.TakeWhile(each => (bytes += CostOf(each.Bytes.Span)) <= MaxChoiceBytes)];
            _choices.Add(key, choices);
        }

        return new RouteHint($"{route.Exchange}", exchange.Exists ? exchange.Type : null, $"{route.RoutingKey}", choices)
        {
            Headers = drop is { HasLargeHeaders: false } ? drop.Headers : null,
            HasLargeHeaders = drop?.HasLargeHeaders ?? false,
        };
    }

    private bool IsBusy(KeyFlow flow) => flow.Count >= KeyFlow.SteadyCount && NowMs - flow.LastMs < Streak.MaxPauseMs;

    private static int CostOf(ReadOnlySpan<byte> choice) =>
        Math.Max(choice.ContainsAny("*#"u8) ? BytesPerPattern : 0, BytesPerName + choice.Length);
}
