namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// Predicts the results of publishes to five queues behind the topic exchange "events". The queue "open" has no limit. When they
/// are full, "short" refuses a message, "strict" refuses it for all queues, and "ring" drops its oldest message. The queue
/// "unique" deduplicates.
/// </summary>
internal sealed class PublishModel(int limit)
{
    public static readonly string[] Queues = ["open", "short", "strict", "ring", "unique"];

    private Dictionary<string, List<string>> _bodies = Queues.ToDictionary(queue => queue, _ => new List<string>());
    private HashSet<string> _deduplicationIds = [];

    /// <summary>The queues that have no binding now.</summary>
    public HashSet<string> Unbound { get; } = [];

    /// <summary>Matches each routing key that has the name of the queue among its words.</summary>
    public static string BindingKeyOf(string queue) => $"#.{queue}.#";

    public object Definitions() => new
    {
        queues = Queues.Append("input").Select(name => new { name, arguments = ArgumentsOf(name) }),
        exchanges = new[] { new { name = "events", type = "topic" } },
        bindings = Queues.Select(name => new { source = "events", destination = name, routing_key = BindingKeyOf(name) }),
    };

    public List<string> BodiesOf(string queue) => _bodies[queue];

    public string[] RouteOf(Publish publish) => [.. publish.IsByName ? publish.Queues.Take(1) : publish.Queues.Except(Unbound)];

    /// <param name="mayBePartial">Whether the other queues get a message that "short" refuses, as with AMQP's confirms.</param>
    /// <param name="isStrict">Whether a known id keeps the message from all queues, as over <c>/v1</c>.</param>
    public PublishResult Publish(Publish publish, bool mayBePartial, bool isStrict = false)
    {
        string[] routed = RouteOf(publish);
        bool isKnown = publish.DeduplicationId is { } id && _deduplicationIds.Contains(id) && routed.Contains("unique");
        string[] targets = [.. routed.Where(queue => !(isKnown && (isStrict || queue == "unique")))];
        string[] full = [.. targets.Where(queue => queue is "short" or "strict" && _bodies[queue].Count >= limit)];
        if (targets.Length == 0)
        {
            return new(routed.Length == 0 ? PublishOutcome.Unroutable : PublishOutcome.Duplicate, 0);
        }

        if (full.Length == 0 || (mayBePartial && !full.Contains("strict")))
        {
            Array.ForEach([.. targets.Except(full)], queue => Store(queue, publish));
        }

        return new(full.Length == 0 ? PublishOutcome.Stored : PublishOutcome.Full, targets.Length);
    }

    /// <summary>Stores all messages of a transaction, or none if the result of a message fails the transaction.</summary>
    /// <param name="failsLater">Whether the transaction fails for a reason that the model does not know.</param>
    public PublishResult[] Commit(
        Publish[] publishes, Func<Publish, PublishResult, bool> fails, bool failsLater, bool isStrict = false)
    {
        var bodiesBefore = _bodies.ToDictionary(queue => queue.Key, queue => queue.Value.ToList());
        HashSet<string> idsBefore = [.. _deduplicationIds];
        PublishResult[] results = [.. publishes.Select(publish => Publish(publish, mayBePartial: false, isStrict))];
        if (failsLater || publishes.Zip(results, fails).Contains(true))
        {
            _bodies = bodiesBefore;
            _deduplicationIds = idsBefore;
        }

        return results;
    }

    private void Store(string queue, Publish publish)
    {
        _bodies[queue].Add(publish.Body());
        if (queue == "ring" && _bodies[queue].Count > limit)
        {
            _bodies[queue].RemoveAt(0);
        }

        if (queue == "unique" && publish.DeduplicationId is { } id)
        {
            _deduplicationIds.Add(id);
        }
    }

    private Dictionary<string, object> ArgumentsOf(string queue) => queue switch
    {
        "short" => new() { ["x-max-length"] = limit, ["x-overflow"] = "reject-publish" },
        "strict" => new() { ["x-max-length"] = limit, ["x-overflow"] = "reject-publish", ["x-all-or-none"] = true },
        "ring" => new() { ["x-max-length"] = limit },
        "unique" => new() { ["x-deduplication-window"] = 600_000 },
        _ => [],
    };
}

/// <param name="Queues">The queues that the routing key names.</param>
/// <param name="IsByName">Whether the message goes only to its first queue, through the default exchange.</param>
internal sealed record Publish(string[] Queues, bool IsByName, bool IsMandatory, string? DeduplicationId, int Bytes)
{
    /// <summary>Makes the body unique.</summary>
    public int Number { get; init; }

    internal string Exchange => IsByName ? "" : "events";

    internal string RoutingKey => string.Join('.', Queues.Take(IsByName ? 1 : Queues.Length).DefaultIfEmpty("nowhere"));

    internal Dictionary<string, object?>? Headers =>
        DeduplicationId is null ? null : new() { ["x-deduplication-header"] = DeduplicationId };

    public string Body() => $"{Number}".PadRight(Bytes, (char)('a' + (Number % 26)));
}

internal enum PublishOutcome
{
    Stored,
    Duplicate,
    Unroutable,
    Full,
}

/// <param name="Queues">How many queues get a stored message.</param>
internal sealed record PublishResult(PublishOutcome Outcome, int Queues);
