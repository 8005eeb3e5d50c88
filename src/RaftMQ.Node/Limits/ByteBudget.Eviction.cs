namespace RaftMQ.Node.Limits;

// What the budget does if waiting does not help: it passes a permit on, or evicts a connection that is stalled or the largest.
public sealed partial class ByteBudget
{
    /// <summary>
    /// A client is stalled if the node has waited this long for its next <see cref="ProgressBytes"/>. The time counts only while
    /// some connection waits for memory.
    /// </summary>
    public static readonly TimeSpan StallTime = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The <see cref="StallTime"/> of a client that only has to read. If a program reads slowly on a fast link, its TCP window
    /// opens in steps of about 100 kB, and the node sees no progress between them.
    /// </summary>
    public static readonly TimeSpan ReaderStallTime = TimeSpan.FromSeconds(30);

    /// <summary>A client that transfers 1 kB/s is slow, but not stalled.</summary>
    private const int ProgressBytes = 8 * 1024;

    /// <summary>How long an upload keeps its permit while others wait for one.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(100);

    /// <summary>The most time that one tick counts. If the node itself stands still, that is not the fault of a client.</summary>
    private static readonly TimeSpan LongestTick = TimeSpan.FromSeconds(1);

    /// <summary>
    /// When a request that cannot wait was last refused. Its client will try again, so it counts as waiting for a while.
    /// </summary>
    private readonly Dictionary<Demand, long> _refusedAt = [];

    /// <summary>Runs only while a connection waits.</summary>
    private ITimer? _timer;
    private long _tickedAt;

    /// <summary>For a heap that is nearly full. Closes the largest connections of the largest tenant, with fixed costs.</summary>
    /// <param name="count">How many to close. At least a sixteenth of the tenant's connections is closed.</param>
    /// <param name="sparesSmallTenants">Whether to spare those with less than a tenth of what the largest one has held.</param>
    /// <returns>How many were closed, and whether another call could close more.</returns>
    public (int Closed, bool IsAnyLeft) EndLargestHolders(int count, bool sparesSmallTenants = false)
    {
        lock (_gate)
        {
            IEnumerable<Account> tenants =
                _accounts.Values.Where(account => !sparesSmallTenants || account.Usage.WithFixed >= _largestTenantBytes / 10);
            Holder[] all = [.. LargestFirst(tenants, usage => usage.WithFixed)];
            Holder[] largest = [.. all.Take(Math.Max(count, all.Length / 16))];
            Array.ForEach(largest, holder => holder.Evict(isShed: true));
            ServeWaiters();
            return (largest.Length, tenants.Any());
        }
    }

    /// <summary>Choosing the tenant first protects one large connection from a neighbour with thousands of small ones.</summary>
    private static IEnumerable<Holder> LargestFirst(IEnumerable<Account> tenants, Func<MemoryUsage, long> size) =>
        (tenants.MaxBy(account => size(account.Usage))?.Holders ?? []).OrderByDescending(holder => size(holder.Usage));

    /// <summary>
    /// <see cref="MemoryUse.Buffered"/> memory cannot wait. So the largest connection is evicted if the limit is exceeded, and
    /// this use has more than half of the guaranteed bytes.
    /// </summary>
    private void EvictWhileOverdrawn()
    {
        const MemoryUse Use = MemoryUse.Buffered;
        while (ChargedBytes > Limit && _accounts.Values.Sum(account => account.Usage[Use]) > guaranteedBytes / 2)
        {
            LargestFirst(_accounts.Values, usage => usage[Use]).First().Evict(isShed: false);
            ServeWaiters();
        }
    }

    /// <summary>Is called for each request that cannot wait.</summary>
    private void OnRequest(Reservation reservation, bool isAdded)
    {
        Holder holder = reservation.Holder;
        if (holder.Account is { } account && !isAdded)
        {
            _refusedAt[new Demand(account.Tenant, reservation.Use)] = clock.GetTimestamp();
            StartTimer();
        }
        else if (holder.Account is { } served && holder.Usage[reservation.Use] > holder.FixedBytes)
        {
            _refusedAt.Remove(new Demand(served.Tenant, reservation.Use));
        }
    }

    private void StartTimer()
    {
        if (_timer is null)
        {
            // The timer must not run in the time slices of the tenant that happens to wait first.
            using AsyncFlowControl noContext = ExecutionContext.SuppressFlow();
            _tickedAt = clock.GetTimestamp();
            _timer = clock.CreateTimer(_ => OnTick(), null, Tick, Tick);
        }
    }

    private void OnTick()
    {
        try
        {
            lock (_gate)
            {
                Release(Array.Find(_overcommit.Permits, MustPassOn));
                ServeWaiters();
                foreach ((Demand demand, long refusedAt) in _refusedAt)
                {
                    if (clock.GetElapsedTime(refusedAt) > 2 * ReaderStallTime)
                    {
                        _refusedAt.Remove(demand);
                    }
                }

                EvictStalled(CountStalls());
                if (_waiters.Count + _refusedAt.Count == 0)
                {
                    _timer?.Dispose();
                    _timer = null;
                }
            }
        }
        catch (OutOfMemoryException)
        {
            // An exception of a timer would end the process. The next tick tries again.
        }
    }

    /// <summary>
    /// Uploads take turns, so a slow one does not hold up a fast one. Its overcommitted bytes then count against the share. That
    /// must leave an eighth of the share to small messages, so the memory stays bounded however often a permit moves.
    /// </summary>
    private bool MustPassOn(Permit permit) =>
        permit is { Use: MemoryUse.Incoming, Holder.Client.WaitsForClient: true }
        && clock.GetElapsedTime(permit.AcquiredAt) >= Turn
        && permit.Account.ChargedBytes + permit.Bytes <= permit.Account.ShareBytes * 7 / 8
        && _waiters.Any(waiter => waiter.Reservation.Holder != permit.Holder
            && _overcommit.IsAwaited(permit, waiter.Account, waiter.Reservation.Use));

    /// <summary>Advances the stall clock of each connection that holds memory.</summary>
    /// <returns>The stalled connections.</returns>
    private List<Holder> CountStalls()
    {
        long before = _tickedAt;
        _tickedAt = clock.GetTimestamp();
        var passed = TimeSpan.FromTicks(Math.Min(clock.GetElapsedTime(before, _tickedAt).Ticks, LongestTick.Ticks));

        // A connection that waits although it has the permit does not wait for others. It is too large, and so it stalls.
        HashSet<Holder> waitingForOthers =
        [
            .. from waiter in _waiters
               where _overcommit.Find(waiter.Reservation.Holder, waiter.Reservation.Use) is null
               select waiter.Reservation.Holder,
        ];
        List<Holder> stalled = [];
        foreach (Holder holder in _accounts.Values.SelectMany(account => account.Holders))
        {
            if (holder.Client is { } client && (holder.UsedBytes > 0 || _overcommit.BytesOf(holder) > 0))
            {
                TimeSpan waited = client.WaitsForClient && !waitingForOthers.Contains(holder) ? passed : TimeSpan.Zero;
                TimeSpan allowed = holder.Usage[MemoryUse.Incoming] > 0 ? StallTime : ReaderStallTime;
                if (holder.Stall.Advance(before, _tickedAt, waited, client.TransferredBytes) >= allowed)
                {
                    stalled.Add(holder);
                }
            }
        }

        return stalled;
    }

    /// <summary>
    /// Evicts stalled connections, the largest first, while that can help a waiter. So a connection is spared if the stalled ones
    /// together hold little, or if only tenants with more memory wait.
    /// </summary>
    private void EvictStalled(List<Holder> stalled)
    {
        long stalledBytes = stalled.Sum(holder => holder.UsedBytes);
        foreach (Holder holder in stalled.OrderByDescending(holder => holder.UsedBytes))
        {
            bool IsInTheWayOf(Demand demand)
            {
                Account? other = _accounts.GetValueOrDefault(demand.Tenant);
                return (_overcommit.Find(holder, demand.Use) is { } permit && _overcommit.IsAwaited(permit, other, demand.Use))
                    || (stalledBytes >= Limit / 4 && (other?.ChargedBytes ?? 0) <= holder.Account!.ChargedBytes);
            }

            // A refused request evicts only connections with memory of the same use. For example, a refused list or receive must
            // not close a connection that has an idle transaction.
            Demand[] refused = [.. _refusedAt.Keys.Where(demand => holder.Usage[demand.Use] > 0 && IsInTheWayOf(demand))];
            if (refused.Length > 0 || _waiters.Any(waiter => IsInTheWayOf(new(waiter.Account.Tenant, waiter.Reservation.Use))))
            {
                Array.ForEach(refused, demand => _refusedAt.Remove(demand));
                stalledBytes -= holder.UsedBytes;
                holder.Evict(isShed: false);
                ServeWaiters();
            }
        }
    }

    /// <summary>How long the node has waited for one client since the client's last progress.</summary>
    internal sealed class StallClock
    {
        private long _tickedAt;
        private long _bytesAtProgress;
        private TimeSpan _stalled;

        /// <param name="lastTick">The timestamp of the last tick. If the clock has missed that tick, it starts anew.</param>
        /// <param name="waited">The part of the time since then in which the node has waited for the client.</param>
        public TimeSpan Advance(long lastTick, long now, TimeSpan waited, long transferredBytes)
        {
            bool startsAnew = _tickedAt != lastTick || transferredBytes >= _bytesAtProgress + ProgressBytes;
            _bytesAtProgress = startsAnew ? transferredBytes : _bytesAtProgress;
            _stalled = startsAnew ? TimeSpan.Zero : _stalled + waited;
            _tickedAt = now;
            return _stalled;
        }
    }

    private readonly record struct Demand(Tenant Tenant, MemoryUse Use);
}
