namespace RaftMQ.Contracts;

/// <summary>One thing that has happened to a message, a queue or an exchange.</summary>
/// <param name="TimeMs">In milliseconds since 1970.</param>
/// <param name="Text">What has happened, for people, without the name of the queue. Its words may change.</param>
/// <param name="IsLoss">Whether messages have been lost, or may have been lost.</param>
public sealed record EventResponse(
    long TimeMs,
    [property: AllowedValues(
        "published", "enqueued", "replied", "delivered", "acked", "rejected", "returned", "delayed", "dead-lettered", "moved",
        "parked", "redriven", "retired", "dropped", "declared", "changed", "paused", "resumed", "purged", "deleted", "bound",
        "unbound", "consumer-joined", "consumer-left", "restored", "discarded", "refused")]
    string Kind,
    string Text, bool IsLoss)
{
    /// <summary>The queue in which the event has happened; missing if it was an exchange.</summary>
    public string? Queue { get; init; }

    /// <summary>The exchange in which the event has happened. The default exchange is named amq.default.</summary>
    public string? Exchange { get; init; }

    /// <summary>The routing key of a publish or of a binding.</summary>
    public string? RoutingKey { get; init; }

    /// <summary>Why or how, for programs, such as connection-broke. For a drop, this is its reason.</summary>
    public string? Cause { get; init; }

    /// <summary>The queues to which a publish, a dead letter or a moved message has gone.</summary>
    public IReadOnlyList<string>? Queues { get; init; }

    /// <summary>The user who has caused the event, or who has got the delivery.</summary>
    public string? User { get; init; }

    /// <summary>The name of that user's client: its connection_name, or the product in its User-Agent.</summary>
    public string? Client { get; init; }

    /// <summary>The IP address of that client.</summary>
    public string? Address { get; init; }

    /// <summary>The number of a delivery, or the number of messages that were purged, deleted, restored or discarded.</summary>
    public long? Count { get; init; }

    /// <summary>The entry of the trash that has got the messages, or that has had them.</summary>
    public uint? Trash { get; init; }
}

/// <summary>What has happened to one message.</summary>
/// <param name="Id">The id that the broker gave to the message.</param>
/// <param name="Events">The oldest first.</param>
/// <param name="Copies">Where the message is now; empty if it has left all its queues.</param>
public sealed record MessageTrace(string Id, IReadOnlyList<EventResponse> Events, IReadOnlyList<MessageCopy> Copies)
{
    /// <summary>The publisher's id of the message.</summary>
    public string? MessageId { get; init; }

    /// <summary>The id that relates a reply to its request.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>The group of the message.</summary>
    public string? Group { get; init; }

    /// <summary>The trace id in the header traceparent.</summary>
    public string? TraceId { get; init; }

    /// <summary>How many events are left out, because the user may not read their queues.</summary>
    public int Hidden { get; init; }

    /// <summary>How many events are left out of the middle of a very long trace.</summary>
    public int Omitted { get; init; }
}

/// <summary>A message in a queue, or in a delayed exchange.</summary>
/// <param name="State">What the message waits for.</param>
/// <param name="Handle">Names the message in a request that shows or changes it.</param>
public record MessageCopy(
    [property: AllowedValues("ready", "unacked", "delayed", "parked", "blocked")] string State, string Handle)
{
    /// <summary>Missing if the message waits in an exchange.</summary>
    public string? Queue { get; init; }

    /// <summary>The delayed exchange in which the message waits.</summary>
    public string? Exchange { get; init; }
}

/// <summary>The messages that have an id.</summary>
/// <param name="Messages">The newest first.</param>
/// <param name="More">Whether older messages have the id, too.</param>
/// <param name="Coverage">The time that was searched.</param>
public sealed record TraceResponse(IReadOnlyList<MessageTrace> Messages, bool More, JournalCoverage Coverage);

/// <summary>The changes of a queue or an exchange.</summary>
/// <param name="Events">The newest first.</param>
/// <param name="More">Whether the journal has older events than these.</param>
/// <param name="Coverage">The time that was searched.</param>
public sealed record HistoryResponse(IReadOnlyList<EventResponse> Events, bool More, JournalCoverage Coverage);

/// <summary>The time for which the journal of one node has all events, except in the gaps.</summary>
/// <param name="Node">The node whose journal was read. Another node may have other gaps.</param>
/// <param name="SinceMs">In milliseconds since 1970. A trace may not find a message that was published earlier.</param>
/// <param name="UntilMs">In milliseconds since 1970.</param>
/// <param name="Gaps">The oldest first.</param>
public sealed record JournalCoverage(uint Node, long SinceMs, long UntilMs, IReadOnlyList<JournalGap> Gaps);

/// <summary>A time in which events may be missing.</summary>
/// <param name="FromMs">In milliseconds since 1970.</param>
/// <param name="ToMs">In milliseconds since 1970.</param>
/// <param name="Cause">Why the events are missing, for programs.</param>
/// <param name="Text">The same for people. Its words may change.</param>
public sealed record JournalGap(
    long FromMs, long ToMs, [property: AllowedValues("skipped", "missed", "evicted", "damaged")] string Cause, string Text);

/// <summary>A waiting message that contains a text.</summary>
/// <param name="State">What the message waits for.</param>
/// <param name="Handle">Names the message in a request that shows or changes it.</param>
/// <param name="Id">The id that the broker gave to the message.</param>
/// <param name="Excerpt">The part of the body around the text, or else the beginning of the body.</param>
public sealed record SearchMatch(string State, string Handle, string Id, string Excerpt) : MessageCopy(State, Handle)
{
    /// <summary>The publisher's id of the message.</summary>
    public string? MessageId { get; init; }
}

/// <summary>One step of a search through the waiting messages of all queues.</summary>
/// <param name="Matches">The matches of this step.</param>
/// <param name="Searched">How many messages this step has examined.</param>
/// <param name="Total">How many messages waited at the first step, in the queues that the user may read.</param>
public sealed record SearchResponse(IReadOnlyList<SearchMatch> Matches, int Searched, long Total)
{
    /// <summary>Send this as "after" to continue. Missing when the search is complete.</summary>
    public string? Next { get; init; }
}
