using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>
/// Recognises the allowed differences of AMQP 1.0. One step often shows several of them. So most functions do not explain the
/// whole step: they return RaftMQ's events with only their own difference undone.
/// </summary>
internal static class Amqp10Causes
{
    private const string Count = "delivery-count", QuorumCount = "x-delivery-count", Unauthorized = "amqp:unauthorized-access";

    /// <summary>A count may differ only after a delivery, and must not be higher than the number of deliveries.</summary>
    public static IEnumerable<Method> UndoCounts(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) =>
        {
            long count = ours.Fields.Integer(Count);
            bool isPlausible = count <= history.Deliveries.Count(earlier => IsSameMessage(earlier.Body, ours.Body));
            if (ours.LastDeathQueue != "" && history.CameFromQuorumQueue(ours))
            {
                return isPlausible ? TakeHeaders(Take(ours, theirs, Count), theirs, QuorumCount) : ours;
            }

            bool isOfQuorum = history.IsQuorum(history.SubscriptionOf(ours)?.Queue ?? "");
            return isPlausible && (isOfQuorum ? count == theirs.Headers.Integer(QuorumCount) : !theirs.Fields.ContainsKey(Count))
                ? Take(ours, theirs, Count) : ours;
        });

    /// <summary>A note must have a value that a step has sent. RabbitMQ makes each integer in a quorum queue a long.</summary>
    public static IEnumerable<Method> UndoNotes(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) => !history.Deliveries.Any(earlier => IsSameMessage(earlier.Body, ours.Body)) ? ours : TakeHeaders(
            ours,
            theirs,
            [
                .. difference.Recording.Steps.Where(step => step.Name == "link.settle")
                    .SelectMany(step => step.Fields.Nested("notes").With("x-exception-type", step.Fields.Text("condition")))
                    .Where(note => Equals(note.Value, ours.Headers.GetValueOrDefault(note.Key)))
                    .Select(note => note.Key)
                    .Where(name => !theirs.Headers.ContainsKey(name) || ours.LastDeathQueue != ""
                        || (theirs.Headers[name] is long number && number == ours.Headers.Integer(name))),
            ]));

    public static IEnumerable<Method> UndoGroupHeader(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) => !ours.IsOfSession && ours.Headers.GetValueOrDefault("x-group-id") is string group
            && group == theirs.Fields.Text("app-id")
            ? TakeHeaders(ours, theirs, "x-group-id") : ours);

    /// <summary>RabbitMQ appends the footer to an encoded body. 0x78 is the descriptor of that section.</summary>
    public static IEnumerable<Method> UndoFooter(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) => ours.Fields.Text("type") == "amqp-1.0"
            && theirs.Body.StartsWith($"{ours.Body}\0\u0053\u0078", StringComparison.Ordinal)
            ? Take(ours, theirs, "body") : ours);

    public static IEnumerable<Method> UndoExpiration(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) => ours.LastDeathQueue != "" && !ours.Fields.ContainsKey("ttl")
            && history.PublishesOf(ours).Any(step => step.Fields.Text("expiration") == $"{theirs.Fields.Integer("ttl")}")
            ? Take(ours, theirs, "ttl") : ours);

    public static IEnumerable<Method> UndoFullQueue(Difference difference, History history) => difference.Actual.Select(ours =>
        ours.Name == Method.Outcome && ours.Fields.Text("condition") == "amqp:resource-limit-exceeded"
        && ours.Fields.Nested("info") is var info && info.Text("reason") == "sym:maxlen" && history.Rejects(info.Text("queue"))
            ? ours.With(ours.Fields.Without("condition", "info"))
            : ours);

    /// <summary>RabbitMQ detaches the link with our condition. It gives the message no outcome, or releases it.</summary>
    public static IEnumerable<Method> UndoRejection(Difference difference, History history) =>
        difference.Actual.SelectMany(ours => ours.Name == Method.Outcome && ours.Fields.Text("outcome") == "rejected"
            && difference.Expected.FirstOrDefault(theirs => theirs.Name == "link.detach" && theirs.ConsumerTag == ours.ConsumerTag
                && theirs.Fields.Text("condition") == ours.Fields.Text("condition")) is { } detach
            ? difference.Missing.Where(
                theirs => theirs == detach || (theirs.Fields.Text("outcome") == "released" && theirs.Body == ours.Body))
            : [ours]);

    public static IEnumerable<Method> UndoPrefetch(Difference difference, History history) => UndoInDeliveries(difference,
        (theirs, ours) => theirs.Headers.Integer(QuorumCount) - ours.Headers.Integer(QuorumCount) is > 0 and var fewer
            && fewer <= GivingBack(difference.Recording.Steps)
            ? TakeHeaders(Take(ours, theirs, Count), theirs, QuorumCount) : ours);

    public static bool KeepsPrefetchBelowLimit(Difference difference, History history) =>
        difference.IsOnlyInMessages && history.DiffersBehind(difference, "delivery-limit") && difference.Step.IsOfSession
        && difference.Surplus >= 0
        && GivingBack(difference.Recording.Steps) > GivingBack([.. difference.Recording.Steps.SkipLast(1)]);

    /// <summary>The tool's client, like others, omits a priority of 4.</summary>
    public static bool RanksDefaultPriority(Difference difference, History history) =>
        difference is { IsOnlyInMessages: true, Surplus: 0 } && history.DiffersBehind(difference, "max-priority")
        && difference.Recording.Steps.Any(step => step is { Name: Method.Publish, IsOfSession: true }
            && (!step.Fields.ContainsKey("priority") || step.Fields.Integer("priority") == 4));

    public static bool ExpiresUndeliverable(Difference difference, History history) =>
        difference.IsOnlyInMessages && history.Queues.Any(history.HasShortTime)
        && difference.Recording.Steps.Any(step => step.Fields.Flag("undeliverable"))
        && (difference.OtherCounts.Count > 0 || difference.IsInDeadLetters);

    public static bool ReleasesNothingBeforeDetach(Difference difference, History history) => difference.Extra.Count == 0
        && difference.Missing.All(theirs => theirs.Fields.Text("outcome") == "released" && difference.Actual.Any(ours =>
            ours.Name == "link.detach" && ours.ConsumerTag == theirs.ConsumerTag
            && ours.Fields.Text("condition") == "amqp:not-found"));

    /// <summary>The generator ends the session soon after such a step, so the brokers have the same state again.</summary>
    public static bool KeepsSession(Difference difference, History history) =>
        difference.Missing is [{ Name: "session.end" } end] && end.Fields.Text("condition") == Unauthorized
        && difference.Step.Name is Method.Attach or Method.Publish
        && difference.Extra.Count > 0 && difference.Extra.All(ours => ours.ConsumerTag == difference.Step.ConsumerTag
            && (ours.Fields.Flag("refused") || ours.Fields.Text("condition") == Unauthorized));

    public static bool ChecksPermissionFirst(Difference difference, History history) =>
        difference is { Step: { Name: Method.Attach, Channel: Method.SessionOfUser }, Missing: [var theirs], Extra: [var ours] }
        && (theirs.Fields.Text("condition"), ours.Fields.Text("condition")) is ("amqp:not-found", Unauthorized);

    public static bool FindsNoSource(Difference difference, History history) =>
        difference.Step.Name == Method.Attach && difference.Step.Fields.Keys.SequenceEqual(["link", "receiver"])
        && difference is { Missing: [{ Name: "link.detach" }], Extra: [{ Name: "link.detach" } ours] }
        && ours.Fields.Text("condition") == "amqp:not-found";

    public static IEnumerable<Method> UndoCountOfStream(Difference difference, History history) =>
        difference.Actual.Select(ours => history.IsStream(difference.Step.Queue) && ours.Name == Method.Response
            && difference.Expected.FirstOrDefault(theirs => theirs.Name == ours.Name) is { } theirs
            ? Take(ours, theirs, "message_count", "consumer_count") : ours);

    /// <summary>RabbitMQ counts only the first message of a stream's last chunk.</summary>
    public static bool CountsLastChunk(Difference difference, History history) =>
        difference is { Missing: [{ Name: "link.flow" } theirs], Extra: [var ours] } && Take(ours, theirs, "available") == theirs
        && history.IsStream(history.SubscriptionOf(ours)?.Queue ?? "")
        && ours.Fields.Integer("available") - theirs.Fields.Integer("available") is > 0 and var surplus
        && difference.Recording.Steps.Any(step => step.Fields.Integer("copies") > surplus);

    public static bool KeepsSender(Difference difference, History history) =>
        difference.Extra.Count == 0 && difference.Missing.All(theirs =>
            theirs.Fields.Text("condition") == "amqp:resource-deleted" && history.SubscriptionOf(theirs) is { } attach
            && !attach.Fields.Flag("receiver")
            && !difference.Actual.Any(seen => attach.Fields.Text("address") == $"/queues/{seen.Queue}"));

    public static IEnumerable<Method> UndoAvailable(Difference difference, History history) => difference.Actual.Select(ours =>
        ours.Name == "link.flow" && history.SubscriptionOf(ours)?.Queue is { } queue
        && history.Has(queue, "single-active-consumer", true)
        && difference.Actual.Any(state => state.Queue == queue && state.Fields.Integer("consumers") > 1
            && state.Messages == ours.Fields.Integer("available"))
        && ours.With(ours.Fields.With("available", 0L)) is var undone && difference.Missing.Contains(undone) ? undone : ours);

    /// <summary>The steps that may return messages without a failure: ends of links, and releases after a stop.</summary>
    private static int GivingBack(IReadOnlyList<Method> steps) =>
        steps.Count(step => step.IsOfSession && step.Name is "link.detach" or "session.end" or "connection.close")
        + steps.SkipWhile(step => !StopsLink(step))
            .Count(step => step.Name == "link.settle" && step.Fields.Text("outcome") is "released" or "modified");

    private static bool StopsLink(Method step) =>
        step.Name == "link.flow" && (step.Fields.Flag("drain") || step.Fields.Integer("credit") == 0);

    /// <summary>A reader of AMQP 0-9-1 gets a value with its encoding, and perhaps with the footer.</summary>
    private static bool IsSameMessage(string first, string second) => NameIn(first) == NameIn(second);

    private static string NameIn(string body) =>
        string.Concat(body.SkipWhile(each => each != 'm').TakeWhile(each => each != '\0'));

    /// <summary>Pairs each of RaftMQ's deliveries with RabbitMQ's delivery of that message to that consumer.</summary>
    private static IEnumerable<Method> UndoInDeliveries(Difference difference, Func<Method, Method, Method> undo) =>
        difference.Actual.Select(ours => ours.IsDelivery && difference.Extra.Contains(ours) && difference.Missing.FirstOrDefault(
            each => each.IsDelivery && (each.ConsumerTag, each.LastDeathQueue) == (ours.ConsumerTag, ours.LastDeathQueue)
                && IsSameMessage(each.Body, ours.Body)) is { } theirs ? undo(theirs, ours) : ours);

    public static Method Take(Method ours, Method theirs, params string[] names) =>
        ours.With(Take(ours.Fields, theirs.Fields, names));

    private static Method TakeHeaders(Method ours, Method theirs, params string[] names)
    {
        string field = ours.IsOfSession ? "annotations" : "headers";
        Table headers = Take(ours.Headers, theirs.Headers, names);
        return ours.With(headers.Count == 0
            ? Take(ours.Fields, theirs.Headers.Count == 0 ? theirs.Fields : theirs.Fields.Without(field), [field])
            : Take(ours.Fields, theirs.Fields.With(field, headers), [field]));
    }

    /// <summary>Gives some fields RabbitMQ's values, or removes them. The result has RabbitMQ's order of fields.</summary>
    private static Table Take(Table ours, Table theirs, string[] names) => new(ours.Without(names)
        .Concat(theirs.Where(field => names.Contains(field.Key))).OrderBy(field => theirs.IndexOf(field.Key)));
}
