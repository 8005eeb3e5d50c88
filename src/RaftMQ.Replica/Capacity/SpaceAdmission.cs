namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Decides whether there is space for a request, from its <see cref="SpaceDemand"/> (docs/decisions/0085). While a virtual host
/// may not publish, its consumers must still be able to store a little, because only they can free space. This class bounds the
/// sum of these exemptions. It measures how much the state has grown since the shortage began, so a client that only replaces its
/// own queue or will uses up nothing.
/// </summary>
internal sealed class SpaceAdmission(ReplicaContext context, DiskCapacity capacity)
{
    private const int SurveyIntervalMs = 1_000;

    /// <summary>A virtual host that has used up its disk share may take a tenth of the space that is left.</summary>
    private const int UnusedDivisor = 10;

    /// <summary>Setup gets half of the allowance. So a fleet of new devices does not stop the consumers that are there.</summary>
    private const int SetupDivisor = 2;

    /// <summary>A virtual host may exceed a limit of messages by 5 %, plus <see cref="WillsOfClient"/> per client.</summary>
    private const int HeadroomDivisor = 20;

    /// <summary>A client has a will, and its last will may be retained.</summary>
    private const int WillsOfClient = 2;

    /// <summary>The virtual hosts that lack disk space.</summary>
    private readonly Dictionary<uint, DiskShortage> _diskShortages = [];

    /// <summary>The virtual hosts that are at a limit of messages or bytes.</summary>
    private readonly Dictionary<uint, MessageShortage> _messageShortages = [];

    private long _nextSurveyMs;
    private bool _wasDiskFull;

    /// <summary>The allowance for setup of the virtual host that has the least left; (0, 0) without a shortage.</summary>
    public (long Used, long Limit) ExemptBytes { get; private set; }

    /// <summary>The same for the messages beyond a limit.</summary>
    public (long Used, long Limit) ExemptMessages { get; private set; }

    private QueueEngine Queues => context.Machine;

    /// <summary>
    /// Finds the shortages that have begun or ended. All nodes do so at about the same time. Otherwise a client would get a new
    /// allowance at each node.
    /// </summary>
    public void OnTick()
    {
        bool isDiskFull = capacity.RefusalOfPublish(0) is not null;
        if ((context.NowMs < _nextSurveyMs && isDiskFull == _wasDiskFull) || !capacity.KnowsSpaceOfLeader)
        {
            return;
        }

        _nextSurveyMs = context.NowMs + SurveyIntervalMs;
        _wasDiskFull = isDiskFull;
        IEnumerable<uint> existing = Queues.VirtualHosts().Select(each => each.Id);
        foreach (uint host in existing.Union(_diskShortages.Keys).Union(_messageShortages.Keys).ToArray())
        {
            ObserveLimits(host);
            if (Queues.VirtualHosts().Find(host) is not null && DiskRefusal(host, bytes: 0, countsShare: true) is not null)
            {
                ShortageOf(host).Measure();
            }
            else
            {
                _diskShortages.Remove(host);
            }
        }

        long ofAll = BytesOfAllShortages();
        ExemptBytes = Tightest(_diskShortages.Values.Select(each => (each.GrownBytes, AllowanceOf(each, ofAll) / SetupDivisor)));
        ExemptMessages = Tightest(_messageShortages.Keys.Select(HeadroomOf));
    }

    /// <summary>The result of a request that even the reserve cannot take; null if the log accepts the request.</summary>
    public OperationResult? RefusalOfLog(in QueueRequest request)
    {
        // This node gets results only by applying its own log. So the request is refused even if other nodes have space.
        bool cleansUp = IsTrusted(request) && request.Stores.Class <= SpaceClass.Bookkeeping;
        return capacity.IsExhausted && !(cleansUp && capacity.AcceptsEntries) ? Refused(capacity.Limit) : null;
    }

    /// <summary>Admits a request that needs a log entry. Returns the result if the request is refused.</summary>
    /// <param name="waitingBytes">The size of the requests that wait ahead of it.</param>
    public OperationResult? Admit(PendingOperation operation, long waitingBytes)
    {
        QueueRequest request = operation.Request;
        OperationResult? refusal = request.Stores.HasExemptMessage ? RefusalOfMessage(request.Client.VirtualHost) : null;
        refusal ??= RefusalOfDisk(operation, waitingBytes + request.Encoded.Length);
        if (refusal is null && request.Stores.Class == SpaceClass.Messages && capacity.KnowsSpaceOfLeader)
        {
            // The next survey may come too late, and would count this message as an exemption.
            _diskShortages.Remove(request.Client.VirtualHost);
        }

        // A repeated request gets its stored result, so it needs no space.
        return refusal is null || Queues.HasRequestKey(request.Key.Span) ? null : refusal;
    }

    private static bool IsTrusted(in QueueRequest request) => request.IsOfAdmin || request.User is null;

    private static (long Used, long Limit) Tightest(IEnumerable<(long Used, long Limit)> uses) =>
        uses.DefaultIfEmpty().MinBy(use => use.Limit - use.Used);

#pragma warning disable CS8524 // Without a default, a new class of requests is a compiler error.
    private OperationResult? RefusalOfDisk(PendingOperation operation, long bytes)
    {
        uint host = operation.Request.Client.VirtualHost;
        bool isTrusted = IsTrusted(operation.Request);
        return operation.Request.Stores.Class switch
        {
            SpaceClass.None => null,
            SpaceClass.Bookkeeping when isTrusted => null,
            SpaceClass.Bookkeeping or SpaceClass.Setup =>
                DiskRefusal(host, bytes, countsShare: true) is { } refusal ? RefusalOfExemption(operation, refusal) : null,
            SpaceClass.Declaration or SpaceClass.Definition => DiskRefusal(host, bytes, countsShare: !isTrusted),
            SpaceClass.Messages => DiskRefusal(host, bytes, countsShare: true),
        };
    }
#pragma warning restore CS8524

    private OperationResult? DiskRefusal(uint host, long bytes, bool countsShare) =>
        (capacity.RefusalOfPublish(bytes) ?? (countsShare ? capacity.RefusalOfShare(host, bytes) : null)) is var (_, limit)
            ? Refused(limit) : null;

    /// <param name="ofPublish">The refusal that a publish would get.</param>
    private OperationResult? RefusalOfExemption(PendingOperation operation, OperationResult ofPublish)
    {
        QueueRequest request = operation.Request;
        if (request.Key.IsEmpty && Queues.ReplacesRecord(request.Encoded))
        {
            return null;
        }

        DiskShortage own = ShortageOf(request.Client.VirtualHost);
        own.Measure();
        long most = AllowanceOf(own, BytesOfAllShortages()) / (request.Stores.Class == SpaceClass.Setup ? SetupDivisor : 1);
        if (own.GrownBytes >= most)
        {
            return ofPublish;
        }

        // The requests in flight count with their upper bounds. Their results will show whether space is left.
        if (own.GrownBytes + own.PendingBytes >= most)
        {
            return new OperationResult(RequestOutcome.Overloaded, context.Core.Leader?.Node);
        }

        own.Add(operation);
        return null;
    }

    private long BytesOfAllShortages() => _diskShortages.Values.Sum(each => each.GrownBytes + each.PendingBytes);

    private long AllowanceOf(DiskShortage own, long bytesOfAll) => SharedLimit.ShareOf(
        Math.Max(context.Options.ExemptBytes, capacity.Share.UnusedBytes / UnusedDivisor ?? 0),
        bytesOfAll - own.GrownBytes - own.PendingBytes);

    /// <summary>
    /// The clients are those that are connected now, or those that had a queue when the shortage began. Later queues do not
    /// count, because each will could bring its own.
    /// </summary>
    private (long Used, long Limit) HeadroomOf(uint host)
    {
        (long fewest, long queues) = _messageShortages[host];
        long clients = Math.Max(queues, Queues.Used(host, Resource.Consumers)) + 1;
        return (Queues.Used(host, Resource.Messages) - fewest, (fewest / HeadroomDivisor) + (WillsOfClient * clients));
    }

    private OperationResult? RefusalOfMessage(uint host)
    {
        RequestResult ofPublish = ObserveLimits(host);
        return !ofPublish.IsRefused || (HeadroomOf(host) is var (used, limit) && used < limit) ? null
            : new OperationResult(RequestOutcome.Replied, context.Core.Leader?.Node)
            {
                Reply = ofPublish,
                Index = context.Applied.Index.Value,
            };
    }

    /// <returns>The refusal that the engine would give to a small message; default for none.</returns>
    private RequestResult ObserveLimits(uint host)
    {
        RequestResult result = Queues.VirtualHosts().Find(host) is null ? default
            : Queues.Check(host, Resource.Messages, 1) is { IsRefused: true } tooMany ? tooMany
            : Queues.Check(host, Resource.Bytes, ClaimQueue.SmallWillBytes);
        if (!result.IsRefused)
        {
            _messageShortages.Remove(host);
        }
        else
        {
            MessageShortage known =
                _messageShortages.GetValueOrDefault(host, new(long.MaxValue, Queues.Used(host, Resource.Queues)));
            _messageShortages[host] = known with { Fewest = Math.Min(known.Fewest, Queues.Used(host, Resource.Messages)) };
        }

        return result;
    }

    private DiskShortage ShortageOf(uint host) =>
        _diskShortages.GetValueOrDefault(host) ?? (_diskShortages[host] = new DiskShortage(context, host));

    private OperationResult Refused(LimitReached limit) =>
        new(RequestOutcome.DiskFull, context.Core.Leader?.Node) { Limit = limit };

    /// <param name="Fewest">The lowest number of messages since the virtual host has reached its limit.</param>
    /// <param name="Queues">The number of queues when it reached the limit.</param>
    private readonly record struct MessageShortage(long Fewest, long Queues);

    /// <summary>What a virtual host has stored since it began to lack disk space.</summary>
    private sealed class DiskShortage(ReplicaContext context, uint host)
    {
        private readonly long _firstSnapshotBytes = context.Machine.MaxSnapshotBytesOf(host);
        private readonly Queue<PendingOperation> _pending = new();

        /// <summary>A consumed message frees no space until its whole file goes. So its bytes are no credit.</summary>
        private long _fewestMessageBytes = long.MaxValue;

        /// <summary>As of the last <see cref="Measure"/>.</summary>
        public long GrownBytes { get; private set; }

        /// <summary>An upper bound for what the admitted requests without a result will add.</summary>
        public long PendingBytes { get; private set; }

        public void Add(PendingOperation operation)
        {
            _pending.Enqueue(operation);
            PendingBytes += BytesOf(operation);
        }

        public void Measure()
        {
            // A long poll leaves the count when it begins to wait. Otherwise the requests behind it would stay in the count.
            while (_pending.TryPeek(out PendingOperation? oldest)
                && oldest.Stage is not (OperationStage.Waiting or OperationStage.Sent))
            {
                PendingBytes -= BytesOf(_pending.Dequeue());
            }

            long messageBytes = context.Machine.Used(host, Resource.Bytes);
            _fewestMessageBytes = Math.Min(_fewestMessageBytes, messageBytes);
            GrownBytes = messageBytes - _fewestMessageBytes
                + Math.Max(0, context.Machine.MaxSnapshotBytesOf(host) - _firstSnapshotBytes);
        }

        private static long BytesOf(PendingOperation operation) =>
            operation.Request.Encoded.Length + operation.Request.Stores.RecordBytes;
    }
}
