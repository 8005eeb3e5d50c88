namespace RaftMQ.Contracts;

/// <summary>The problems, the nodes and the message counts of the cluster.</summary>
public sealed record Overview
{
    /// <summary>The reporting node.</summary>
    public required uint Node { get; init; }

    /// <summary>The id of the cluster in 32 hexadecimal digits; null while the node is uninitialised.</summary>
    public required string? Cluster { get; init; }

    /// <summary>When the counts were read, in milliseconds since 1970.</summary>
    public required long TimeMs { get; init; }

    /// <summary>The latest term that the node knows.</summary>
    public required ulong Term { get; init; }

    /// <summary>The leader that the node knows; null for none.</summary>
    public required uint? Leader { get; init; }

    /// <summary>Whether the totals may be stale, because the node is cut off or behind.</summary>
    public required bool Stale { get; init; }

    /// <summary>What is wrong, the critical problems first.</summary>
    public required IReadOnlyList<OverviewProblem> Problems { get; init; }

    /// <summary>The findings about queues that are worth a look, but may be normal.</summary>
    public required IReadOnlyList<OverviewProblem> Notices { get; init; }

    /// <summary>The members; empty for a user without a role.</summary>
    public required IReadOnlyList<OverviewNode> Nodes { get; init; }

    /// <summary>For each voter: whether it may be stopped now. Empty for a user without a role.</summary>
    public IReadOnlyList<NodeLoss> Reserve { get => field ?? []; init; }

    /// <summary>The sums over the queues; null while the node cannot read its queues.</summary>
    public required OverviewTotals? Totals { get; init; }

    /// <summary>Messages per second in the last 5 to 10 seconds; null if the node has no sample to compare with.</summary>
    public required OverviewRates? Rates { get; init; }

    /// <summary>
    /// The five virtual hosts with the most traffic, and the five with the most messages. The most traffic comes first.
    /// </summary>
    public required IReadOnlyList<OverviewVhost> Vhosts { get; init; }
}

/// <summary>What would happen if a voter stopped now.</summary>
/// <param name="Node">The voter.</param>
/// <param name="ClusterGoesOn">Whether the other voters are a healthy majority, whose members all reach each other.</param>
/// <param name="WouldComeBack">Whether the voter would start again, and could connect to the others.</param>
public sealed record NodeLoss(uint Node, bool ClusterGoesOn, bool WouldComeBack)
{
    /// <summary>Whether the cluster would go on and serve its clients as before, and the voter would come back.</summary>
    public bool MayStop => ClusterGoesOn && WouldComeBack && !HarmsClients;

    /// <summary>Whether the other voters could not take the clients of the voter, or would confirm much more slowly.</summary>
    public bool HarmsClients { get; init; }

    /// <summary>Why the voter should not be stopped; null if it may be.</summary>
    public string? Reason { get; init; }

    /// <summary>What to do about the reason; null if there is none.</summary>
    public string? Advice { get; init; }
}

/// <summary>The backlog and the rates of one virtual host.</summary>
/// <param name="Vhost">The name of the virtual host.</param>
/// <param name="Totals">The sums over its queues, without deleted queues.</param>
/// <param name="Rates">Null if the node has no sample to compare with.</param>
public sealed record OverviewVhost(string Vhost, OverviewTotals Totals, OverviewRates? Rates);

/// <summary>Something that is wrong with the cluster, a node or a queue.</summary>
/// <param name="Severity">critical or warning; among the notices, notice.</param>
/// <param name="Code">The kind of problem, for programs. For a queue or an exchange: the state of its finding.</param>
/// <param name="Text">What is wrong.</param>
/// <param name="Advice">What to do.</param>
/// <param name="Node">The node that has the problem, if any.</param>
/// <param name="Vhost">The virtual host of the queue, or the virtual host that uses a limit.</param>
/// <param name="Queue">The queue that has the problem, if any.</param>
public sealed record OverviewProblem(
    string Severity, string Code, string Text, string Advice, uint? Node = null, string? Vhost = null, string? Queue = null)
{
    /// <summary>A few words that name the kind of problem, such as "Binding removed".</summary>
    public string Title
    {
        get => field ?? (Code is [var first, .. var rest] ? char.ToUpperInvariant(first) + rest.Replace('-', ' ') : "");
        init;
    }

    /// <summary>The text without the name of the queue or exchange.</summary>
    public string Cause
    {
        get => field ?? Text;
        init;
    }

    /// <summary>When the problem began, in milliseconds since 1970.</summary>
    public long? SinceMs { get; init; }

    /// <summary>Whether sinceMs is only the time at which the responding node first saw the problem.</summary>
    public bool MayBeOlder { get; init; }

    /// <summary>The exchange that has the problem, if any. The default exchange is named amq.default.</summary>
    public string? Exchange { get; init; }

    /// <summary>The entry of the trash that has the messages.</summary>
    public uint? Trash { get; init; }

    /// <summary>The broker's id of the message that the text names.</summary>
    public string? Message { get; init; }

    /// <summary>The commands in the advice for which the console has a button or a page; null for none.</summary>
    public IReadOnlyList<string>? Commands { get; init; }

    /// <summary>For a limit that a request can raise: "vhost" or "cluster", whichever owns the limit.</summary>
    public string? LimitOf { get; init; }

    /// <summary>The severity of a problem that makes the cluster refuse clients, now or soon.</summary>
    public const string Critical = "critical";

    /// <summary>The severity of a problem that needs attention while the cluster still works.</summary>
    public const string Warning = "warning";
}

/// <summary>The message counts of one or several queues. The counters from published to dropped never decrease.</summary>
/// <param name="Queues">How many queues are counted.</param>
/// <param name="Consumers">Subscribed consumers.</param>
/// <param name="Ready">Messages that can be received. The messages of streams do not count.</param>
/// <param name="Unacked">Messages that are delivered, and not yet settled.</param>
/// <param name="Delayed">Messages that are not due yet.</param>
/// <param name="Blocked">Messages that wait for other messages of their group.</param>
/// <param name="Parked">Messages that wait for a redrive.</param>
/// <param name="Stored">The messages of streams.</param>
/// <param name="Bytes">The size of the messages in all states.</param>
/// <param name="Published">Messages that were added.</param>
/// <param name="Delivered">Deliveries since the reporting node loaded its state.</param>
/// <param name="Acked">Messages that were acked.</param>
/// <param name="DeadLettered">Messages that have reached a dead-letter target.</param>
/// <param name="Dropped">Messages that a queue has dropped: expired, over its limit, or rejected.</param>
public sealed record OverviewTotals(
    int Queues, int Consumers, long Ready, long Unacked, long Delayed, long Blocked, long Parked, long Stored, long Bytes,
    long Published, long Delivered, long Acked, long DeadLettered, long Dropped);

/// <summary>How fast the counters grow, in messages per second.</summary>
/// <param name="Redelivered">The part of the deliveries that repeats a message.</param>
/// <param name="Dropped">Messages that a queue has dropped: expired, over its limit, or rejected.</param>
/// <param name="Unroutable">Messages that an exchange has dropped, because they had no route; 0 for a queue.</param>
public sealed record OverviewRates(
    double Published, double Delivered, double Acked, double Redelivered, double Dropped, double Unroutable);

/// <summary>The event <c>queue</c> of the event stream.</summary>
/// <param name="TimeMs">When the counts were read, in milliseconds since 1970.</param>
/// <param name="Totals">Null while the queue does not exist.</param>
/// <param name="Rates">Null if the node has no sample to compare with.</param>
public sealed record QueueOverview(string Queue, string Vhost, long TimeMs, OverviewTotals? Totals, OverviewRates? Rates);

/// <summary>The event <c>end</c> of the event stream.</summary>
/// <param name="Reason">stopping, not-authenticated or not-permitted.</param>
public sealed record SseEndEvent(string Reason);

/// <summary>The node's samples of the last hour, the oldest first.</summary>
/// <param name="Overview">The sums over the virtual hosts that the user may see.</param>
/// <param name="Queue">Empty unless the request names a queue that exists.</param>
public sealed record OverviewHistory(IReadOnlyList<HistoryPoint> Overview, IReadOnlyList<HistoryPoint> Queue);

/// <summary>One sample.</summary>
/// <param name="TimeMs">In milliseconds since 1970.</param>
/// <param name="Rates">The averages since the previous sample; null for the first one.</param>
public sealed record HistoryPoint(long TimeMs, StateTotals Totals, OverviewRates? Rates);

/// <summary>The number of messages in each state.</summary>
public sealed record StateTotals(long Ready, long Unacked, long Delayed, long Blocked, long Parked, long Stored);

/// <summary>Source-generated JSON for the overview and its events.</summary>
[JsonSerializable(typeof(Overview))]
[JsonSerializable(typeof(IReadOnlyList<NodeLoss>))]
[JsonSerializable(typeof(QueueOverview))]
[JsonSerializable(typeof(SseEndEvent))]
[JsonSerializable(typeof(OverviewHistory))]
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true)]
public sealed partial class OverviewJson : JsonSerializerContext;
