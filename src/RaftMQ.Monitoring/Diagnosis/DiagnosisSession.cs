namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>The diagnoses that a logged-in client can see. The counts are linearizable.</summary>
public sealed class DiagnosisSession
{
    private const int MaxNamedConsumers = 100;
    private const int OutlinePoints = 30;

    /// <summary>A hint may compare thousands of names, so only the first queues of a page get hints.</summary>
    private const int MaxQueuesWithHints = 100;

    /// <summary>The memory of an examined queue or exchange, without its texts.</summary>
    private const int BytesPerSubject = 2_048;

    private static readonly Dictionary<string, Func<Facts, long>> SortKeys = new()
    {
        ["state"] = RuleTable.RankOf,
        ["age"] = q => q.OldestAgeMs ?? -1,
        ["rate"] = q => (long)(1_000 * (q.Rate(Figure.Enqueued) + q.Rate(Figure.Accepted))),
        ["ready"] = q => q.Counts.Ready - q.Counts.InStreams,
        ["unacked"] = q => q.Counts.Held,
        ["delayed"] = q => q.Counts.Delayed,
        ["blocked"] = q => q.Counts.Blocked,
        ["parked"] = q => q.Counts.Parked,
        ["bytes"] = q => q.Counts.Bytes,
        ["consumers"] = q => q.Counts.Consumers,
        ["published"] = q => q.Counts.Counters.Published,
        ["acked"] = q => q.Counts.Counters.Accepted,
    };

    private readonly BrokerSession _session;
    private readonly NodeMonitor _monitor;

    internal DiagnosisSession(BrokerSession session, NodeMonitor monitor) => (_session, _monitor) = (session, monitor);

    private Caller Caller => _session.Caller;

    /// <summary>The warning of a state, for <see cref="QueueSession.MuteAsync"/>.</summary>
    /// <exception cref="ProblemException">The state is not one that a queue, or an exchange, can warn about.</exception>
    public static uint WarningOf(string state, bool isOfExchange) =>
        RuleTable.MaskOf(state, isOfExchange) is not 0 and var mask ? mask : throw new ProblemException(Problem.Of(
            Reason.BadValue, $"{(isOfExchange ? "an exchange" : "a queue")} has no warning \"{state}\"",
            "use " + string.Join(
                ", ", RuleTable.Alarming.Where(each => each.IsOfExchanges == isOfExchange).Select(each => each.Name))));

    /// <param name="states">A value of the key mute-warnings; null for none.</param>
    /// <exception cref="ProblemException">A state is not one that a queue can warn about.</exception>
    public static void RequireWarningsOfQueues(string? states) =>
        Array.ForEach(RuleTable.StatesIn(states), state => WarningOf(state, isOfExchange: false));

    /// <summary>Says what a queue is doing, and names the consumers that it waits for.</summary>
    /// <exception cref="ProblemException">The queue does not exist.</exception>
    public async Task<(QueueInfo Queue, QueueDiagnosis Diagnosis)> DiagnoseAsync(QueueName queue)
    {
        await _session.RequireVisibleAsync(queue.VirtualHost);
        await _monitor.History.WaitForRatesAsync(_session.Aborted);
        Examined found = await _session.ScanAsync(state => Examine(_monitor.Observe(state), queue), isLarge: false)
            ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
        await _monitor.OwnIds.AddToAsync(found.Reports);
        ListPage<ListedConsumer> consumers = found.Info.Consumers > 0 && found.Reports.Any(report => report.WantsConsumers)
            ? await new ClientsSession(_session, _monitor).ListNamedConsumersAsync(queue, MaxNamedConsumers)
            : new([], 0);
        return found.For(Caller, consumers.Items);
    }

    /// <summary>Says what the queues of one page are doing, without asking other nodes. Leaves out deleted queues.</summary>
    public async Task<IEnumerable<(QueueInfo Queue, QueueDiagnosis Diagnosis)>> DiagnoseAsync(IEnumerable<QueueName> queues)
    {
        QueueName[] visible = [.. queues.Where(queue => Caller.MaySee(queue.VirtualHost))];
        await _monitor.History.WaitForRatesAsync(_session.Aborted);
        Examined?[] found = await _session.ScanAsync(state =>
        {
            Observation moment = _monitor.Observe(state);
            return Array.ConvertAll(visible, queue => Examine(moment, queue));
        });
        PayFor(found.Select(each => each?.Reports ?? []));
        await _monitor.OwnIds.AddToAsync(found.SelectMany(each => each?.Reports ?? []));
        return found.OfType<Examined>().Select((each, place) => each.For(Caller, [], withHints: place < MaxQueuesWithHints));
    }

    /// <summary>Adds the counts, the rates and the findings to exchanges of one virtual host.</summary>
    public async Task<ExchangeResponse[]> DiagnoseAsync(uint virtualHost, IEnumerable<ExchangeResponse> exchanges)
    {
        await _session.RequireVisibleAsync(virtualHost);
        (ExchangeResponse Exchange, Report[] Reports)[] found = await _session.ScanAsync(
            state =>
            {
                Observation moment = _monitor.Observe(state);
                return exchanges.Select(exchange => Examine(moment, virtualHost, exchange)).ToArray();
            },
            isLarge: false);
        PayFor(found.Select(each => each.Reports));
        return Array.ConvertAll(
            found, each => each.Exchange with { Findings = Array.ConvertAll(each.Reports, report => report.For(Caller, [])) });
    }

    /// <summary>The routing keys of an exchange that the client may read, the latest first.</summary>
    public async Task<RoutingKeyCount[]> ListKeysAsync(QueueName exchange)
    {
        await _session.RequireVisibleAsync(exchange.VirtualHost);
        (Utf8Text Key, RoutingKeyCount Count)[] keys = await _session.ScanAsync(
            state => state.Flows.KeysOf(exchange).Select(flow => (flow.Key, new RoutingKeyCount(
                $"{flow.Key}", flow.Count, state.Calendar.DateOf(flow.FirstMs), state.Calendar.DateOf(flow.LastMs), flow.Queues,
                flow.IsOfOtherKeys ? null : flow.Service?.Name.ToString()))).ToArray(),
            isLarge: false);
        return
        [
            .. from each in keys
               where exchange.Utf8.IsEmpty ? Caller.MayRead(new QueueName(each.Key.Bytes, exchange.VirtualHost))
                   : Caller.MayRead(exchange, 0, each.Key)
               orderby each.Count.LastSeenMs descending, each.Count.Messages descending
               select each.Count,
        ];
    }

    /// <summary>One page of the queues of a virtual host.</summary>
    /// <param name="sort">name, state, age, rate, or the name of a count in <see cref="QueueResponse"/>.</param>
    /// <param name="hasRole">Selects queues by their role; null selects all.</param>
    public Task<ListPage<QueueInfo>> ListQueuesAsync(
        uint virtualHost, PageQuery query, string sort, Func<QueueRole, bool>? hasRole = null)
    {
        return _session.Queues.ListAsync(virtualHost, query, sort == "name" ? null : KeyOf, hasRole);

        Func<QueueView, long> KeyOf(QueueEngine state)
        {
            (Observation moment, Func<Facts, long> key) = (_monitor.Observe(state), SortKeys[sort]);
            return queue => key(new Facts(moment, queue));
        }
    }

    /// <summary>Adds up the MQTT sessions of a virtual host that the search of a query finds.</summary>
    public async Task<SessionTotals> SumSessionsAsync(uint virtualHost, PageQuery query)
    {
        await _session.RequireVisibleAsync(virtualHost);
        var sum = new SessionTotals(0, 0, 0, 0, 0, 0);
        await _session.ScanInStepsAsync(TotalsOfEach, row => sum = row.Totals is not { } each
            || !Caller.MaySee(row.Name, row.OwningUser) ? sum : new(
            sum.Online + each.Online, sum.Offline + each.Offline, sum.Warnings + each.Warnings, sum.Ready + each.Ready,
            sum.Unacked + each.Unacked, sum.Bytes + each.Bytes));
        return sum;

        // Yields null for other queues, so that the steps stay short.
        IEnumerable<(QueueName Name, ulong OwningUser, SessionTotals? Totals)> TotalsOfEach(QueueEngine state)
        {
            Observation moment = _monitor.Observe(state);
            foreach (QueueView queue in state.QueueViews())
            {
                bool isFound = queue is { IsVisible: true, Role: QueueRole.Session } && queue.Name.VirtualHost == virtualHost
                    && query.Finds(queue.Name.Utf8);
                yield return (queue.Name, queue.OwningUser, isFound ? TotalsOf(new(moment, queue)) : null);
            }
        }
    }

    private static SessionTotals TotalsOf(Facts session)
    {
        int online = session.Queue.HasOwner ? 1 : 0;
        bool hasWarning = RuleTable.Alarming.Any(state => state.Judge(session)?.Severity == Severity.Warning);
        return new(online, 1 - online, hasWarning ? 1 : 0, session.Counts.Ready, session.Counts.Held, session.Counts.Bytes);
    }

    private void PayFor(IEnumerable<Report[]> subjects) =>
        _session.Connection.PayForResponse(subjects.Sum(reports => BytesPerSubject + reports.Sum(report => report.Bytes)));

    private static Report[] ReportsOf(Facts facts) => [.. RuleTable.Judge(facts).Select(verdict => new Report(verdict, facts))];

    private static string[] MutedOf(Facts facts) =>
        [.. RuleTable.Alarming.Where(state => (facts.Muted & state.Mask) != 0).Select(state => state.Name)];

    /// <summary>A text for each name in the key mute-warnings that is no warning.</summary>
    private static string[] UnknownStatesIn(string? keys, bool isOfExchange) =>
    [
        .. from state in RuleTable.StatesIn(keys).Distinct()
           where RuleTable.MaskOf(state, isOfExchange) == 0
           select $"\"{state}\" in mute-warnings ({(isOfExchange ? "an exchange" : "a queue")} has no such warning)",
    ];

    private static string[]? IdleArgumentsOf(ExchangeView exchange)
    {
        RabbitKey key = SettingTable.MuteWarnings;
        string[] invalid = exchange.HasInvalidMuteArgument ? [$"{key.Argument} (use {key.Values.Allowed})"] : [];
        string[] idle = [.. invalid, .. UnknownStatesIn(exchange.MutedByKeys, isOfExchange: true)];
        return idle.Length > 0 ? idle : null;
    }

    private static Examined? Examine(Observation moment, QueueName name)
    {
        if (moment.Engine.ViewOf(name) is not { } queue)
        {
            return null;
        }

        var facts = new Facts(moment, queue);
        return new Examined(
            moment.Engine.FindQueue(name)!, ReportsOf(facts), MutedOf(facts), moment.Engine.StatisticsOf(queue.Id)!.Value,
            facts.Trend, facts.OldestAgeMs)
        {
            UnknownStates = UnknownStatesIn(queue.MutedByKeys, isOfExchange: false),
        };
    }

    private static (ExchangeResponse, Report[]) Examine(Observation moment, uint virtualHost, ExchangeResponse exchange)
    {
        Utf8Text name = exchange.Exchange == ExchangeResponse.DefaultName ? default : Utf8Text.Of(exchange.Exchange);
        if (moment.Engine.StatisticsOf(virtualHost, name) is not { Counters: var counters } statistics)
        {
            return (exchange, []);
        }

        var facts = new Facts(moment, moment.Engine.ViewOf(virtualHost, name));
        Trend trend = moment.History.Of(statistics);
        ExchangeTraffic? rates = (trend.RateOf(Figure.Published), trend.RateOf(Figure.Unroutable), trend.RateOf(Figure.Returned))
            is ({ } published, { } unroutable, { } returned)
            ? new(published, Math.Round(Math.Max(0, published - unroutable - returned), 3), unroutable, returned) : null;
        var counts = new ExchangeTraffic(counters.Published, counters.Routed, counters.Unroutable, counters.Returned);
        return (
            exchange with
            {
                Counts = counts,
                Rates = rates,
                Muted = MutedOf(facts),
                IdleArguments = IdleArgumentsOf(facts.Exchange),
            },
            ReportsOf(facts));
    }

    /// <summary>What was read about a queue on the replica's thread.</summary>
    private sealed record Examined(
        QueueInfo Info, Report[] Reports, string[] Muted, QueueStatistics Statistics, Trend Trend, long? OldestAgeMs)
    {
        /// <inheritdoc cref="UnknownStatesIn"/>
        public string[] UnknownStates { get; init; } = [];

        private string[] IgnoredOptions => Info.Settings switch
        {
            { IsStream: true } => ["the delay, priority or time to live of a message"],
            { MaxPriority: 0 } => ["the priority of a message (it needs maxPriority)"],
            _ => [],
        };

        private string[] IgnoredGroups =>
            Info.Settings is { IsStream: false, MaxPerGroup: 0 } ? ["the group of a message (it needs maxPerGroup)"] : [];

        public (QueueInfo, QueueDiagnosis) For(Caller caller, IEnumerable<ListedConsumer> consumers, bool withHints = true)
        {
            FindingResponse[] findings = Array.ConvertAll(Reports, report => report.For(caller, consumers, withHints));
            string[] idle =
            [
                .. new EffectiveSettings(Info.Layers) { Features = caller.Broker.Features }.Idle,
                .. Statistics.HasIgnoredOptions ? IgnoredOptions : [],
                .. Statistics.HasIgnoredGroups ? IgnoredGroups : [],
                .. UnknownStates,
            ];
            return (Info, new QueueDiagnosis(findings[0].State, findings[0].Text, findings, Muted)
            {
                Rates = Trend.Rates,
                Refused = Statistics.Refused,
                DeliveredWithoutAck = Statistics.Deliveries.AutoAccepted,
                OldestAgeMs = OldestAgeMs,
                Lengths = Trend.OutlineOf(Figure.Messages, OutlinePoints),
                IdleArguments = idle.Length > 0 ? idle : null,
            });
        }
    }
}
