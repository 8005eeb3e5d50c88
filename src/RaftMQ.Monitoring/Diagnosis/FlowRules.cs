using static RaftMQ.Monitoring.Diagnosis.RuleTable;
using static RaftMQ.Monitoring.Diagnosis.Severity;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// The rules that find messages which no longer reach a queue, or have never reached it, while their publisher keeps publishing.
/// They follow the messages from the publisher to the queue, with the counts of the <see cref="FlowTable"/>.
/// </summary>
internal static class FlowRules
{
    /// <summary>A queue that has lost a binding must get no message for at least this long before that is a warning.</summary>
    private const int UnboundMs = 5_000;

    /// <summary>
    /// A routing key counts as stopped only if it was in use for at least this long, and has then been silent for at least this
    /// long.
    /// </summary>
    private const int SteadyMs = 30_000;

    /// <summary>A key that has replaced another one has had at least this many messages.</summary>
    private const int FewMessages = 5;

    /// <summary>Bounds the work for a queue, or for an exchange, with many bindings.</summary>
    private const int MaxBindings = 1_000;

    private const int MaxOwnBindings = 8;
    private const int MaxSuccessors = 2;

    public static Rule[] Stopped { get; } =
    [
        new("stopped", Targets.AllQueues, Unbound, Sentences.Unbound)
        {
            Bit = 21,
            FormerState = "unbound",
            Title = "Binding removed",
            Event = q => q.RemovedBinding,
            Since = q => q.RemovedBinding!.TimeMs,
            Advice = q => IsPlanned(q, q.RemovedBinding!) ? [ShowHistory(q)]
                : [new("bind the queue again"), ShowHistory(q), Mute(q, "stopped")],
        },
        new("stopped", Targets.AllQueues, (in q) => SilenceOf(q)?.Severity, q => TextOf(q, SilenceOf(q)!))
        {
            Bit = 27,
            Title = "Messages have stopped",
            Scope = RuleScope.All,
            Keys = q => [.. new[] { SilenceOf(q)!.Flow, SilenceOf(q)!.Successor }.OfType<KeyFlow>()],
            Since = q => q.DateOf(SilenceOf(q)!.Flow.LastMs),
            Weight = q => SilenceOf(q)!.Flow.Count,
            Advice = q => SilenceOf(q) is not { Severity: > Normal } silence ? [] :
            [
                new(silence.Successor is null ? "check the publisher"
                    : $"correct the publisher, or {(IsOfMqtt(q) ? "subscribe to the new topic" : "bind the new key")}"),
                ShowKeys(q, silence.Flow),
                Mute(q, "stopped"),
            ],
        },
        new("stopped", Targets.AllQueues, (in q) => If(q.Moment.MissedKeyOf(q) is not null, Warning), TextOfMissedKey)
        {
            Bit = 28,
            Title = "Messages miss the queue",
            Keys = q => [q.Moment.MissedKeyOf(q)!],
            Since = q => q.DateOf(q.Moment.MissedKeyOf(q)!.FirstMs),
            Advice = q => [new("add or correct the binding"), ShowKeys(q, q.Moment.MissedKeyOf(q)!), Mute(q, "stopped")],
        },
    ];

    /// <summary>
    /// Whether a binding was removed on purpose. That is assumed if a queue that has only recently got its first message has the
    /// same binding, or if the queue's consumer had kept up and has then stopped gracefully.
    /// </summary>
    public static bool IsPlanned(in Facts q, JournalEvent removal)
    {
        if (q is { Counts.Consumers: 0, HasKeptUp: true } && q.Latest(EventKind.ConsumerLeft) is { What.Cause: EventCause.None })
        {
            return true;
        }

        long sinceMs = Math.Max(q.Activity.FirstArrivalMs + UnboundMs, q.NowMs - q.AgeMs(removal) - KeyFlow.MaxSilenceMs);
        return q.Moment.Engine.ViewOf(q.Name.VirtualHost, removal.What.Exchange).Bindings.Take(MaxBindings).Any(other =>
            other.Key == removal.What.RoutingKey && !other.Queue.IsTemporary && other.Queue.Activity.FirstArrivalMs >= sinceMs);
    }

    /// <summary>
    /// A busy key that was probably meant for a queue whose consumer has never got a message: the key resembles a binding of the
    /// queue, or no queue takes the key and it resembles the name of a queue without bindings.
    /// </summary>
    public static KeyFlow? FindMissedKey(in Facts q)
    {
        Observation moment = q.Moment;
        uint host = q.Name.VirtualHost;
        (QueueName Exchange, Utf8Text Key)[] bindings = [.. q.Queue.Bindings.Take(MaxOwnBindings)];
        KeyFlow[] unrouted = moment.UnroutedKeysOf(host);
        if (bindings is [])
        {
            string queue = $"{q.Name}";
            return !moment.MayCompare(host, unrouted.Length) ? null : Array.Find(unrouted, flow => KeyWords.ShareAStem(
                queue, moment.ViewOf(flow.Exchange).LeadsAnywhere ? $"{flow.Key}" : $"{flow.Exchange}.{flow.Key}"));
        }

        foreach ((QueueName exchange, Utf8Text bindingKey) in bindings)
        {
            ExchangeType type = moment.ViewOf(exchange).Type;
            KeyFlow[] own = type is ExchangeType.Direct or ExchangeType.Topic ? moment.BusyKeysOf(exchange) : [];
            if (!moment.MayCompare(host, own.Length + unrouted.Length))
            {
                return null;
            }

            // The binding may also be right, but at the wrong exchange.
            KeyFlow? missed = Array.Find(own, flow => RouteHint.IsMeantFor(type, bindingKey, flow.Key))
                ?? Array.Find(unrouted, flow => !flow.Exchange.Equals(exchange) && KeyWords.Of($"{bindingKey}") is [_, ..]
                    && RouteHint.Routes(ExchangeType.Topic, bindingKey, flow.Key));
            if (missed is not null)
            {
                return missed;
            }
        }

        return null;
    }

    /// <summary>The key that a publisher has begun to send when it stopped to send another key; null for none.</summary>
    public static KeyFlow? FindSuccessor(Observation moment, KeyFlow flow)
    {
        long silentMs = moment.NowMs - flow.LastMs;
        return moment.Engine.Flows.KeysOf(flow.Exchange).Append(flow.Service?.Newest ?? flow)
            .Where(next => next.Count >= FewMessages && next.FirstMs > (flow.FirstMs + flow.LastMs) / 2
                && Math.Abs(next.FirstMs - flow.LastMs) < Streak.MaxPauseMs && moment.NowMs - next.LastMs < silentMs / 2)
            .Where(next => !IsOfDevices(flow) || KeyWords.AreNearlyEqual($"{flow.Key}", $"{next.Key}"))
            .OrderBy(next => (next.Service != flow.Service, Math.Abs(next.FirstMs - flow.LastMs))).Take(MaxSuccessors)
            .FirstOrDefault(next => next.Service is { } other && flow.Service is { } own
                && (own == other || KeyWords.BeginAlike($"{own.Name}", $"{other.Name}")));
    }

    /// <summary>All devices count as one service, so only the words of two topics suggest the same publisher.</summary>
    private static bool IsOfDevices(KeyFlow flow) => $"{flow.Service?.Name}" == FlowTable.MqttClients;

    private static bool IsOfMqtt(in Facts q) => q.Role != QueueRole.Ordinary;

    private static string KeyOf(in Facts q, KeyFlow flow) => IsOfMqtt(q) ? $"{flow.Key}".Replace('.', '/') : $"{flow.Key}";

    private static AdviceStep ShowKeys(Facts q, KeyFlow flow) =>
        new("to see the keys that arrive", $"exchange show {ShellWord.Of(Facts.NameOf(flow.Exchange))}{q.HostOption}");

    /// <summary>The queue has fallen silent if it gets less than a tenth of what its former rate would bring.</summary>
    private static Severity? Unbound(in Facts q)
    {
        if (q.RemovedBinding is not { What: var removal } latest)
        {
            return null;
        }

        long ageMs = Math.Min(q.AgeMs(latest), Streak.MaxPauseMs);
        double expected = (double)removal.Count * ageMs / Math.Max(1_000, removal.DurationMs);
        bool isSilent = ageMs >= UnboundMs && expected >= 3 && q.EnqueuedSince(latest) < expected / 10;
        return isSilent && !IsPlanned(q, latest) ? Warning : If(q.AgeMs(latest) < Streak.MaxPauseMs, Notice);
    }

    /// <summary>The most serious silence among the keys that have fed a queue; null if all keys go on.</summary>
    private static Silence? SilenceOf(in Facts q)
    {
        if (IsOfMqtt(q) && q.Counts.Consumers == 0)
        {
            return null;
        }

        Silence? worst = null;
        foreach (KeyFlow flow in q.Activity.Sources)
        {
            long silentMs = q.NowMs - flow.LastMs;
            bool isSilent = flow.Count >= KeyFlow.SteadyCount && flow.LastMs - flow.FirstMs >= SteadyMs
                && silentMs >= Math.Max(SteadyMs, 3 * flow.LongestPause.DurationMs) && silentMs < KeyFlow.MaxSilenceMs;
            if (isSilent && Judge(q, flow) is { } silence && !(worst?.Severity >= silence.Severity))
            {
                worst = silence;
            }
        }

        return worst;
    }

    /// <summary>
    /// Decides how serious the silence of a routing key is. A batch job that has finished is silent, too. So silence alone is no
    /// warning: the publisher must have changed to a key that reaches fewer queues.
    /// </summary>
    private static Silence? Judge(in Facts q, KeyFlow flow)
    {
        KeyFlow? successor = q.Moment.SuccessorOf(flow);
        bool isAwaited = q.Counts.Consumers > 0 || q.NowMs - q.Queue.UsedAtMs < MinuteMs;
        if (successor is not null)
        {
            // If the new key reaches at least as many queues as the old key, somebody has bound queues for it, so the change was
            // planned.
            return q.Activity.Sources.Contains(successor) ? null
                : new(flow, successor, isAwaited && successor.Queues < flow.Queues ? Warning : Notice);
        }

        // A key may also end on purpose while its service runs, like that of a marketing campaign.
        long silentMs = q.NowMs - flow.LastMs;
        bool isServiceActive = flow.Service is { IsNamed: true } service && q.NowMs - service.LastMs < silentMs / 2;
        if (isAwaited && isServiceActive && silentMs >= Math.Max(2 * MinuteMs, 10 * flow.LongestPause.DurationMs))
        {
            return new(flow, null, Notice);
        }

        return q.Activity.Arrivals.LastMs <= flow.LastMs && q.Counts.Total == 0 ? new(flow, null, Normal) : null;
    }

    private static string TextOf(Facts q, Silence silence)
    {
        KeyFlow flow = silence.Flow;
        string what = q.NamesClients && !flow.Exchange.Utf8.IsEmpty
            ? $"the messages with the {(IsOfMqtt(q) ? "topic" : "key")} \"{KeyOf(q, flow)}\"" : "the messages";
        string who = q.NamesClients && flow.Service is { IsNamed: true } service ? $"{service.Name}" : "their publisher";
        string why = silence switch
        {
            { Successor: { } next } => $"; {who} now sends {(q.NamesClients ? $"\"{KeyOf(q, next)}\"" : "another key")}"
                + $"{(next.Exchange.Equals(flow.Exchange) ? "" : $" to {Facts.NameOf(next.Exchange)}")}"
                + ", which does not reach this queue",
            _ when q.Refusal is not null => $"; {Sentences.Refused(q)}",
            _ when flow.Service?.LastMs > flow.LastMs + SteadyMs => $", while {who} goes on with other messages",
            _ => "",
        };
        return $"{what} stopped {Sentences.Duration(q.NowMs - flow.LastMs)} ago, after {Plural.Of(flow.Count, "message")} in "
            + $"{Sentences.Duration(flow.LastMs - flow.FirstMs)}{why}";
    }

    private static string TextOfMissedKey(Facts q)
    {
        KeyFlow flow = q.Moment.MissedKeyOf(q)!;
        string bindings = string.Join(
            ", ", q.Queue.Bindings.Take(MaxOwnBindings).Select(each => $"\"{each.Key}\" from {each.Exchange}"));
        return $"a consumer waits, but no message has ever reached the queue; the exchange {flow.Exchange} has got "
            + $"{Plural.Of(flow.Count, "message")} with {(q.NamesClients ? $"the key \"{flow.Key}\"" : "a similar key")}, and "
            + (bindings.Length == 0 ? "the queue has no binding" : $"the queue is bound only with {bindings}");
    }

    /// <param name="Successor">See <see cref="FindSuccessor"/>.</param>
    private sealed record Silence(KeyFlow Flow, KeyFlow? Successor, Severity Severity);
}

/// <summary>Compares names and routing keys by their words, whatever their separators, case and plural.</summary>
internal static class KeyWords
{
    private const int MinStemLetters = 4;
    private const int MaxStemLetters = 5;

    private static readonly char[] Separators = ['.', '-', '_', ':', '/', ' ', '*', '#', '@'];

    public static string[] Of(string text) => Array.ConvertAll(
        text.ToUpperInvariant().Split(Separators, StringSplitOptions.RemoveEmptyEntries), word => word.TrimEnd('S'));

    /// <summary>The replicas of a service often have names such as <c>accounts-7f9c</c>.</summary>
    public static bool BeginAlike(string one, string other) => Of(one).FirstOrDefault() == Of(other).FirstOrDefault();

    /// <summary>Whether at most one word was added, removed or changed. Another number is another device, not a change.</summary>
    public static bool AreNearlyEqual(string one, string other)
    {
        string[] removed = [.. Of(one).Except(Of(other))];
        string[] added = [.. Of(other).Except(Of(one))];
        bool isRenumbered = removed is [var before] && added is [var after]
            && before.All(char.IsAsciiHexDigit) && after.All(char.IsAsciiHexDigit);
        return removed.Length <= 1 && added.Length <= 1 && !isRenumbered && ShareAStem(one, other);
    }

    public static bool ShareAStem(string one, string other) => StemsOf(one).Intersect(StemsOf(other)).Any();

    private static IEnumerable<string> StemsOf(string text) =>
        from word in Of(text) where word.Length >= MinStemLetters select word[..Math.Min(word.Length, MaxStemLetters)];
}
