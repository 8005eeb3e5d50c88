namespace RaftMQ.Broker.Session;

/// <summary>
/// Ends a dormant MQTT session when a request finds no room, so that retired devices cannot lock out the other clients
/// (src/RaftMQ.Mqtt/README.md#sessions). It ends one session at a time, and the refused request is then tried again. Thread-safe.
/// </summary>
internal sealed class SessionEviction(MessageBroker broker)
{
    /// <summary>A search visits all queues, so a search without a result is not repeated for this long.</summary>
    private const long SearchIntervalMs = 1_000;

    private readonly FairSemaphore _turn = new(1, 1);
    private readonly HashSet<(uint VirtualHost, Resource Resource, bool IsForDevice)> _withoutVictim = [];
    private long _searchAgainAtMs;

    /// <summary>The log index at which this node has last seen a session give way.</summary>
    private ulong _evictedAt;

    /// <summary>Makes room for a refused publish or declaration. Restored and imported messages evict nothing.</summary>
    /// <returns>Whether the request should be tried again.</returns>
    public ValueTask<bool> TryMakeRoomAsync(QueueRequest request, in OperationResult result)
    {
        bool isForDevice = request.Kind is OperationKind.ClaimQueue or OperationKind.ChangeFilter;
        bool mayEvict = isForDevice || request.Kind is OperationKind.Publish or OperationKind.Transaction
            or OperationKind.DeclareQueue or OperationKind.DeclareExchange or OperationKind.Bind;
        return mayEvict && result.Reply.Refusal == Refusal.LimitReached && !IsBeyondLimit(request, result.Reply)
            ? TryMakeRoomAsync(request.Client.VirtualHost, result.Reply.Resource, result.Index, isForDevice)
            : ValueTask.FromResult(false);
    }

    /// <param name="lackedAt">The log index at which the resource was lacking.</param>
    /// <returns>Whether a session has given way since then.</returns>
    public async ValueTask<bool> TryMakeRoomAsync(uint virtualHost, Resource resource, ulong lackedAt, bool isForDevice = false)
    {
        using IDisposable turn = await _turn.TakeAsync("", CancellationToken.None);
        if (_evictedAt > lackedAt)
        {
            return true;
        }

        if (await FindVictimAsync(virtualHost, resource, isForDevice) is not { } victim)
        {
            return false;
        }

        BrokerSession session = broker.OwnSession("eviction of a dormant MQTT session", CancellationToken.None);
        OperationResult result =
            await session.SubmitAsync(session.Encode(new DeleteQueue(victim) { IfDormant = true }), CancellationToken.None);

        // If the session is gone, another node was faster.
        bool isGone = result is { Outcome: RequestOutcome.Replied, Reply.Refusal: Refusal.None or Refusal.NoSuchQueue };
        _evictedAt = isGone ? result.Index : _evictedAt;
        return isGone;
    }

    /// <summary>Whether the request would not fit even into an empty virtual host. A list may be stored in part.</summary>
    private static bool IsBeyondLimit(QueueRequest request, in RequestResult refusal) =>
        refusal.Resource == Resource.Bytes
        && request.Encoded.Length / (request is PublishListRequest list ? list.Count : 1) > refusal.Limit;

    private async ValueTask<QueueName?> FindVictimAsync(uint virtualHost, Resource resource, bool isForDevice)
    {
        if (broker.Node.Status.LogTimeMs is not { } nowMs)
        {
            return null;
        }

        if (nowMs >= _searchAgainAtMs)
        {
            _withoutVictim.Clear();
            _searchAgainAtMs = nowMs + SearchIntervalMs;
        }

        if (_withoutVictim.Contains((virtualHost, resource, isForDevice)))
        {
            return null;
        }

        ReadResult<QueueName?> read = await broker.Node.ReadLocalAsync(
            state => state.FindSessionToEvict(virtualHost, resource, isForDevice, nowMs), CancellationToken.None);
        if (read.Value is null)
        {
            _withoutVictim.Add((virtualHost, resource, isForDevice));
        }

        return read.Value;
    }
}
