using System.Collections.Immutable;
using static RaftMQ.Monitoring.Diagnosis.Severity;

namespace RaftMQ.Monitoring.Diagnosis;

/// <summary>
/// The one table of rules that diagnoses queues and exchanges (src/RaftMQ.Monitoring/README.md#diagnosis). The overview, the page
/// of a queue, <c>raftmq top</c>, <c>raftmq queue explain</c> and the metrics all show its findings. A warning needs one of three
/// harms: see <see cref="LossRules"/>, <see cref="WaitRules"/> and <see cref="FlowRules"/>.
/// </summary>
internal static class RuleTable
{
    public const int MinuteMs = 60_000;

    /// <summary>The state of a queue to which no other rule applies.</summary>
    public static Rule Idle { get; } =
        new("idle", Targets.AllQueues, (in _) => Normal, Sentences.Idle) { Scope = RuleScope.All };

    /// <summary>Among findings of equal severity, the earlier rule comes first.</summary>
    public static ImmutableArray<Rule> All { get; } =
    [
        WaitRules.Paused,
        MqttRules.SharedClientId,
        .. LossRules.Losing,
        .. LossRules.Removed,
        .. FlowRules.Stopped,
        LossRules.DeadLetters,
        LossRules.NoDeadLetterRoute,
        WaitRules.Full,
        WaitRules.Failing,
        .. WaitRules.Blocked,
        WaitRules.Stalled,
        WaitRules.NoConsumer,
        WaitRules.Growing,
        WaitRules.FillsMemory,
        LossRules.Parked,
        LossRules.NoRetention,
        new("stream", Targets.Stream, (in _) => Normal, Sentences.Stream)
        {
            Advice = q =>
            [
                new("an AMQP consumer without x-stream-offset gets only new messages"),
                new("to read all messages", $"read {q.Argument}"),
            ],
        },
        .. MqttRules.NormalStates,
        new("delaying", Targets.Queues, (in q) => If(q is { IsForWaiting: true, Counts.Counters.Published: > 0 }, Normal),
            Sentences.Delaying),
        new("dropping", Targets.Queues, (in q) => If(q.IsFullOfNewest || LossRules.WorstDrop(q) == Normal, Normal),
            Sentences.Dropping)
        {
            Advice = q => [new("to see what was dropped", $"drops --queue {q.Argument}")],
        },
        new("flowing", Targets.Queues, (in q) => If(q.Rate(Figure.Accepted) > 0, Normal), Sentences.Flowing)
        {
            Scope = RuleScope.All,
        },
        WaitRules.Unacked,
        new("delayed", Targets.Queues, (in q) => If(q.Counts.Delayed > 0, Normal), Sentences.Delayed),
        new("unused", Targets.Queues, (in q) => If(q.Counts.Counters.Published == 0, Normal), Sentences.Unused)
        {
            Advice = q => [new("if messages were published, check whether they were dropped", $"drops{q.HostOption}")],
        },
        LossRules.Unroutable,
        .. WaitRules.OfExchanges,
    ];

    /// <summary>The states that can give a notice or a warning. Only these can be muted.</summary>
    public static ImmutableArray<AlarmingState> Alarming { get; } =
        [.. All.Where(rule => rule.Bit is not null).GroupBy(rule => rule.State).Select(same => new AlarmingState([.. same]))];

    private static Dictionary<(string State, bool IsOfExchange), uint> Masks { get; } = All
        .SelectMany(rule => new[] { rule.State, rule.FormerState }.OfType<string>(), (rule, name) => (rule, name))
        .GroupBy(each => (each.name, each.rule.Subjects == Targets.Exchanges), each => each.rule.Mask)
        .ToDictionary(same => same.Key, same => same.Aggregate((one, other) => one | other));

    /// <summary>
    /// The rules that apply: warnings first, then notices, then normal states, and then muted ones. A queue always has one that
    /// is not muted.
    /// </summary>
    public static IEnumerable<Verdict> Judge(Facts facts)
    {
        List<Verdict> all = [.. All.Select(rule => rule.Judge(facts)).OfType<Verdict>()];
        if (all.TrueForAll(verdict => verdict.IsMuted) && Idle.Judge(facts) is { } idle)
        {
            all.Add(idle);
        }

        return all.OrderBy(verdict => verdict.IsMuted).ThenByDescending(verdict => verdict.Severity);
    }

    /// <summary>
    /// A number that is higher for a worse state: that of the first verdict of <see cref="Judge"/>. All normal states have 0, so
    /// healthy queues do not change their places in a list.
    /// </summary>
    public static long RankOf(Facts facts)
    {
        long highest = 0;
        for (int i = 0; i < All.Length; i++)
        {
            if (All[i].Judge(facts) is { IsMuted: false, Severity: > Normal } verdict)
            {
                highest = Math.Max(highest, ((int)verdict.Severity * (All.Length + 1)) + All.Length - i);
            }
        }

        return highest;
    }

    /// <summary>The bits of the muted warnings that the name of a state stands for; 0 for an unknown name.</summary>
    public static uint MaskOf(string state, bool isOfExchange) => Masks.GetValueOrDefault((state, isOfExchange));

    /// <param name="keys">See <see cref="QueueView.MutedByKeys"/>.</param>
    public static string[] StatesIn(string? keys) =>
        keys?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];

    public static Severity? If(bool applies, Severity severity) => applies ? severity : null;

    public static AdviceStep ShowHistory(Facts q) => new("to see who has changed what", $"queue history {q.Argument}");

    public static AdviceStep Mute(Facts facts, string state) =>
        new("if this is intended", $"{(facts.Name.IsOfExchange ? "exchange" : "queue")} mute {facts.Argument} {state}");
}

/// <summary>A state with the rules that can give it. Each rule finds another cause.</summary>
internal sealed class AlarmingState(Rule[] rules)
{
    public string Name => rules[0].State;

    public bool IsOfExchanges => rules[0].Subjects == Targets.Exchanges;

    public uint Mask { get; } = rules.Aggregate(0u, (mask, rule) => mask | rule.Mask);

    /// <summary>The most severe notice or warning that is not muted; null for none.</summary>
    public Verdict? Judge(in Facts facts)
    {
        Verdict? worst = null;
        foreach (Rule rule in rules)
        {
            if (rule.Judge(facts) is { IsMuted: false } verdict && verdict.Severity > (worst?.Severity ?? Normal))
            {
                worst = verdict;
            }
        }

        return worst;
    }
}
