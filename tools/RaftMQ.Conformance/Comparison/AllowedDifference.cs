using RaftMQ.Conformance.Programs;
using static RaftMQ.Conformance.Comparison.Amqp10Causes;
using static RaftMQ.Conformance.Comparison.Causes;
using static RaftMQ.Conformance.Comparison.DelayCauses;
using static RaftMQ.Conformance.Comparison.StreamCauses;

namespace RaftMQ.Conformance.Comparison;

/// <summary>
/// An intended difference between RaftMQ and RabbitMQ. Each instance is a row of a table in the README of this project.
/// </summary>
/// <param name="Reason">Why RaftMQ keeps the difference.</param>
/// <param name="Predicates">
/// The functions that recognise the difference, one for each symptom. Empty if no program can cause the difference.
/// </param>
internal sealed record AllowedDifference(string Name, string Reason, params Func<Difference, History, bool>[] Predicates)
{
    public static IReadOnlyList<AllowedDifference> General { get; } =
    [
        new("a message at its delivery limit", "stronger: it is not lost", PurgesParkedMessages, ListsParkedMessages)
        {
            EndsProgram = false,
        },
        new("a returned message of a quorum queue", "stronger: the order stays", KeepsItsPlace, GivesUpAnotherHead),
        new("a full queue with `reject-publish`", "stronger: the limit is exact", LimitsQuorumQueueExactly, DropsNoneForPolicy),
        new("`if-empty` and `if-unused` with a quorum queue", "stronger: no error", DeletesQuorumQueueConditionally),
        new("a transaction", "stronger: it is atomic",
            CommitsAllOrNothing, KeptNothingOfCommit, RoutesAtCommit, RoutedAtEarlierCommit, StoresCommitTogether,
            SettlesCommitTogether),
        new("messages that move at the same time", "stronger: they move atomically",
            OrdersArrivals, ChoosesAnotherConsumer, ReturnsTogether, DeliversHeadBeforeDropping, SendsNothingToClosingChannel,
            CascadesInOneStep, DeadLettersKeepTheirPlaces, RejectsInDeliveryOrder, ReturnsPastClosingConsumer,
            StoresCopyBeforeDeadLetter),
        new("waits", "stronger: they end sooner",
            RetriesDeadLetterSooner, RetriesWithoutCopies, ExpiresNewHeadSooner, ResumesActiveConsumerSooner),
        new("`x-delivery-count` of a dead letter", "an exception: a message has no room for it", CountsNoClosedChannels)
        {
            EndsProgram = false,
        },
        Undone("an expired message in a count", "the message is dropped right after the reply", UndoExpiredHead),
        new("a `global` prefetch", "only allows more", SharesQuorumPrefetch),
        new("what RaftMQ refuses", "refused loudly", RefusesType, RefusesPattern, RefusesHashHeader),
        new("lost messages", "stronger: nothing is lost", IgnoresTagOfDeletedQueue, KeepsRedeclaredQueue),
        new("a full broker", "stronger: consumers can free space"),
        new("permissions", "only allows more"),
        new("properties and headers that are not valid", "invisible to a correct program"),
    ];

    public static IReadOnlyList<AllowedDifference> OfStreams { get; } =
    [
        new("retention", "stronger: it is exact"),
        new("starts and filters", "stronger: they are exact"),
        new("properties of a delivery", "stronger: nothing is lost", KeepsProperties) { EndsProgram = false },
        new("counts", "stronger: they are exact", CountsDeletedMessages) { EndsProgram = false },
        new("`if-empty` and `if-unused`", "stronger: nothing is lost", DeletesConditionally),
        new("no prefetch, `no-ack`, `queue.purge`", "only allows more", AllowsMore),
        new("`basic.get` and invalid values", "refused loudly, and the connection stays", RefusesGet, RefusesInterval),
        new("stored offsets", "only with an argument that RabbitMQ does not have"),
    ];

    public static IReadOnlyList<AllowedDifference> OfDelays { get; } =
    [
        new("`mandatory`", "stronger: a stored message is not reported as lost", ReturnsNothing) { EndsProgram = false },
        new("the alternate exchange", "stronger: no message comes early or twice", AlternatesWhenDue),
        new("a full target", "stronger: nothing is lost", WaitsForSpace, KeepsQuorumLimit),
        new("a message that is not yet final", "stronger: nothing is sent twice or after a rollback", HandsOverDeadLetter),
        new("`x-delayed-type` `topic`", "stronger: nothing is lost"),
        new("unusual values of `x-delay`", "only allows more"),
    ];

    public static IReadOnlyList<AllowedDifference> OfAmqp10 { get; } =
    [
        Undone("a prefetch that is given back", "stronger: a message that nobody has seen has not failed", UndoPrefetch),
        Undone("`delivery-count`", "one count of failures serves all protocols and queues", UndoCounts),
        Undone("notes", "stronger: every queue keeps them, with their types", UndoNotes),
        Undone("`x-group-id`", "only adds a header", UndoGroupHeader),
        Undone("the footer for a reader of 0-9-1", "it is stored beside the body", UndoFooter),
        Undone("`ttl` of a dead letter", "stronger: it does not expire again", UndoExpiration),
        Undone("the error for a full queue", "as in RabbitMQ 4.3", UndoFullQueue),
        Undone("an invalid message", "stronger: the client learns the reason, and keeps its link", UndoRejection) with
        {
            Predicates = [ReleasesNothingBeforeDetach],
        },
        Undone("counts of a stream", "stronger: they are exact", UndoCountOfStream) with { Predicates = [CountsLastChunk] },
        Undone("`available` of a waiting receiver", "the field has one meaning", UndoAvailable),
        new("a missing permission", "stronger: the other links stay", KeepsSession, ChecksPermissionFirst)
        {
            EndsProgram = false,
        },
        new("`undeliverable-here` for an expired message", "Qpid JMS reports an expiry in this way", ExpiresUndeliverable),
        new("the delivery limit of a prefetch", "stronger: no unseen message is given up", KeepsPrefetchBelowLimit),
        new("a message without a priority", "the standard's default", RanksDefaultPriority),
        new("a receiver without a source", "Qpid JMS expects this condition", FindsNoSource) { EndsProgram = false },
        new("a sender to a deleted queue", "its next message detaches it", KeepsSender),
    ];

    public static IReadOnlyList<AllowedDifference> All { get; } = [.. OfDelays, .. General, .. OfStreams, .. OfAmqp10];

    /// <summary>Returns RaftMQ's events without this difference. Used instead of predicates, so that rows can combine.</summary>
    public Func<Difference, History, IEnumerable<Method>>? Undo { get; private init; }

    /// <summary>
    /// Whether the comparison of a program ends at this difference, because the difference leaves the brokers in different
    /// states.
    /// </summary>
    public bool EndsProgram { get; private init; } = true;

    /// <summary>Returns the first allowed difference that explains an observed difference, or null if there is none.</summary>
    public static AllowedDifference? Explaining(Difference difference)
    {
        // The predicates reason about single steps. Concurrent programs avoid the allowed differences instead.
        if (difference.Recording.Steps.Any(step => step.IsPipelined || step.IsOfWorker))
        {
            return null;
        }

        var history = new History(difference.Recording);
        if (difference.IsFailure)
        {
            return null;
        }

        foreach (AllowedDifference row in General.Concat(history.UsesAmqp10 ? OfAmqp10 : []).Where(row => row.Undo is not null))
        {
            difference = new Difference(
                difference.Recording, difference.Recording.Steps.Count - 1, [.. row.Undo!(difference, history)]);
            if (difference.Missing.Count + difference.Extra.Count == 0)
            {
                return row;
            }
        }

        // The general predicates accept other orders and counts. They must not excuse a wrong delivery from a stream.
        bool isOfStream = difference.Missing.Concat(difference.Extra).Any(seen => seen.IsStreamDelivery);
        return (isOfStream ? OfStreams : All).FirstOrDefault(row => row.Predicates.Any(each => each(difference, history)));
    }

    private static AllowedDifference Undone(string name, string reason, Func<Difference, History, IEnumerable<Method>> undo) =>
        new(name, reason) { Undo = undo, EndsProgram = false };

    private static bool SharesQuorumPrefetch(Difference difference, History history) =>
        difference.Step.Name == "basic.consume" && difference.Missing.Any(seen => seen.Fields.Integer("reply-code") == 540)
        && !difference.Extra.Any(seen => seen.Fields.Integer("reply-code") == 540)
        && difference.Recording.Steps.Any(step => step.Channel == difference.Step.Channel && step.Fields.Flag("global"));
}
