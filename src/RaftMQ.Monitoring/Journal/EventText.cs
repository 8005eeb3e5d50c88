using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Monitoring.Journal;

/// <summary>Describes events in words. A text does not name the queue or exchange to which its event belongs.</summary>
internal static class EventText
{
#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
    /// <param name="queues">Where a publish, a dead letter or a moved message has gone.</param>
    public static string Of(in QueueEvent what, IReadOnlyList<string> queues) => what.Kind switch
    {
        EventKind.Published => Published(what),
        EventKind.Enqueued when what.Cause == EventCause.Will => "waits until the connection of its client ends",
        EventKind.Enqueued when what.Trash != 0 => $"restored from entry {what.Trash} of the trash",
        EventKind.Enqueued => what.DurationMs > 0 ? $"delayed for {Duration(what.DurationMs)}" : "arrived",
        EventKind.Replied => "sent as a direct reply, without a queue",
        EventKind.Delivered => $"delivered{(what.Count > 1 ? " again" : "")}{WithoutAck(what)} to {Who(what.Sender)}",
        EventKind.Acked => $"acked{By(what)}",
        EventKind.Rejected => $"rejected{By(what)}",
        EventKind.Returned => Returned(what),
        EventKind.Delayed => $"waits {Duration(what.DurationMs)} before the next delivery",
        EventKind.DeadLettered => $"{Death(what.Cause)}dead-lettered{To(queues)}",
        EventKind.Moved when what.Cause == EventCause.Will => $"the client is gone; the will was published{To(queues)}",
        EventKind.Moved when what.Cause == EventCause.Migrated => $"moved to another cluster{By(what)}",
        EventKind.Moved => what.Subject.IsOfExchange ? $"the delay ended; routed{To(queues)}" : $"moved{To(queues)}{By(what)}",
        EventKind.Parked => $"{Death(what.Cause)}parked",
        EventKind.Redriven => $"{(what.Subject.IsOfExchange ? "the delay was ended" : "redriven")}{By(what)}",
        EventKind.Retired => $"removed by the retention limit of the stream{ToTrash(what)}",
        EventKind.Dropped => Dropped(what) + WhichSetting(what) + ToTrash(what),
        EventKind.Declared => $"declared{By(what)}",
        EventKind.Changed => $"the settings were changed{By(what)}: {what.Settings}",
        EventKind.Paused => $"paused{By(what)}",
        EventKind.Resumed => $"resumed{By(what)}",
        EventKind.Purged => $"{Plural.Of(what.Count, "message was", "messages were")} purged{By(what)}{ToTrash(what)}",
        EventKind.Deleted =>
            $"deleted{(what.Count > 0 ? $" with {Plural.Of(what.Count, "message")}" : "")}{WhyDeleted(what)}{ToTrash(what)}",
        EventKind.Restored =>
            $"{Plural.Of(what.Count, "message was", "messages were")} restored from entry {what.Trash} of the trash{By(what)}",
        EventKind.Discarded => $"entry {what.Trash} of the trash, with {Plural.Of(what.Count, "message")}, " + what.Cause switch
        {
            EventCause.Expired => "has ended, because its time was over",
            EventCause.NoRoom => "was evicted, because memory or disk space was needed",
            _ => $"was erased{By(what)}",
        },
        EventKind.Bound => $"{Binding(what)} was added{By(what)}",
        EventKind.Unbound => Unbound(what),
        EventKind.ConsumerJoined => $"{Who(what.Sender)} began to consume{WithoutAck(what)}",
        EventKind.ConsumerLeft when what.Cause == EventCause.TakenOver =>
            $"{Who(what.Sender)} took the session from another connection with the same client id",
        EventKind.ConsumerLeft => $"{Who(what.Sender)} stopped consuming{WhyLeft(what.Cause)}",
        EventKind.VirtualHostDeleted => throw new UnreachableException("The journal does not store this event."),
    };

    public static string Of(GapCause cause) => cause switch
    {
        GapCause.Skipped => "events came faster than the journal records them; busy queues are affected first",
        GapCause.Missed => "this node was down or far behind; another node may have the events",
        GapCause.Evicted => "events were removed for lack of space; frequent events are removed first",
        GapCause.Damaged => "the disk has lost or refused events; another node may have them",
    };

    private static string Dropped(in QueueEvent what) => what.Reason switch
    {
        DropReason.Expired => "dropped, because its time to live ended",
        DropReason.OverLimit => "dropped, because the queue was at its length limit",
        DropReason.Rejected => "dropped, because the queue has no dead-letter exchange",
        DropReason.TooManyParked => "dropped, because the queue had too many parked messages",
        DropReason.DeadLetterLost => $"{Death(what.Cause)}dropped, because the dead letter "
            + (what.HadRoute ? "was sent to a full queue, or would have formed a cycle" : "had no route"),
        DropReason.Unroutable when !what.IsLoss => $"nobody subscribes to the topic {TopicOf(what)}",
        DropReason.Unroutable when what.Subject.Utf8.IsEmpty => $"dropped, because no queue has the name {what.RoutingKey}",
        DropReason.Unroutable => $"dropped, because no binding matched the key {KeyOf(what.RoutingKey)}",
        DropReason.Returned => $"returned to {Who(what.Sender)}, because the key {KeyOf(what.RoutingKey)} had no route",
        DropReason.Refused => "refused, because the queue was full",
        DropReason.Duplicate => "dropped as a duplicate",
        DropReason.Purged => $"purged{By(what)}",
        DropReason.Deleted => $"deleted{By(what)}",
        DropReason.QueueDeleted or DropReason.QueueExpired =>
            $"{(what.Trash == 0 ? "lost" : "removed")} when the queue was deleted{WhyDeleted(what)}",
        DropReason.Unconfirmed => $"perhaps lost: the connection of {Who(what.Sender)} "
            + $"{(what.Cause == EventCause.NodeLost ? "ended with its node" : "broke")} {Duration(what.DurationMs)} later",
        DropReason.Replaced => "replaced by a newer message",
        DropReason.Cancelled when what.Cause == EventCause.Will =>
            "withdrawn, because the client disconnected normally, or came back in time",
        DropReason.Cancelled => "cancelled by its publisher",
        DropReason.Skipped => "skipped, because no subscription or permission covered it any more, or its QoS was 0",
        DropReason.ResultLost => $"acked{By(what)}, but the paused publishes before the ack were never stored",
    };
#pragma warning restore CS8524

    /// <summary>For example "checkout as shop (10.0.3.7)". The user guest is left out if the client has a name.</summary>
    public static string Who(in Sender sender)
    {
        string name = ($"{sender.Client}", $"{sender.User}") switch
        {
            (_, "") => "an unknown client",
            ("", var user) => $"the user {user}",
            (var client, "guest") => client,
            var (client, user) => client == user ? client : $"{client} as {user}",
        };
        return sender.Address.IsEmpty ? name : $"{name} ({sender.Address})";
    }

    public static string Who(ClientErrorReport error) =>
        Who(new Sender(Utf8Text.Of(error.User ?? ""), Utf8Text.Of(error.ClientName ?? ""), Utf8Text.Of(error.Address)));

    /// <summary>Begins with a space; empty if the broker has acted by itself.</summary>
    public static string By(in QueueEvent what) => what.Sender.User.IsEmpty ? "" : $" by {Who(what.Sender)}";

    /// <summary>The time to live or the limit that has caused a drop. Begins with a space; may be empty.</summary>
    public static string WhichSetting(in QueueEvent drop) => drop switch
    {
        { Settings.IsEmpty: false } => $" ({drop.Settings})",
        { Reason: DropReason.Expired, DurationMs: > 0 } =>
            $" (the time to live is {drop.DurationMs:N0} ms, set by the publisher)",
        _ => "",
    };

    /// <summary>Begins with a space or a comma; may be empty.</summary>
    public static string WhyDeleted(in QueueEvent what) => what.Cause switch
    {
        EventCause.Unused when what.Settings.IsEmpty => ", because nobody had used it for its expiry time",
        EventCause.Unused => $", because nobody had used it for too long ({what.Settings})",
        EventCause.LastConsumerLeft => ", because its last consumer left (auto-delete)",
        EventCause.OwnerLeft => ", because its connection ended (exclusive)",
        EventCause.LastBindingRemoved => ", because its last binding was removed (auto-delete)",
        _ => By(what),
    };

    /// <summary>Begins with a semicolon; empty unless the trash has got the messages.</summary>
    public static string ToTrash(in QueueEvent what) => what.Trash == 0 ? "" : $"; put into the trash as entry {what.Trash}";

    public static string Unbound(in QueueEvent what) => $"{Binding(what)} was removed" + what.Cause switch
    {
        EventCause.ExchangeDeleted => $" when {what.Exchange} was deleted{By(what)}",
        EventCause.TargetDeleted or EventCause.TargetRetired => $" when {what.Target} was deleted",
        _ => By(what),
    };

    /// <summary>Begins with a comma; empty for an orderly end.</summary>
    public static string WhyLeft(EventCause cause) => cause switch
    {
        EventCause.ConnectionBroke => ", because its connection broke",
        EventCause.NodeLost => ", because its node stopped or was cut off",
        EventCause.QueueDeleted => ", because the queue was deleted",
        _ => "",
    };

    public static string Duration(long ms) => ms switch
    {
        < 2_000 => $"{ms} ms",
        < 120_000 => Plural.Of(ms / 1_000, "second"),
        < 7_200_000 => Plural.Of(ms / 60_000, "minute"),
        _ => Plural.Of(ms / 3_600_000, "hour"),
    };

    private static string Published(in QueueEvent what) => what switch
    {
        { Cause: EventCause.Mqtt } => $"published to the MQTT topic {TopicOf(what)}",
        { Cause: EventCause.Will } => $"stored as a will for the MQTT topic {TopicOf(what)}",
        { Subject.Utf8.IsEmpty: true } => $"published to the queue {what.RoutingKey}",
        _ => $"published to {what.Subject} with the key {KeyOf(what.RoutingKey)}",
    } + (By(what) is [_, ..] by ? $",{by}" : "");

    private static Utf8Text TopicOf(in QueueEvent what) => MqttTopics.SwapSeparators(what.RoutingKey);

    private static string Returned(in QueueEvent what) => what.Cause switch
    {
        EventCause.Nacked => $"nacked{By(what)}",
        EventCause.Failed => $"returned as failed{By(what)}",
        EventCause.Unsent => "requeued before the node had sent it",
        EventCause.LeaseEnded => "its lease ended without an ack",
        EventCause.ConsumerLeft => $"requeued, because {Who(what.Sender)} left without an ack",
        _ => $"released{By(what)}",
    };

    /// <summary>Ends with a space; empty for a rejection, which is an event of its own.</summary>
    private static string Death(EventCause cause) => cause switch
    {
        EventCause.Expired => "its time to live ended; ",
        EventCause.TooManyFailures => "failed too often; ",
        EventCause.QueueFull => "the queue was at its length limit; ",
        _ => "",
    };

    private static string Binding(in QueueEvent what) =>
        $"the binding {KeyOf(what.RoutingKey)} from {what.Exchange} to {what.Target}";

    private static string KeyOf(Utf8Text key) => key.IsEmpty ? "\"\"" : $"{key}";

    private static string To(IReadOnlyList<string> queues) => queues is [] ? "" : $" to {string.Join(", ", queues)}";

    private static string WithoutAck(in QueueEvent what) => what.Cause == EventCause.WithoutAck ? " without ack" : "";
}
