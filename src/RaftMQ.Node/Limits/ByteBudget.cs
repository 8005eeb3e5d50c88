namespace RaftMQ.Node.Limits;

/// <summary>
/// All memory that clients make one node hold outside of the replicated state (src/RaftMQ.Node/README.md#client-memory). Each
/// connection is a <see cref="Holder"/> of <see cref="Reservation"/>s, and belongs to a <see cref="Tenant"/>. Thread-safe.
/// </summary>
/// <remarks>
/// A reservation grows if it <see cref="Fits"/> into the share of its tenant, or if its connection has a permit of the
/// <see cref="OvercommitSemaphore"/>. Otherwise it waits. Only then may a connection be evicted (ByteBudget.Eviction.cs).
/// </remarks>
/// <param name="guaranteedBytes">The <see cref="Limit"/> while the heap has no bytes to spare.</param>
public sealed partial class ByteBudget(long guaranteedBytes, TimeProvider clock)
{
    /// <summary>So many bytes always fit into the fixed cost of a connection.</summary>
    public const int SmallBytes = 4 * 1024;

    /// <summary>How many connections a tenant may open under pressure. Consumers and operators must still get in.</summary>
    public const int MaxConnectionsUnderPressure = 32;

    private readonly Lock _gate = new();
    private readonly Dictionary<Tenant, Account> _accounts = [];
    private readonly OvercommitSemaphore _overcommit = new();
    private readonly MemoryUsage _all = new();
    private readonly AsyncSignal _changed = new();

    /// <summary>In the order of arrival. A waiter that fits overtakes those that do not.</summary>
    private readonly LinkedList<Waiter> _waiters = [];

    /// <summary>The <see cref="UsedBytes"/> of the connections that are not evicted.</summary>
    private long _accountedBytes;

    /// <summary>What was freed since the waiters were last served. The end of a permit counts as the whole limit.</summary>
    private long _freedBytes;
    private int _holderCount;

    /// <summary>Rises with each change of <see cref="IsUnderPressure"/>, so it is odd under pressure.</summary>
    private volatile int _pressureEpoch;

    /// <summary>It never falls during one pressure, because the heap may still have the memory of a tenant that left.</summary>
    private long _largestTenantBytes;

    /// <summary>The memory that clients may use, however full the queues are.</summary>
    public long GuaranteedBytes => guaranteedBytes;

    /// <summary>The bytes that the tenants share now. The limit is higher while the queues leave much of the heap free.</summary>
    public long Limit => IsUnderPressure ? guaranteedBytes : Math.Max(guaranteedBytes, FreeHeapBytes);

    public TimeProvider Clock => clock;

    /// <summary>The bytes of all connections beyond their fixed costs, also if they are overcommitted or evicted.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>Whether all holders and reservations are disposed.</summary>
    public bool IsEmpty => _holderCount == 0 && _all.WithFixed == 0 && UsedBytes == 0 && _accountedBytes == 0;

    /// <summary>Whether the measured heap is near its limit. See <see cref="Holder.IsStopped"/>.</summary>
    public bool IsUnderPressure
    {
        get => _pressureEpoch % 2 == 1;
        set
        {
            lock (_gate)
            {
                _pressureEpoch += value == IsUnderPressure ? 0 : 1;
                long largest = _accounts.Values.Max(account => (long?)account.Usage.WithFixed) ?? 0;
                _largestTenantBytes = value ? Math.Max(_largestTenantBytes, largest) : 0;
                _overcommit.IsUnderPressure = value;
                ServeWaiters();
                _changed.Pulse();
            }
        }
    }

    /// <summary>The memory of all connections that are not evicted.</summary>
    internal long BytesWithFixed
    {
        get
        {
            lock (_gate)
            {
                return _accounts.Values.Sum(account => account.Usage.WithFixed);
            }
        }
    }

    /// <summary>The part of the heap that clients may use because the queues do not need it now.</summary>
    internal long FreeHeapBytes { get; set; }

    /// <summary>A tenant that holds less may always grow: it is hardly what fills the heap.</summary>
    internal long NegligibleBytes { get; set; }

    /// <summary>Whether the heap could be exhausted before its next measurement.</summary>
    internal Func<bool> IsHeapAlmostGone { get; set; } = () => false;

    /// <summary>The sum of <see cref="Account.ChargedBytes"/>.</summary>
    private long ChargedBytes => _accountedBytes - _overcommit.BytesOf(account: null);

    /// <summary>The bytes of all reservations of one use.</summary>
    public long BytesOf(MemoryUse use) => _all[use];

    /// <summary>Adds a new connection. It belongs to the default tenant until <see cref="Holder.TryJoin"/>.</summary>
    /// <param name="fixedBytes">The cost of the connection itself. For each use, so many bytes never have to wait.</param>
    public Holder Open(int fixedBytes, IMeteredClient client) => new(this, fixedBytes, client);

    /// <summary>Returns an empty reservation of a connection, or else one for the node's own work.</summary>
    public Reservation Reserve(Holder? holder, MemoryUse use)
    {
        using Holder? own = holder is null ? new Holder(this, fixedBytes: 0, client: null) : null;
        return (holder ?? own!).Reserve(use);
    }

    /// <inheritdoc cref="Reservation.TryAdd"/>
    internal bool TryAdd(Reservation reservation, long bytes, bool isOptional)
    {
        lock (_gate)
        {
            bool isAdded = TryBook(reservation, bytes, isOptional);
            if (!isOptional)
            {
                OnRequest(reservation, isAdded);
            }

            return isAdded;
        }
    }

    /// <inheritdoc cref="Reservation.AddAsync"/>
    internal async Task AddAsync(Reservation reservation, long bytes, CancellationToken cancellation)
    {
        LinkedListNode<Waiter> waiter;
        lock (_gate)
        {
            if (TryBook(reservation, bytes, isOptional: false))
            {
                return;
            }

            Account account = (reservation.IsDisposed ? null : reservation.Holder.Account)
                ?? throw new OperationCanceledException("the connection was evicted, or has ended");
            account.WaiterCount++;
            waiter = _waiters.AddLast(new Waiter(reservation, bytes, account));
            StartTimer();
        }

        using CancellationTokenRegistration registration = cancellation.Register(() =>
        {
            lock (_gate)
            {
                EndWait(waiter, isServed: false);
            }
        });
        await waiter.Value.Served.Task;
    }

    /// <summary>Adds or releases bytes without a check.</summary>
    internal void Change(Reservation reservation, long bytes)
    {
        if (bytes == 0)
        {
            return;
        }

        lock (_gate)
        {
            if (reservation.IsDisposed)
            {
                return;
            }

            Book(reservation, bytes);
            if (bytes > 0 && reservation.Use == MemoryUse.Buffered)
            {
                EvictWhileOverdrawn();
            }

            ServeWaitersIfFreed();
        }
    }

    internal void End(Reservation reservation)
    {
        lock (_gate)
        {
            if (!reservation.IsDisposed)
            {
                reservation.IsDisposed = true;
                Book(reservation, -reservation.Bytes);
                reservation.Holder.OnReservationEnded();
                ServeWaitersIfFreed();
            }
        }
    }

    private bool TryBook(Reservation reservation, long bytes, bool isOptional)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Holder holder = reservation.Holder;
        if (reservation.IsDisposed || holder.Account is null)
        {
            return false;
        }

        bool isWithinFixedCost = holder.Usage[reservation.Use] + bytes <= holder.FixedBytes;
        if (isWithinFixedCost || (isOptional ? !holder.IsScarce && Fits(reservation, bytes) : TryAdmit(reservation, bytes)))
        {
            Book(reservation, bytes);
            return true;
        }

        return false;
    }

    /// <summary>Whether a reservation may grow, within the share or with a permit.</summary>
    private bool TryAdmit(Reservation reservation, long bytes)
    {
        Permit? permit = _overcommit.Find(reservation.Holder, reservation.Use);
        if (Fits(reservation, bytes + (permit?.Bytes ?? 0)))
        {
            Release(permit);
            return true;
        }

        if (permit is null)
        {
            return _overcommit.TryAcquire(reservation.Holder, reservation.Use);
        }

        // A permit covers one message or transaction of any size, and an eighth of the limit for other channels. It also covers
        // the memory that no client uses: a connection that interleaves many channels completes no message before the end.
        return permit.Bytes - reservation.Bytes <= permit.LargestReservationBytes + (Limit / 8)
            || (UsedBytes < Limit && !permit.Account.IsStopped);
    }

    /// <summary>
    /// Whether more bytes fit into the share of the tenant. The larger a connection is or will be, the more it must leave free:
    /// the geometric mean of its size and the share. Of 256 MiB, a message of 16 MiB leaves 64 MiB, and one of 1 MiB leaves
    /// 16 MiB. So large uploads cannot take the space of smaller messages.
    /// </summary>
    private bool Fits(Reservation reservation, long bytes)
    {
        Holder holder = reservation.Holder;
        Account account = holder.Account!;

        // A worker may publish its result before it acknowledges its input. Its acknowledgements could end the pressure, so its
        // publish must pass.
        bool mayHelp = holder.IsEssential && reservation.Use == MemoryUse.Incoming && !IsHeapAlmostGone();
        if (account.IsStopped && !mayHelp)
        {
            return false;
        }

        long share = account.ShareBytes;
        double size = Math.Max(holder.UsedBytes - _overcommit.BytesOf(holder) + bytes, reservation.AnnouncedBytes);
        return share - account.ChargedBytes - bytes >= Math.Sqrt(size * share);
    }

    private void Book(Reservation reservation, long bytes)
    {
        Invariant.Require(reservation.Bytes + bytes >= 0, "a reservation releases at most what it holds");
        reservation.Bytes += bytes;
        reservation.Holder.Change(reservation.Use, bytes);
        _freedBytes += Math.Max(0, -bytes);
        if (_overcommit.Find(reservation.Holder, reservation.Use) is { } permit)
        {
            permit.LargestReservationBytes = Math.Max(permit.LargestReservationBytes, reservation.Bytes);
            Release(permit.Bytes <= 0 ? permit : null);
        }
    }

    private void Release(Permit? permit)
    {
        if (permit is not null)
        {
            _overcommit.Release(permit);
            _freedBytes += Limit;
        }
    }

    /// <summary>
    /// To serve the waiters means to check all of them. So small releases are added up first, until the next tick at the latest.
    /// </summary>
    private void ServeWaitersIfFreed()
    {
        if (_freedBytes > Limit / 1_024)
        {
            ServeWaiters();
        }
    }

    private void ServeWaiters()
    {
        do
        {
            _freedBytes = 0;
            for (LinkedListNode<Waiter>? waiter = _waiters.First, next; waiter is not null; waiter = next)
            {
                next = waiter.Next;
                (Reservation reservation, long bytes, _) = waiter.Value;
                if (reservation.IsDisposed || reservation.Holder.Account is null)
                {
                    EndWait(waiter, isServed: false);
                }
                else if (TryBook(reservation, bytes, isOptional: false))
                {
                    EndWait(waiter, isServed: true);
                }
            }
        }
        while (_freedBytes > 0);
    }

    private void EndWait(LinkedListNode<Waiter> waiter, bool isServed)
    {
        if (waiter.List is not null)
        {
            _waiters.Remove(waiter);
            waiter.Value.Account.WaiterCount--;
            _ = isServed ? waiter.Value.Served.TrySetResult() : waiter.Value.Served.TrySetCanceled();
        }
    }

    /// <summary>The connections of one tenant that are not evicted. The properties need no lock.</summary>
    internal sealed class Account(Tenant tenant, ByteBudget budget)
    {
        public Tenant Tenant => tenant;

        public MemoryUsage Usage { get; } = new();

        public TimeSlices Time { get; } = new(() => budget.IsHeapAlmostGone());

        public HashSet<Holder> Holders { get; } = [];

        /// <summary>The sum of <see cref="Holder.UsedBytes"/>.</summary>
        public long UsedBytes { get; set; }

        /// <summary>Overcommitted bytes count against no share, so a slow upload does not stop the small connections.</summary>
        public long ChargedBytes => UsedBytes - budget._overcommit.BytesOf(this);

        public int WaiterCount { get; set; }

        /// <summary>
        /// 90 % of what the other tenants leave free. At least 1/64 of the limit, even if the others exceed their shares.
        /// </summary>
        public long ShareBytes =>
            Math.Max(SharedLimit.ShareOf(budget.Limit, budget.ChargedBytes - ChargedBytes), budget.Limit / 64);

        /// <inheritdoc cref="Holder.IsScarce"/>
        public bool IsScarce =>
            budget.IsUnderPressure || WaiterCount > 0 || budget._overcommit.Has(this) || UsedBytes > ShareBytes / 2 || IsStopped;

        /// <inheritdoc cref="Holder.IsStopped"/>
        public bool IsStopped =>
            (budget.IsUnderPressure && Usage.WithFixed >= Math.Max(budget.NegligibleBytes, budget._largestTenantBytes / 2))
            || (Usage.WithoutFixed > budget.NegligibleBytes && budget.IsHeapAlmostGone());
    }

    private sealed record Waiter(Reservation Reservation, long Bytes, Account Account)
    {
        public Promise Served { get; } = new();
    }
}
