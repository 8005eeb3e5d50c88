namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Decides whether there is space for a request, from its <see cref="SpaceDemand"/> (src/RaftMQ.Storage/README.md#full-disks).
/// While a virtual host may not publish, its consumers must still be able to store a little, because only they can free space.
/// This class bounds the sum of these exemptions. It measures how much the state has grown since the shortage began, so a client
/// that only replaces its own queue or will uses up nothing.
/// </summary>
internal sealed class SpaceAdmission(ReplicaContext context, DiskCapacity capacity)
{
    private const int SurveyIntervalMs = 1_000;

    /// <summary>A virtual host that has used up its disk share may take a tenth of the space that is left.</summary>
    private const int UnusedDivisor = 10;

    /// <summary>
    /// Setup requests may use only half of the allowance, so that many new devices cannot block the consumers that are already
    /// connected.
    /// </summary>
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

    /// <summary>
    /// For each limit that applies to single virtual hosts: the usage of the virtual host that has the least room left. At most a
    /// second old. The list is replaced only when it has changed.
    /// </summary>
    public IReadOnlyList<LimitOfVirtualHost> Tightest { get; private set; } = [];

    public ResultAdmission Results { get; } = new(context, capacity);

    private QueueEngine Queues => context.Machine;

    /// <summary>
    /// Finds the shortages that have begun or ended. All nodes do so at about the same time. Otherwise a client would get a new
    /// allowance at each node.
    /// </summary>
    public void OnTick()
    {
        Results.OnTick();
        ObserveDisk();
        if (context.NowMs < _nextSurveyMs || !capacity.KnowsSpaceOfLeader)
        {
            return;
        }

        _nextSurveyMs = context.NowMs + SurveyIntervalMs;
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

        LimitOfVirtualHost[] tightest =
            [.. LimitsOfVirtualHosts().GroupBy(use => use.Name, (_, uses) => uses.MinBy(use => use.Limit - use.Used))];
        Tightest = tightest.SequenceEqual(Tightest) ? Tightest : tightest;
    }

    /// <summary>The result of a request that even the reserve cannot take; null if the log accepts the request.</summary>
    public OperationResult? RefusalOfLog(QueueRequest request)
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
        OperationResult? refusal = request.Stores.IgnoresMessageLimits ? RefusalOfMessage(request.Client.VirtualHost) : null;
        refusal ??= RefusalOfDisk(operation, waitingBytes + request.Encoded.Length);
        if (refusal is null && request.Stores.Class >= SpaceClass.Declaration && capacity.KnowsSpaceOfLeader)
        {
            // The request was admitted, so the shortage is over. Forget the shortage now, because the next survey would count
            // this request as an exemption.
            _diskShortages.Remove(request.Client.VirtualHost);
        }

        // A repeated request gets its stored result, so it needs no space.
        return refusal is null || Queues.HasRequestKey(request.Key.Span) ? null : refusal;
    }

    private static bool IsTrusted(QueueRequest request) => request.IsOfAdmin || request.User is null;

    /// <summary>
    /// Starts the allowances anew when the disk becomes full, or has space again. The disk reserve is untouched at that moment:
    /// what a virtual host has stored beyond its share until then was not taken from the reserve.
    /// </summary>
    private void ObserveDisk()
    {
        if (capacity.KnowsSpaceOfLeader && (capacity.RefusalOfPublish(0) is not null) != _wasDiskFull)
        {
            _wasDiskFull = !_wasDiskFull;
            _diskShortages.Clear();
            _nextSurveyMs = 0;
        }
    }

    private IEnumerable<LimitOfVirtualHost> LimitsOfVirtualHosts()
    {
        long ofAll = BytesOfAllShortages();
        foreach (DiskShortage shortage in _diskShortages.Values)
        {
            yield return new("fixed.exemptBytes", shortage.GrownBytes, AllowanceOf(shortage, ofAll) / SetupDivisor);
        }

        foreach ((long used, long limit) in _messageShortages.Keys.Select(HeadroomOf))
        {
            yield return new("fixed.exemptWills", used, limit);
        }

        foreach (VirtualHostInfo host in Queues.VirtualHosts())
        {
            foreach (ResourceRow row in ResourceRow.OfEngine.Where(row => host.Limits[row.Resource] is not null))
            {
                yield return new($"vhost.{row.LimitName}", Queues.Used(host.Id, row.Resource), host.Limits[row.Resource]!.Value);
            }

            if (capacity.Share is { UnusedBytes: not null } share && DiskShare.UsedBy(Queues, host.Id) is var usedBytes)
            {
                yield return new("fixed.diskShareBytes", usedBytes, share.MostFor(usedBytes, Queues.MaxSnapshotBytesOf(host.Id)));
            }
        }
    }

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
            SpaceClass.Results =>
                DiskRefusal(host, bytes, countsShare: true) is { } refusal && !Results.TryAdmit(operation) ? refusal : null,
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

        ObserveDisk();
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
    /// How many messages a virtual host has stored beyond its limit, and how many it may. The number of clients is the number of
    /// its consumers now, or of its queues when the shortage began. Later queues do not count, because a client could create a
    /// new queue for each will, and so raise the headroom without end.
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
            : new OperationResult(RequestOutcome.NoHeadroom, context.Core.Leader?.Node) { Reply = ofPublish };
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
}

/// <param name="Name">The name of the limit in the metrics.</param>
public readonly record struct LimitOfVirtualHost(string Name, long Used, long Limit);
