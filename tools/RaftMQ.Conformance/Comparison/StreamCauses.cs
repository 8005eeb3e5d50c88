using RaftMQ.Conformance.Programs;

namespace RaftMQ.Conformance.Comparison;

/// <summary>The predicates that recognise the allowed differences of streams.</summary>
internal static class StreamCauses
{
    /// <summary>
    /// Recognises that RabbitMQ has converted messages to AMQP 1.0 and back. Both brokers deliver the same messages in the same
    /// order, and RaftMQ delivers the published delivery mode.
    /// </summary>
    public static bool KeepsProperties(Difference difference, History history) =>
        difference.Expected.Count == difference.Actual.Count && difference.Expected.Zip(difference.Actual).All(pair =>
            pair is var (theirs, ours) && (theirs == ours
                || (ours.IsStreamDelivery && Converted(theirs) == Converted(ours) && history.PublishesOf(ours).Any(publish =>
                    publish.Fields.Integer("delivery-mode") == ours.Fields.Integer("delivery-mode")))));

    public static bool CountsDeletedMessages(Difference difference, History history) => history.IsStream(difference.Step.Queue)
        && difference is { Missing: [{ Name: "queue.delete-ok", Messages: 0 }], Extra: [{ Name: "queue.delete-ok" }] };

    public static bool DeletesConditionally(Difference difference, History history) =>
        difference.Step is { Name: "queue.delete" } step && history.IsStream(step.Queue)
        && (step.Fields.Flag("if-empty") || step.Fields.Flag("if-unused")) && CodesOf(difference) is (0, 406);

    public static bool AllowsMore(Difference difference, History history) =>
        history.IsStream(difference.Step.Queue) && (difference.Step.Name, CodesOf(difference)) switch
        {
            ("queue.purge" or "basic.consume", (540, 0)) => true,
            ("basic.consume", (406, 0)) => !history.HasPrefetch(),
            _ => false,
        };

    public static bool RefusesGet(Difference difference, History history) =>
        difference.Step.Name == "basic.get" && history.IsStream(difference.Step.Queue) && CodesOf(difference) is (540, 405);

    /// <summary>Recognises that RabbitMQ has an internal error if an interval does not begin with a digit.</summary>
    public static bool RefusesInterval(Difference difference, History history) =>
        CodesOf(difference) is (541, 406) or (500, 400)
        && difference.Step.Arguments.Keys.Concat(difference.Step.Fields.Nested("definition").Keys)
            .Any(key => key is "x-stream-offset" or "x-max-age" or "max-age");

    private static (long Theirs, long Ours) CodesOf(Difference difference) =>
        (CodeIn(difference.Expected), CodeIn(difference.Actual));

    private static long CodeIn(IEnumerable<Method> events) =>
        events.Select(seen => seen.Fields.Integer("reply-code")).DefaultIfEmpty().Max();

    /// <summary>Removes what the conversion changes. <c>x-death</c> is lost only if the publisher has set it.</summary>
    private static Method Converted(Method delivery) => delivery.With(delivery.Fields.Without("delivery-mode", "cluster-id").With(
        "headers",
        new Table(delivery.Headers.Where(header => header switch
        {
            { Key: "x-death" } => delivery.LastDeathQueue != "",
            { Key: "CC" or ['x', '-', ..] } => true,
            _ => header.Value is not (Table or List<object?>),
        }))));
}
