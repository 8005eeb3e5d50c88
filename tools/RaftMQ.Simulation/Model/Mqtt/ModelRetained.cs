using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Keys;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.State;

namespace RaftMQ.Simulation.Model;

/// <summary>A subscription that is still owed retained messages.</summary>
/// <param name="Source">Null for a scan that has come from another cluster, and has not begun here.</param>
/// <param name="Below">The sequence number of the first retained message that is newer than the subscription.</param>
internal sealed record ModelScan(string Filter, ModelQueue? Source, ulong Below)
{
    public string From { get; set; } = "";

    public ulong NextSequence { get; set; }
}

/// <summary>The retained messages of MQTT.</summary>
internal sealed class ModelRetained(ModelEngine engine)
{
    private const int MaxCopies = 256;
    private const int MaxVisits = 4_096;

    /// <summary>False if another kind of queue has the name of the queue of retained messages.</summary>
    public bool MayRetain(uint host) => engine.Find(NameIn(host)) is null or { Role: QueueRole.Retained };

    /// <summary>What a message that is retained adds to its route. A missing queue is added when it gets the message.</summary>
    public ModelQueue[] RouteOf(uint host, long bodyLength)
    {
        var declaration = new QueueDeclaration(QueueType.Classic, default, durable: true, autoDelete: false);
        return bodyLength == 0 ? []
            : [Find(host) ?? engine.QueueChanges.New(new DeclareQueue(NameIn(host), declaration), QueueRole.Retained)];
    }

    public ModelMessage? Find(uint host, Utf8Text routingKey) => Find(host)?.FoundBy(KeyOf(routingKey)).SingleOrDefault();

    public void Remove(uint host, Utf8Text routingKey) => Find(host)?.RemoveFoundBy(KeyOf(routingKey));

    /// <summary>Returns a message as the queue of retained messages stores it.</summary>
    public ModelMessage OnArrival(ModelQueue queue, ModelMessage message)
    {
        if (!engine.Queues.Contains(queue))
        {
            engine.QueueChanges.Add(queue);
        }

        (Utf8Text exchange, Utf8Text routingKey) = (message.Origin!.Exchange, message.Origin.RoutingKey);
        return message with { IsShared = true, Origin = new ModelOrigin(exchange, routingKey) { Key = KeyOf(routingKey) } };
    }

    /// <summary>See <see cref="FilterChanged.RetainedBelow"/>.</summary>
    public ulong Below(uint host, string filter) => InRange(host, filter, from: "").Any() ? Find(host)!.NextSequence : 0;

    public RequestResult Do(CopyRetained copy)
    {
        if (engine.Sessions.ClaimedBy(copy.Session) is not { } session)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        (uint host, string filter, int copies) = (session.Name.VirtualHost, $"{copy.Filter}", 0);
        bool hasFilter = engine.Filters.Of(session).Any(each => each.Filter.Text == copy.Filter);
        IEnumerable<(string, ModelMessage)> candidates = hasFilter ? InRange(host, filter, $"{copy.From}") : [];
        candidates = engine.Features.SkipsRetainedBranches ? WithoutSkipped(candidates, filter) : candidates;
        foreach ((int visits, (string topic, ModelMessage message)) in candidates.Index())
        {
            bool isWanted = Position.SequenceOf(message.Position) < copy.Below && Matches(filter, topic)
                && (message.ExpiresMs == 0 || engine.NowMs <= message.ExpiresMs)
                && (!engine.Features.ChoosesRecipients || engine.Recipients.MayRead(session, message.Origin!.RoutingKey));
            RequestResult limit = engine.Shared.Check(host, Resource.Messages, isWanted ? 1 : 0);
            bool isFull = session.Messages.Any(each => each.Holder == 0) && !session.HasSpaceFor(message);
            bool stops = copies == MaxCopies || limit.Refusal != Refusal.None || engine.MayLackMemoryFor(topic);
            if (visits == MaxVisits || (isWanted && (isFull || (copies > 0 && stops))))
            {
                engine.Record("stops copying");
                return new RequestResult { NextTopic = topic };
            }

            if (limit.Refusal != Refusal.None)
            {
                return limit;
            }

            if (isWanted)
            {
                engine.Record("copies a retained message");
                session.Add(message with { Origin = message.Origin! with { Key = default, Retention = Retention.Copy } });
                copies++;
            }
        }

        return default;
    }

    /// <summary>Reserves sequence numbers for the retained messages of a new subscription.</summary>
    public void BeginScan(ModelQueue session, string filter, string from = "")
    {
        ModelQueue retained = Find(session.Name.VirtualHost)!;
        session.Claim!.Scans.RemoveAll(scan => scan.Filter == filter);
        session.Claim.Scans.Add(
            new ModelScan(filter, retained, retained.NextSequence) { NextSequence = session.NextSequence, From = from });
        session.NextSequence += filter.AsSpan().ContainsAny('+', '#') ? (ulong)retained.Messages.Count : 1;
        engine.MarkChanged(session);
    }

    public RequestResult Do(ScanRetained request)
    {
        if (engine.Sessions.ClaimedBy(request.Session) is not { Claim.Scans: var scans } session)
        {
            return new RequestResult { Refusal = Refusal.Locked };
        }

        bool isIdle = !session.HasDeliverable && session.Messages.TrueForAll(message => Holder.IsQueue(message.Holder));
        (uint host, int visits, int copies) = (session.Name.VirtualHost, 0, 0);
        for (; scans is [var scan, ..] && !MustStop(); visits++, scans.RemoveAll(each => ReferenceEquals(each, scan)))
        {
            engine.MarkChanged(session);
            if (scan.Source is null && Find(host) is { Messages.Count: > 0 })
            {
                engine.Record("begins an imported scan");
                BeginScan(session, scan.Filter, scan.From);
                continue;
            }

            bool goesOn = Find(host) == scan.Source
                && engine.Filters.Of(session).Any(each => $"{each.Filter.Text}" == scan.Filter);
            foreach ((string topic, ModelMessage message)
                in WithoutSkipped(goesOn ? InRange(host, scan.Filter, scan.From) : [], scan.Filter))
            {
                bool isOwed = IsOwed(scan, topic, message) && engine.Recipients.MayRead(session, message.Origin!.RoutingKey);
                if (MustStop() || (isOwed && !HasSpace(message)))
                {
                    engine.Record("stops scanning");
                    scan.From = topic;
                    return new RequestResult { Scanned = new(visits) };
                }

                copies += isOwed ? Copy(session, scan, message) : 0;
                visits++;
            }
        }

        return new RequestResult { Scanned = new(visits) };

        bool MustStop() => visits >= MaxVisits || (visits > 0 && engine.MayHaveStoppedScanAfter(visits));

        bool HasSpace(ModelMessage message) => (isIdle && copies == 0)
            || (!request.IsForFullDisk && copies < MaxCopies && (copies < session.FreePrefetch || session.HasSpaceFor(message))
                && !engine.Shared.Check(host, Resource.Messages, 1).IsRefused && !engine.MayHaveStoppedScanAfter(visits));
    }

    /// <summary>Gives the retained message of a topic to the sessions that are owed it, before a publish replaces it.</summary>
    public void CopyBeforeReplacement(uint host, Utf8Text routingKey, IEnumerable<ModelQueue> targets)
    {
        string topic = ModelFilters.Swapped($"{routingKey}");
        foreach (ModelQueue session in targets.Where(queue => queue.Claim is not null))
        {
            IEnumerable<ModelScan> scans = engine.Filters.Of(session)
                .SelectMany(each => session.Claim!.Scans.Where(scan => scan.Filter == $"{each.Filter.Text}"))
                .Where(scan => scan.Source == Find(host));
            if (Find(host, routingKey) is { } old
                && scans.FirstOrDefault(scan => IsOwed(scan, topic, old) && IsAtMost(scan.From, topic)) is { } owed)
            {
                engine.Record("copies a retained message before it is replaced");
                Copy(session, owed, old);
            }
        }
    }

    public static bool Matches(string filter, string topic) =>
        !(topic is ['$', ..] && filter[0] is '+' or '#') && Matches(filter.Split('/'), topic.Split('/'));

    private bool IsOwed(ModelScan scan, string topic, ModelMessage message) => Position.SequenceOf(message.Position) < scan.Below
        && Matches(scan.Filter, topic) && (message.ExpiresMs == 0 || engine.NowMs <= message.ExpiresMs);

    private int Copy(ModelQueue session, ModelScan scan, ModelMessage message)
    {
        engine.Record("copies a retained message");
        SessionFilter filter = engine.Filters.Of(session).Single(each => $"{each.Filter.Text}" == scan.Filter).Filter;
        ModelOrigin origin =
            message.Origin! with { Key = default, Retention = Retention.Copy, CopiedFor = new(filter.Qos, filter.Identifier) };
        ulong next = session.NextSequence;
        session.NextSequence = scan.NextSequence++;
        session.Add(message with { Origin = origin });
        session.NextSequence = next;
        return 1;
    }

    /// <summary>The model shares with the engine how far a search skips, but never skips a topic that matches.</summary>
    private static IEnumerable<(string, ModelMessage)> WithoutSkipped(IEnumerable<(string, ModelMessage)> all, string filter)
    {
        byte[]? lowest = [];
        foreach ((string topic, ModelMessage message) in all)
        {
            byte[] bytes = Encoding.UTF8.GetBytes(topic);
            if (Matches(filter, topic))
            {
                yield return (topic, message);
            }
            else if (lowest is not null && bytes.AsSpan().SequenceCompareTo(lowest) >= 0)
            {
                lowest = MqttTopics.NextCandidate(Encoding.UTF8.GetBytes(filter), bytes);
                yield return (topic, message);
            }
        }
    }

    private static QueueName NameIn(uint host) => QueueName.Of("mqtt-retained", host);

    private static MessageKey KeyOf(Utf8Text routingKey) => new(Utf8Text.Of(ModelFilters.Swapped($"{routingKey}")), User: 0);

    private static bool Matches(string[] filter, string[] topic) => filter switch
    {
        [] => topic is [],
        ["#", ..] => true,
        _ => topic is not [] && (filter[0] == "+" || filter[0] == topic[0]) && Matches(filter[1..], topic[1..]),
    };

    /// <summary>Texts in this form have the order of their UTF-8 bytes.</summary>
    private static string Sortable(string text) => Convert.ToHexString(Encoding.UTF8.GetBytes(text));

    private static bool IsAtMost(string one, string other) => string.CompareOrdinal(Sortable(one), Sortable(other)) <= 0;

    private ModelQueue? Find(uint host) => MayRetain(host) ? engine.Find(NameIn(host)) : null;

    /// <summary>The messages from a topic, or else from the literal prefix of a filter, to the end of that prefix.</summary>
    private IEnumerable<(string Topic, ModelMessage Message)> InRange(uint host, string filter, string from)
    {
        string prefix = filter.Split('+', '#')[0];
        bool hasWildcard = prefix != filter;
        string first = hasWildcard && prefix != "" ? prefix[..^1] : prefix;
        return (Find(host)?.Messages ?? []).Select(message => (Topic: $"{message.Origin!.Key.Name}", Message: message))
            .Where(each => IsAtMost(from == "" ? first : from, each.Topic))
            .Where(each => IsAtMost(each.Topic, prefix)
                || (hasWildcard && each.Topic.StartsWith(prefix, StringComparison.Ordinal)))
            .OrderBy(each => Sortable(each.Topic), StringComparer.Ordinal);
    }
}
