namespace RaftMQ.Queues.Previews;

/// <summary>The definitions, the message counters and the trash of an engine before a change.</summary>
internal sealed class Baseline(QueueEngine engine)
{
    private static readonly Departure[] Drops =
        [.. Enum.GetValues<Departure>().Except([Departure.Accepted, Departure.DeadLettered, Departure.Moved])];

    private readonly Dictionary<Queue, QueueBefore> _queues = QueuesOf(engine).ToDictionary(
        queue => queue, queue => new QueueBefore(queue.ToInfo(), queue.Counts.DeadLetters, queue.Offsets, Refuses(queue)));

    private readonly Dictionary<uint, (TrashInfo Info, long Messages)> _trash = KeptIn(engine)
        .ToDictionary(entry => entry.Id, entry => (engine.FindTrash(entry.Id)!, entry.Queue!.Messages.Count));

    private readonly HashSet<uint> _fullHosts = [.. FullHostsOf(engine.State)];
    private readonly ExchangeInfo[] _exchanges = [.. ExchangesOf(engine)];
    private readonly BindingInfo[] _bindings = [.. engine.Bindings()];
    private readonly Policy[] _policies = [.. engine.Policies()];
    private readonly VirtualHostList _hosts = engine.VirtualHosts();
    private readonly Accounts _accounts = engine.Accounts;
    private readonly EngineLimits _limits = engine.Limits;

    public Effects CompareWith(QueueEngine after)
    {
        HashSet<Queue> existing = [.. QueuesOf(after)];
        TrashEntry[] kept = [.. KeptIn(after)];
        Removal[] added = [.. kept.Where(entry => !_trash.ContainsKey(entry.Id)).Select(entry => entry.Removal)];
        ILookup<uint, long> trashed = kept.ToLookup(
            entry => entry.Removal.QueueId, entry => entry.Queue!.Messages.Count - _trash.GetValueOrDefault(entry.Id).Messages);
        List<Difference<Policy>> policies =
            Difference.Between(_policies, after.Policies(), each => (each.VirtualHost, each.Name, each.IsOperator));
        return new Effects
        {
            Queues =
            [
                .. _queues.Keys.Union(existing)
                    .Select(each => EffectOn(each, existing.Contains(each), trashed[each.Id].Sum(), after.LastTimeMs))
                    .Where(HasEffect),
            ],
            Exchanges = Difference.Between(_exchanges, ExchangesOf(after), each => (each.VirtualHost, each.Name)),
            Bindings = Difference.Between(_bindings, after.Bindings(), each => each.Id),
            Policies = policies,
            Outranked = policies is [{ After: { } policy }]
                ? OutrankedMatchesOf(policy, existing, after.Limits.MaxWorkPerRequest)
                : [],
            Offsets = [.. existing.SelectMany(OffsetsOf)],
            ErasedTrash = [.. ErasedIn(after)],
            RestorableObjects = added.Where(each => each is { IsOfWholeQueue: true, DeletedHost: null })
                .Select(each => each.Queue).ToHashSet(),
            RestorableHosts = added.Select(each => each.DeletedHost).OfType<uint>().ToHashSet(),
            FullHosts = [.. FullHostsOf(after.State).Except(_fullHosts)],
            VirtualHosts = (_hosts, after.VirtualHosts()),
            Accounts = (_accounts, after.Accounts),
            Limits = (_limits, after.Limits),
        };
    }

    private static IEnumerable<Queue> QueuesOf(QueueEngine engine) =>
        engine.State.Queues.InOrder.Where(queue => queue.Traits.IsListed || queue.IsDelayQueue);

    /// <summary>The change itself does not match these names, so its limit of work does not cover them.</summary>
    private static List<OutrankedMatch>? OutrankedMatchesOf(Policy policy, IEnumerable<Queue> queues, long maxSteps)
    {
        List<OutrankedMatch> matches = [];
        long steps = 0;
        foreach (Queue queue in queues.Where(queue => queue.Name.VirtualHost == policy.VirtualHost))
        {
            Policy? winner = policy.IsOperator ? queue.Layers.OperatorPolicy : queue.Layers.Policy;
            if (winner is not null && winner.Name != policy.Name
                && policy.Matches(RabbitKey.TargetOf(queue.Settings.Type), new Utf8Text(queue.Name.Utf8), ref steps))
            {
                matches.Add(new OutrankedMatch(queue.Name, queue.OwningUser, winner.Name));
            }

            if (steps > maxSteps)
            {
                return null;
            }
        }

        return matches;
    }

    private static IEnumerable<TrashEntry> KeptIn(QueueEngine engine) =>
        engine.State.Trash.InOrder.Where(entry => entry.Queue is not null);

    /// <summary>Without the counts, which are no part of a definition.</summary>
    private static IEnumerable<ExchangeInfo> ExchangesOf(QueueEngine engine) =>
        engine.Exchanges().Select(exchange => exchange with { Bindings = 0, Messages = 0 });

    private static bool Refuses(Queue queue) => queue.RefusingLimit(bodyLength: 1, planned: default) != QueueSetting.None;

    /// <summary>The virtual hosts in which even the smallest message finds no space.</summary>
    private static IEnumerable<uint> FullHostsOf(EngineState state) =>
        from host in state.VirtualHosts.States
        where !host.Info.IsDeleted && new Space(state).Check(host, copies: 1, bytes: 1, Footprint.Message).IsRefused
        select host.Id;

    private static bool HasEffect(QueueEffect effect) =>
        effect is not { Dropped: 0, DeadLettered: 0, Before: { } before, After: { } after }
        || before.Settings != after.Settings || !before.Layers.Overrides.Equals(after.Layers.Overrides)
        || before.Policy != after.Policy || before.OperatorPolicy != after.OperatorPolicy;

    private static long ExpiryOf(QueueSettings settings) =>
        settings.ExpiresUnusedMs > 0 ? settings.ExpiresUnusedMs : long.MaxValue;

    private static long? OverdueWaitOf(Queue queue, QueueSettings before, long nowMs)
    {
        bool isShorter = queue.Settings.TimeToLiveMs < (before.TimeToLiveMs ?? long.MaxValue);
        if (!isShorter || !queue.Messages.TryGetHead(out StoredMessage head))
        {
            return null;
        }

        long waitMs = nowMs - head.Message.PublishedMs;
        return waitMs > queue.Settings.TimeToLiveMs ? waitMs : null;
    }

    /// <summary>The entry of a deleted virtual host stands for those of its queues, as long as it is erased with them.</summary>
    private IEnumerable<TrashInfo> ErasedIn(QueueEngine after)
    {
        TrashInfo[] erased =
            [.. _trash.Values.Select(each => each.Info).Where(each => after.State.Trash.Find(each.Id)?.Queue is null)];
        HashSet<uint> erasedHosts = [.. erased.Select(each => each.Removal.DeletedHost).OfType<uint>()];
        return erased.Where(each => !erasedHosts.Contains(each.Removal.Queue.VirtualHost));
    }

    /// <param name="trashed">The messages of the queue that the trash has gained.</param>
    private QueueEffect EffectOn(Queue queue, bool exists, long trashed, long nowMs)
    {
        (QueueInfo? before, long waited, _, bool hasRefused) = _queues.GetValueOrDefault(queue);
        (QueueCounters was, QueueCounters now) = (before?.Counters ?? default, queue.Counters);
        long dropped = Drops.Sum(why => now[why] - was[why]);
        long sent = now[Departure.DeadLettered] - was[Departure.DeadLettered];

        // The counters of a deleted queue do not include the messages that were deleted with it, so those are added here.
        QueueEffect effect = exists
            ? new QueueEffect(before, queue.ToInfo(), dropped, Math.Max(0, sent + queue.Counts.DeadLetters - waited))
            : new QueueEffect(before, null, dropped + now.Published - now.Departed, sent);
        effect = effect with { Permanent = effect.Dropped - trashed };
        if (!exists || before is null)
        {
            return effect;
        }

        bool expiresSooner = queue.UnusedAtMs != long.MaxValue && ExpiryOf(queue.Settings) < ExpiryOf(before.Settings);
        bool becomesAutoDelete = queue.Settings.AutoDelete && !before.Settings.AutoDelete;
        return effect with
        {
            BecomesAutoDelete = becomesAutoDelete,
            Expiring = expiresSooner || becomesAutoDelete ? now.Published - now.Departed : 0,
            RefusesPublishes = !hasRefused && Refuses(queue),
            OverdueWaitMs = OverdueWaitOf(queue, before.Settings, nowMs),
        };
    }

    private List<Difference<ReaderOffset>> OffsetsOf(Queue queue)
    {
        StoredOffsets before = _queues.GetValueOrDefault(queue).Offsets ?? StoredOffsets.None;
        return ReferenceEquals(before, queue.Offsets) ? []
            : Difference.Between(Of(before), Of(queue.Offsets), each => each.Reader);

        IEnumerable<ReaderOffset> Of(StoredOffsets offsets) =>
            offsets.ByName.Select(each => new ReaderOffset(queue.Name, each.Key, each.Value));
    }

    private readonly record struct QueueBefore(QueueInfo? Info, long DeadLetters, StoredOffsets? Offsets, bool Refuses);
}
