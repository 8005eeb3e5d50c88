using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;

namespace RaftMQ.Cli.Backups;

/// <summary>
/// Lists the requests that <c>raftmq recover</c> drops, and the later requests that have no effect. A later request may depend on
/// a dropped request: for example, a publish to a queue whose declaration is dropped.
/// </summary>
internal sealed class DroppedRequests
{
    private readonly RequestCounts _dropped = new();
    private readonly RequestCounts _withoutEffect = new();
    private readonly HashSet<ulong> _unmatched;

    public DroppedRequests(IEnumerable<ulong> skipped) => _unmatched = [.. skipped];

    /// <summary>The indexes of the entries that the operator asked to skip, but that had no requests to drop.</summary>
    public IEnumerable<ulong> Unmatched => _unmatched.Order();

    public void OnDropped(CommittedEntry entry)
    {
        _unmatched.Remove(entry.Index);
        if (!Batch.TryRead(entry.Payload, out Batch batch))
        {
            _dropped.Add(entry.Index, "requests that this program does not know");
            return;
        }

        foreach ((Request request, Utf8Text user) in batch.WithUsers())
        {
            _dropped.Add(entry.Index, EntryText.Describe(request, user));
        }
    }

    public void OnAppliedAfterGap(CommittedEntry entry, EngineResults results)
    {
        Batch.TryRead(entry.Payload, out Batch batch);
        foreach ((Request request, Utf8Text user) in batch.WithUsers())
        {
            if (WhyWithoutEffect(request, results) is { } why)
            {
                _withoutEffect.Add(entry.Index, $"{EntryText.Describe(request, user)}: {why}");
            }
        }
    }

    /// <summary>Returns the report for the operator: first the dropped requests, then the requests without effect.</summary>
    public IEnumerable<string> Lines() =>
    [
        .. _dropped.Lines($"Dropped: {Plural.Of(_dropped.Count, "request")}."),
        .. _withoutEffect.Count == 0 ? [] : _withoutEffect.Lines(
            $"Kept, but without effect, perhaps because of a dropped request: {Plural.Of(_withoutEffect.Count, "request")}."),
    ];

    private static string? WhyWithoutEffect(in Request request, EngineResults results)
    {
        if (results.IsSkipped)
        {
            return "the cluster does not know the node process that sent it, or that process has ended";
        }

        RequestResult result = results.Requests[request.Place];
        return request.Kind switch
        {
            _ when result.IsRefused => JsonNamingPolicy.KebabCaseLower.ConvertName(result.Refusal.ToString()),
            _ when result.IsDuplicate => null,
            OperationKind.Publish when result.Published is { QueueCount: 0, Cancelled: 0 } =>
                request.ReadOperation() is Publish { Cancels: true } ? "it cancels no message" : "no-route",
            OperationKind.Settle when results.Settled.Take(result.Settled.Receipts).Any(each => each != SettleResult.Done) =>
                "it acks or returns a message that the client does not hold",
            _ => null,
        };
    }

    /// <summary>
    /// Counts requests by their description. A log may have millions of requests, so the number of lines is limited.
    /// </summary>
    private sealed class RequestCounts
    {
        private const int MaxLines = 100;

        private readonly OrderedDictionary<string, (ulong First, ulong Last, long Count)> _groups = [];

        public long Count { get; private set; }

        public void Add(ulong entry, string text)
        {
            Count++;
            text = _groups.Count < MaxLines || _groups.ContainsKey(text) ? text
                : "other requests; raftmq inspect --entries shows the entries";
            _groups[text] = _groups.TryGetValue(text, out (ulong First, ulong Last, long Count) group)
                ? (group.First, entry, group.Count + 1)
                : (entry, entry, 1);
        }

        public IEnumerable<string> Lines(string heading) => _groups.Select(group => group.Value.First == group.Value.Last
            ? $"  entry {group.Value.First}: {group.Value.Count} x {group.Key}"
            : $"  entries {group.Value.First} to {group.Value.Last}: {group.Value.Count} x {group.Key}").Prepend(heading);
    }
}
