namespace RaftMQ.Monitoring.Status;

/// <summary>The sums and the problems of all queues, by virtual host.</summary>
/// <param name="Hosts">The virtual hosts, by id.</param>
/// <param name="Limits">The limits that a virtual host has nearly reached.</param>
/// <param name="History">The history at the moment when the queues were read.</param>
internal sealed record QueueSurvey(Dictionary<uint, HostSurvey> Hosts, LimitUse[] Limits, HistoryView History)
{
    /// <summary>Keeps the overview small, because it is sent each second and a cluster may have 1,000 virtual hosts.</summary>
    private const int MaxBusiest = 5;

    /// <summary>The counters of deleted queues, whose virtual hosts are unknown.</summary>
    private MessageCounts _deleted;

    /// <summary>The largest lag of a named reader of a stream.</summary>
    public long StreamLag { get; private set; }

    public MqttCounts Mqtt { get; private set; }

    /// <summary>The newest entries of <see cref="QueueEngine.EvictedTrash"/>.</summary>
    public TrashInfo[] EvictedTrash { get; private set; } = [];

    /// <summary>The notices and warnings that are not muted, also those that the overview does not name.</summary>
    public IEnumerable<(FindingKind, QueueName)> AllFindings =>
        Hosts.Values.SelectMany(host => host.Findings).SelectMany(each => each.Value.Subjects, (each, name) => (each.Key, name));

    /// <summary>The findings that have texts.</summary>
    public IEnumerable<Report> Reports =>
        Hosts.Values.SelectMany(host => host.Findings.Values).SelectMany(worst => worst.Reports);

    /// <summary>
    /// Adds up all queues, and applies the rules to them and to the exchanges, in <see cref="Steps"/>. A message that moves to
    /// another queue between two steps may count twice or not at all. The sums of the counters never decrease.
    /// </summary>
    /// <param name="withTexts">Whether to build the texts of the findings that the overview may name.</param>
    /// <returns>The survey, or null if the queues could not be read; and whether that is because of a timeout.</returns>
    public static async Task<(QueueSurvey? Survey, bool IsLate)> ReadAsync(
        LocalReads reads, Func<QueueEngine, Observation> observe, bool withTexts)
    {
        QueueSurvey? survey = null;
        bool? isComplete = await reads.ReadInStepsAsync(
            engine =>
            {
                Observation moment = observe(engine);
                survey = WithoutQueues(moment);
                survey.EvictedTrash = [.. engine.EvictedTrash().Take(WorstFindings.MaxKept)];
                return survey.AddEach(moment, withTexts);
            },
            use: _ => { });
        return (isComplete == true ? survey : null, isComplete is null);
    }

    /// <summary>
    /// For each state, returns the findings with the highest weights. If more queues or exchanges have the finding than are
    /// listed, adds one entry with their number.
    /// </summary>
    /// <inheritdoc cref="Visible"/>
    public IEnumerable<OverviewProblem> Summarize(Caller caller, Func<uint, bool>? maySee, Severity severity, FirstSeen seen)
    {
        ILookup<FindingKind, WorstFindings> byKind =
            Visible(maySee).SelectMany(host => host.Findings).ToLookup(each => each.Key, each => each.Value);
        foreach (AlarmingState state in RuleTable.Alarming)
        {
            var kind = new FindingKind(state.Name, severity);
            IEnumerable<WorstFindings> ofHosts = byKind[kind];
            (Report Report, QueueName[] Others)[] worst =
            [
                .. (from findings in ofHosts
                    from report in findings.Reports.Where(each => caller.MaySee(each.Name)).DistinctBy(WorstFindings.CauseOf)
                    orderby report.Weight descending
                    select (report, findings.OthersLike(report).Where(name => caller.MaySee(name)).ToArray()))
                    .Take(WorstFindings.MaxKept),
            ];
            OverviewProblem[] named = [.. worst.Select(each => ProblemOf(each.Report, each.Others, caller, seen))];
            foreach (OverviewProblem problem in named)
            {
                yield return problem;
            }

            IEnumerable<QueueName> subjects =
                ofHosts.SelectMany(each => each.Subjects).Where(name => maySee is null || caller.MaySee(name));
            if (named is not [] && subjects.Count() is var all && all > worst.Sum(each => 1 + each.Others.Length))
            {
                bool areQueues = !state.IsOfExchanges;
                yield return new OverviewProblem(
                    named[0].Severity, state.Name, $"in all, {all:N0} {(areQueues ? "queues" : "exchanges")} have the state "
                        + state.Name,
                    areQueues ? "to see them, sort the list of queues by state" : "fix the listed exchanges first")
                {
                    Title = named[0].Title,
                    SinceMs = subjects.Select(name => seen.Of(kind, name))
                        .Concat(named.Select(problem => problem.SinceMs!.Value)).Min(),
                    MayBeOlder = true,
                };
            }
        }
    }

    /// <param name="maySee">Null if the client may see all virtual hosts.</param>
    public IEnumerable<HostSurvey> Visible(Func<uint, bool>? maySee) =>
        Hosts.Values.Where(host => maySee?.Invoke(host.Host.Id) ?? true);

    /// <summary>The sums over the virtual hosts that a client may see.</summary>
    /// <inheritdoc cref="Visible"/>
    public Reading Sum(Func<uint, bool>? maySee) => new(
        Visible(maySee).Aggregate(maySee is null ? _deleted : default, (sum, host) => sum.Plus(host.Counts)),
        History.Of(Visible(maySee).Select(host => host.Statistics)));

    /// <summary>The visible virtual hosts with the most traffic or the most messages, the most traffic first.</summary>
    /// <inheritdoc cref="Visible"/>
    public IEnumerable<OverviewVhost> Busiest(Func<uint, bool>? maySee)
    {
        OverviewVhost[] all =
        [
            .. from host in Visible(maySee)
               let reading = new Reading(host.Counts, History.Of([host.Statistics]))
               let row = new OverviewVhost(host.Host.Name.ToString(), reading.Totals, reading.Rates)
               orderby row.Rates?.Published + row.Rates?.Delivered descending, MessagesOf(row) descending, host.Host.Id
               select row,
        ];
        return all.Take(MaxBusiest).Union(all.OrderByDescending(MessagesOf).Take(MaxBusiest));

        static long MessagesOf(OverviewVhost row) =>
            row.Totals.Ready + row.Totals.Unacked + row.Totals.Delayed + row.Totals.Blocked
            + row.Totals.Parked + row.Totals.Stored;
    }

    private static QueueSurvey WithoutQueues(Observation moment)
    {
        QueueEngine engine = moment.Engine;
        var hosts = engine.VirtualHosts().ToDictionary(
            host => host.Id,
            host => new HostSurvey(host, DiskShare.UsedBy(engine, host.Id), HostStatistics.Of(engine, host.Id, default))
            {
                SnapshotBytes = engine.MaxSnapshotBytesOf(host.Id),
            });
        return new QueueSurvey(hosts, LimitUse.OfCluster(engine), moment.History) { _deleted = engine.CountsOfDeleted };
    }

    /// <summary>Adds one queue or exchange for each item that the caller enumerates.</summary>
    /// <returns>The names of those that were added.</returns>
    private IEnumerable<QueueName> AddEach(Observation moment, bool withTexts)
    {
        IEnumerable<ExchangeView> exchanges = moment.Engine.ExchangeViews();
        foreach (QueueView queue in moment.Engine.QueueViews())
        {
            Add(moment, queue, withTexts);
            yield return queue.Name;
        }

        foreach (ExchangeView exchange in exchanges)
        {
            Hosts[exchange.Name.VirtualHost].Judge(new(moment, exchange), withTexts);
            yield return exchange.Name;
        }

        foreach (JournalEvent deletion in moment.RecentDeletions())
        {
            Hosts.GetValueOrDefault(deletion.What.Subject.VirtualHost)?.Judge(new(moment, deletion), withTexts);
            yield return deletion.What.Subject;
        }
    }

    private void Add(Observation moment, QueueView queue, bool withTexts)
    {
        MessageCounts counts = queue.Counts;
        if (queue.IsDeleted)
        {
            // The queue was deleted after the first step, so its counters are missing in those of the deleted queues.
            _deleted = _deleted.Plus(
                new() { Counters = counts.Counters, Delivered = counts.Delivered, Redelivered = counts.Redelivered });
            return;
        }

        HostSurvey host = Hosts[queue.Name.VirtualHost];
        host.Count(queue, counts);
        Mqtt = queue.Role switch
        {
            QueueRole.Session when queue.HasOwner => Mqtt with { Online = Mqtt.Online + 1 },
            QueueRole.Session => Mqtt with { Offline = Mqtt.Offline + 1 },
            QueueRole.Retained => Mqtt with { Retained = Mqtt.Retained + counts.Total },
            _ => Mqtt,
        };
        if (queue.IsVisible)
        {
            host.Judge(new(moment, queue), withTexts);
            if (queue.Settings.IsStream && moment.Engine.FindStream(queue.Id) is { StoredOffsets.Count: > 0 } stream)
            {
                StreamLag = Math.Max(StreamLag, stream.LagOf(stream.Readers.Min(each => (long?)each.Value) ?? stream.NextOffset));
            }
        }
    }

    /// <param name="others">The further queues with this finding that the same service has caused.</param>
    private OverviewProblem ProblemOf(Report report, QueueName[] others, Caller caller, FirstSeen seen)
    {
        (FindingResponse finding, string name) = (report.For(caller, []), Facts.NameOf(report.Name));
        if (others is not [])
        {
            string names = string.Join(", ", others.Take(WorstFindings.MaxKept));
            string more = others.Length > WorstFindings.MaxKept ? $" and {others.Length - WorstFindings.MaxKept:N0} more" : "";
            finding = finding with { Text = $"{finding.Text}; the same client has left {names}{more}" };
        }

        (string host, bool isExchange) = ($"{Hosts[report.Name.VirtualHost].Host.Name}", report.Name.IsOfExchange);
        string subject = $"{(isExchange ? "exchange " : "")}{name}{(report.Name.VirtualHost == 0 ? "" : $" in {host}")}";
        return new OverviewProblem(
            finding.Severity, finding.State, $"{subject}: {finding.Text}", finding.Advice ?? "", Vhost: host,
            Queue: isExchange ? null : name)
        {
            Title = report.Verdict.Rule.Title!,
            Cause = finding.Text,
            SinceMs = report.SinceMs ?? seen.Of(report.Verdict.Kind, report.Name),
            MayBeOlder = report.SinceMs is null,
            Exchange = isExchange ? name : null,
            Commands = finding.Commands,
            Trash = finding.Trash,
            Message = finding.Message,
        };
    }
}

/// <summary>The numbers of MQTT sessions and of retained messages.</summary>
internal readonly record struct MqttCounts(int Online, int Offline, long Retained);

/// <summary>The sums of one virtual host, and its queues that need attention.</summary>
internal sealed class HostSurvey(VirtualHostInfo host, long diskBytes, HostStatistics statistics)
{
    public VirtualHostInfo Host => host;

    public HostStatistics Statistics => statistics with { Messages = Counts.Depth };

    /// <inheritdoc cref="DiskShare.UsedBy"/>
    public long DiskBytes => diskBytes;

    public long SnapshotBytes { get; init; }

    public MessageCounts Counts { get; private set; }

    /// <summary>The notices and warnings that are not muted.</summary>
    public Dictionary<FindingKind, WorstFindings> Findings { get; } = [];

    public (QueueName Name, long Amount) LargestByMemory { get; private set; }

    public (QueueName Name, long Amount) LargestByMessages { get; private set; }

    public (QueueName Name, long Amount) LargestByBytes { get; private set; }

    public void Count(in QueueView queue, in MessageCounts counts)
    {
        Counts = Counts.Plus(counts);
        LargestByMemory = queue.MemoryBytes > LargestByMemory.Amount ? (queue.Name, queue.MemoryBytes) : LargestByMemory;
        LargestByMessages = counts.Total > LargestByMessages.Amount ? (queue.Name, counts.Total) : LargestByMessages;
        LargestByBytes = counts.Bytes > LargestByBytes.Amount ? (queue.Name, counts.Bytes) : LargestByBytes;
    }

    public void Judge(in Facts facts, bool withTexts)
    {
        foreach (AlarmingState state in RuleTable.Alarming)
        {
            if (state.Judge(facts) is { } verdict)
            {
                (CollectionsMarshal.GetValueRefOrAddDefault(Findings, verdict.Kind, out _) ??= new())
                    .Add(verdict, facts, withTexts);
            }
        }
    }
}

/// <summary>Counts the queues or exchanges that have one finding, and keeps those with the highest weights.</summary>
internal sealed class WorstFindings
{
    public const int MaxKept = 5;

    private readonly Dictionary<string, List<QueueName>> _ofServices = [];

    public int Count => Subjects.Count;

    public List<QueueName> Subjects { get; } = [];

    /// <summary>The highest weight first.</summary>
    public List<Report> Reports { get; } = [];

    /// <summary>Reports with the same cause are shown as one.</summary>
    public static object CauseOf(Report report) => report.Service ?? (object)report;

    /// <summary>The other queues that have the finding of a report because of the same service.</summary>
    public IEnumerable<QueueName> OthersLike(Report report) =>
        report.Service is null ? [] : _ofServices[report.Service].Where(name => !name.Equals(report.Name));

    public void Add(Verdict verdict, in Facts facts, bool withTexts)
    {
        Subjects.Add(facts.Name);
        long weight = verdict.Rule.Weight(facts);
        string? service = withTexts ? verdict.Rule.Service?.Invoke(facts) : null;
        if (service is not null)
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(_ofServices, service, out _) ??= []).Add(facts.Name);
        }

        int place = Reports.FindLastIndex(report => report.Weight >= weight) + 1;
        if (withTexts && IsKeptAt(place, service))
        {
            Reports.Insert(place, new Report(verdict, facts));
            for (place++; place < Reports.Count; place++)
            {
                if (!IsKeptAt(place, Reports[place].Service))
                {
                    Reports.RemoveAt(place--);
                }
            }
        }
    }

    /// <summary>A service counts once. It keeps several reports, because a user may see only some of its queues.</summary>
    private bool IsKeptAt(int place, string? service)
    {
        IEnumerable<Report> before = Reports.Take(place);
        int same = service is null ? 0 : before.Count(report => report.Service == service);
        return (same > 0 ? same : before.DistinctBy(CauseOf).Count()) < MaxKept;
    }
}

/// <summary>Message counts, and their trend.</summary>
internal sealed record Reading(MessageCounts Counts, Trend Trend)
{
    public OverviewTotals Totals => new(
        Counts.Queues, Counts.Consumers, Counts.Ready - Counts.InStreams, Counts.Held, Counts.Delayed, Counts.Blocked,
        Counts.Parked, Counts.InStreams, Counts.Bytes, Counts.Counters.Published, Counts.Delivered, Counts.Counters.Accepted,
        Counts.Counters[Departure.DeadLettered], Counts.Counters.Dropped);

    /// <inheritdoc cref="Trend.Rates"/>
    public OverviewRates? Rates => Trend.Rates;
}
