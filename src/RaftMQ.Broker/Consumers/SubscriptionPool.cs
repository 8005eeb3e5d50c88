namespace RaftMQ.Broker.Consumers;

/// <summary>A prefetch that several subscriptions share (docs/decisions/0072). Not thread-safe.</summary>
public sealed class SubscriptionPool
{
    private readonly ConnectedSession _session;

    /// <summary>0 until the first subscription joins.</summary>
    private uint _id;

    internal SubscriptionPool(ConnectedSession session) => _session = session;

    /// <summary>The maximum number of unsettled messages of all subscriptions together; 0 for no limit.</summary>
    public int Limit { get; private set; }

    /// <summary>Changes the limit with one request, however many subscriptions the pool has.</summary>
    /// <exception cref="ProblemException">The cluster cannot execute the request now.</exception>
    public async ValueTask SetLimitAsync(int limit)
    {
        if (_id != 0 && limit != Limit)
        {
            await _session.ExecuteAsync(new SharePrefetch(_id, limit), _session.Usual(""));
        }

        Limit = limit;
    }

    /// <summary>Frees the id of the pool. Call this after the last subscription has ended.</summary>
    public void Release() => _session.Consumers.ReleaseId(_id);

    internal uint ReserveId() => _id != 0 ? _id : _id = _session.Consumers.ReserveId();
}
