namespace RaftMQ.Node.Limits;

/// <summary>
/// All memory that clients make one node hold outside of the replicated state (decision 0063). Each connection is a
/// <see cref="Holder"/>, and belongs to a <see cref="Tenant"/>. A tenant's share is 90 % of what the other tenants leave. A
/// tenant that needs more takes it from a tenant that holds more, so no tenant can starve another one. Thread-safe.
/// </summary>
public sealed class ByteBudget(long limit, TimeProvider clock)
{
    /// <summary>Messages and bodies up to this size need no reservation. They are part of a connection's fixed cost.</summary>
    public const int SmallBytes = 4 * 1024;

    /// <summary>How many connections a tenant may open under pressure. Consumers and operators must still get in.</summary>
    public const int MaxConnectionsUnderPressure = 32;

    /// <summary>A client is stalled if the node has waited this long for it to read, or to complete a frame.</summary>
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<Tenant, Account> _accounts = [];
    private readonly HashSet<Account> _waitingAccounts = [];
    private readonly MemoryUsage _all = new();

    /// <summary>Evicted connections count only here, because their memory is about to be freed.</summary>
    private readonly MemoryUsage _evicted = new();

    /// <summary>Rises with each change of <see cref="IsUnderPressure"/>, so it is odd under pressure.</summary>
    private volatile int _pressureEpoch;

    /// <summary>It never falls during one pressure, because the heap may still have the memory of a tenant that left.</summary>
    private long _largestTenantBytes;

    public long Limit => limit;

    public TimeProvider Clock => clock;

    /// <summary>The bytes that count against <see cref="Limit"/>: all uses except <see cref="MemoryUse.Fixed"/>.</summary>
    public long UsedBytes => _all.Total + _evicted.Total;

    /// <summary>Whether the measured heap is near its limit. See <see cref="Holder.MustNotGrow"/>.</summary>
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
                GrantLeases();
            }
        }
    }

    internal long BytesWithFixed => _all.WithFixed;

    /// <summary>A tenant that holds less may always grow: it is hardly what fills the heap.</summary>
    internal long NegligibleBytes { get; set; }

    /// <summary>Whether the heap could be exhausted before its next measurement.</summary>
    internal Func<bool> IsHeapAlmostGone { get; set; } = () => false;

    public long BytesOf(MemoryUse use) => _all[use] + _evicted[use];

    /// <summary>Adds a new connection. It belongs to the default tenant until <see cref="Holder.TryJoin"/>.</summary>
    /// <param name="fixedBytes">The cost of the connection itself. It includes as many buffered bytes.</param>
    /// <param name="onEvicted">Closes the connection. Runs on the thread pool.</param>
    public Holder Open(int fixedBytes, Action onEvicted) => new(this, fixedBytes, onEvicted);

    /// <summary>
    /// Closes the largest connections of the one tenant that holds the most, with fixed costs and leases. Choosing the tenant
    /// first protects a single large connection from a neighbour with thousands of small ones.
    /// </summary>
    /// <param name="count">How many to close. At least a sixteenth of the tenant's connections is closed.</param>
    /// <param name="sparesSmallTenants">Whether to spare those with less than a tenth of what the largest one has held.</param>
    /// <returns>How many were closed, and whether another call could close more.</returns>
    public (int Closed, bool IsAnyLeft) EndLargestHolders(int count, bool sparesSmallTenants = false)
    {
        lock (_gate)
        {
            IEnumerable<Account> tenants =
                _accounts.Values.Where(account => !sparesSmallTenants || account.Usage.WithFixed >= _largestTenantBytes / 10);
            HashSet<Holder> all = tenants.MaxBy(account => account.Usage.WithFixed)?.Holders ?? [];
            Holder[] largest = [.. all.OrderByDescending(holder => holder.Usage.WithFixed).Take(Math.Max(count, all.Count / 16))];
            Array.ForEach(largest, holder => holder.Evict(isShed: true));
            return (largest.Length, tenants.Any());
        }
    }

    /// <summary>Leases do not count here. They end soon, and must not cause a refusal or an eviction.</summary>
    private long ShareOf(Account account) => SharedLimit.ShareOf(limit, _all.Held - account.Usage.Held);

    private bool FitsHalfShare(Account account, long bytes) => !IsUnderPressure
        && account.Usage.Total + bytes <= SharedLimit.ShareOf(limit, UsedBytes - account.Usage.Total) / 2;

    /// <summary>Each tenant may have one lease beyond half of its share, so that a message of any size gets through.</summary>
    private bool CanLease(Account account, long bytes) =>
        FitsHalfShare(account, bytes) || (account.Usage[MemoryUse.Leased] == 0 && _all[MemoryUse.Leased] < limit);

    private void GrantLeases()
    {
        foreach (Account account in _waitingAccounts)
        {
            while (account.Waiting.First?.Value is { } first && CanLease(account, first.Bytes))
            {
                account.Waiting.RemoveFirst();
                first.Holder.Count(MemoryUse.Leased, first.Bytes);
                first.Granted.SetResult();
            }

            if (account.Waiting.Count == 0)
            {
                _waitingAccounts.Remove(account);
            }
        }
    }

    /// <summary>Whether a reservation fits into the share, if need be after evictions.</summary>
    /// <param name="earlierBytes">See <see cref="Holder.TryReserve"/>.</param>
    private bool TryMakeRoom(Holder holder, long bytes, long earlierBytes)
    {
        if (_all.Held + _evicted.Held - earlierBytes <= limit / 16)
        {
            return true;
        }

        while (holder.Account is { } account)
        {
            long wanted = account.Usage.Held + bytes;
            if (wanted <= ShareOf(account))
            {
                // The memory of evicted connections is free only when they have ended. That must not stop a small tenant.
                return wanted <= limit / 16 || _all.Held + _evicted.Held + bytes <= limit + (limit / 2);
            }

            Account largest = _accounts.Values.MaxBy(each => each.Usage.Held)!;
            if (!TryEvict(largest, onlyStalled: largest.Usage.Held <= wanted))
            {
                break;
            }
        }

        return false;
    }

    /// <summary>
    /// Evicts one connection of a tenant. If stalled connections hold more than half of the tenant's memory, the largest of them
    /// is evicted. Otherwise the largest of all is evicted, unless <paramref name="onlyStalled"/> is set.
    /// </summary>
    private static bool TryEvict(Account account, bool onlyStalled)
    {
        Holder[] suspects = [.. account.Holders.Where(holder => holder.Usage.Held > 0 && holder.IsStalled)];
        if (suspects.Sum(holder => holder.Usage.Held) <= account.Usage.Held / 2)
        {
            suspects = onlyStalled ? [] : [.. account.Holders.Where(holder => holder.Usage.Held > 0)];
        }

        suspects.MaxBy(holder => holder.Usage.Held)?.Evict(isShed: false);
        return suspects.Length > 0;
    }

    /// <summary>The memory of one connection.</summary>
    public sealed class Holder : IDisposable
    {
        private readonly ByteBudget _budget;
        private readonly int _openedInEpoch;
        private readonly long _openedAt;
        private LinkedListNode<Waiter>? _waiter;
        private Tenant _tenant;

        /// <summary>Null after the disposal. Tables keep a holder as an id, and must not keep its whole connection.</summary>
        private Action? _onEvicted;

        /// <summary>All buffered bytes. Only those beyond <see cref="FixedBytes"/> are in <see cref="Usage"/>.</summary>
        private long _bufferedBytes;

        /// <summary>The memory of the connection at its end, without its paused publishes.</summary>
        private long _lastBytes;
        private volatile bool _isEvicted;
        private bool _isShed;

        internal Holder(ByteBudget budget, int fixedBytes, Action onEvicted)
        {
            (_budget, FixedBytes, _onEvicted, _openedInEpoch) = (budget, fixedBytes, onEvicted, budget._pressureEpoch);
            _openedAt = budget.Clock.GetTimestamp();
            lock (budget._gate)
            {
                MoveTo(default(Tenant));
                Count(MemoryUse.Fixed, fixedBytes);
            }
        }

        public ByteBudget Budget => _budget;

        /// <summary>The cost of the connection itself. It includes as many buffered bytes.</summary>
        public int FixedBytes { get; }

        public bool IsEvicted => _isEvicted;

        /// <summary>Whether the client can help under pressure: it has consumed, or its current request is essential.</summary>
        public bool IsEssential { get; set; }

        /// <summary>
        /// Whether the heap is nearly full, and the tenant is not small. It can then only consume, settle, delete, and see the
        /// status. Small tenants are not the cause, and go on. Lock-free.
        /// </summary>
        public bool MustNotGrow => _budget.IsUnderPressure
            ? !(Account?.Usage.WithFixed < Math.Max(_budget.NegligibleBytes, _budget._largestTenantBytes / 2))
            : Account?.Usage.Held > _budget.NegligibleBytes && _budget.IsHeapAlmostGone();

        /// <summary>Whether the tenant uses more than half of its share, or waits for a lease. Lock-free.</summary>
        public bool IsScarce => !FitsHalfShare(0);

        public bool HasIncoming => Usage[MemoryUse.Incoming] > 0;

        /// <summary>Whether the tenant has paused publishes, and has used up its share of the memory for them.</summary>
        public bool IsPauseBufferFull => Account?.Usage[MemoryUse.Paused] is > 0 and long own
            && own >= SharedLimit.ShareOf(_budget.Limit / 4, _budget._all[MemoryUse.Paused] - own);

        /// <summary>Why the connection is refused or evicted, for its client and for the log.</summary>
        public string Shortage => _isShed || _budget.IsUnderPressure || MustNotGrow ? "this node is low on memory"
            : $"the connections of this {(_tenant.User is null ? "vhost" : "user")} hold their share of "
                + $"{_budget.Limit} bytes (budgets.clientBytes)";

        /// <summary>The tenant's time on the thread pool; null after an eviction.</summary>
        public TimeSlices? Time => Account?.Time;

        /// <summary>The timestamp since which the send buffer is full; 0 if it is not.</summary>
        public long BlockedSince { get; set; }

        /// <summary>The timestamp since which a frame or a body is incomplete; 0 if none is.</summary>
        public long PartialFrameSince { get; set; }

        /// <summary>Null after an eviction, and when a disposed holder holds nothing more.</summary>
        internal Account? Account { get; private set; }

        internal MemoryUsage Usage { get; } = new();

        internal bool IsStalled => IsLongAgo(BlockedSince) || IsLongAgo(PartialFrameSince);

        /// <summary>
        /// Moves the connection to the tenant that has logged in. At <see cref="MaxConnectionsUnderPressure"/>, it replaces the
        /// oldest new connection that is no consumer. Otherwise blocked publishers could keep all consumers out.
        /// </summary>
        /// <returns>False if all those connections are consumers.</returns>
        public bool TryJoin(Tenant tenant)
        {
            if (Account?.Tenant == tenant)
            {
                return true;
            }

            lock (_budget._gate)
            {
                Holder[] others = IsNewUnderPressure(this) && _budget._accounts.TryGetValue(tenant, out Account? joined)
                    ? [.. joined.Holders.Where(IsNewUnderPressure)]
                    : [];
                if (others.Length >= MaxConnectionsUnderPressure)
                {
                    if (others.Where(other => !other.IsEssential).MinBy(other => other._openedAt) is not { } oldest)
                    {
                        return false;
                    }

                    oldest.Evict(isShed: true);
                }

                MoveTo(Account is null ? null : tenant);
                return true;
            }

            bool IsNewUnderPressure(Holder holder) => _budget.IsUnderPressure && holder._openedInEpoch == _budget._pressureEpoch;
        }

        /// <summary>Whether the tenant's uploads would leave half of its share to deliveries. One upload always fits.</summary>
        public bool IncomingFitsHalfShare(long bytes) => Account is not { } account
            || (account.Usage[MemoryUse.Incoming] is var held && (held == 0 || held + bytes <= _budget.ShareOf(account) / 2));

        /// <summary>Counts memory that is in use already. A negative amount frees memory, also reserved memory.</summary>
        public void Add(long bytes, MemoryUse use = MemoryUse.Buffered)
        {
            if (bytes == 0)
            {
                return;
            }

            lock (_budget._gate)
            {
                Count(use, bytes);
                if (bytes < 0)
                {
                    _budget.GrantLeases();
                    return;
                }

                // Reservations alone may fill the share. One small reply must not cause an eviction then.
                while (use != MemoryUse.Fixed && Usage[use] > 0 && Account is { } account
                    && _budget.ShareOf(account) is var share && account.Usage.Held > share
                    && account.Usage[MemoryUse.Buffered] + account.Usage[MemoryUse.Paused] > share / 16
                    && TryEvict(_budget._accounts.Values.MaxBy(each => each.Usage.Held)!, onlyStalled: false))
                {
                    // The loop condition checks whether the eviction has freed enough.
                }
            }
        }

        /// <summary>Counts memory that the caller can do without, unless memory is scarce.</summary>
        /// <param name="use"><see cref="MemoryUse.Buffered"/> or <see cref="MemoryUse.Leased"/>.</param>
        public bool TryAdd(long bytes, MemoryUse use = MemoryUse.Buffered)
        {
            lock (_budget._gate)
            {
                bool fits = (use == MemoryUse.Buffered && _bufferedBytes + bytes <= FixedBytes) || FitsHalfShare(bytes);
                Count(use, fits ? bytes : 0);
                return fits;
            }
        }

        /// <summary>Reserves memory before it is allocated. Refuses instead of waiting, because waiting could deadlock.</summary>
        /// <param name="use"><see cref="MemoryUse.Incoming"/>, or one of the uses that are guaranteed.</param>
        /// <param name="earlierBytes">
        /// The bytes that the same message or transaction has reserved so far. It is never refused while all other memory is at
        /// most a sixteenth of the limit, so a single message of any size fits.
        /// </param>
        public bool TryReserve(long bytes, MemoryUse use, long earlierBytes = 0)
        {
            lock (_budget._gate)
            {
                long own = Account?.Usage[use] ?? _budget.Limit;
                bool isGuaranteed = use != MemoryUse.Incoming && _budget._all[use] < _budget.Limit
                    && (own <= earlierBytes || own + bytes <= _budget.Limit / 16);

                // Received messages need buffers, too, while they are sent. The other half is left for them.
                bool mayGrow = use == MemoryUse.Incoming || (!_budget.IsUnderPressure && own + bytes <= _budget.Limit / 2);
                bool fits = isGuaranteed || (mayGrow && _budget.TryMakeRoom(this, bytes, earlierBytes));
                Count(use, fits ? bytes : 0);
                return fits;
            }
        }

        /// <summary>
        /// Waits for a lease. The leases of a tenant are granted in order. While <see cref="IsScarce"/> is true, the caller must
        /// call <see cref="EndLease"/> soon. <see cref="CancelLease"/> and an eviction end the wait without a lease.
        /// </summary>
        public Task LeaseAsync(long bytes)
        {
            lock (_budget._gate)
            {
                if (Account is not { } account)
                {
                    return Task.CompletedTask;
                }

                _waiter = account.Waiting.AddLast(new Waiter(this, bytes));
                _budget._waitingAccounts.Add(account);
                _budget.GrantLeases();
                return _waiter.Value.Granted.Task;
            }
        }

        /// <summary>Who waits for a lease: this tenant, or another tenant that has none.</summary>
        public (bool SameTenant, bool OtherTenant) WhoWaits()
        {
            lock (_budget._gate)
            {
                return (Account?.Waiting.Count > 0, _budget._waitingAccounts.Any(each => each.Usage[MemoryUse.Leased] == 0));
            }
        }

        public void EndLease()
        {
            lock (_budget._gate)
            {
                Count(MemoryUse.Leased, -Usage[MemoryUse.Leased]);
                _budget.GrantLeases();
            }
        }

        public void CancelLease()
        {
            lock (_budget._gate)
            {
                if (_waiter?.List is { } waiting)
                {
                    waiting.Remove(_waiter);
                    _waiter.Value.Granted.SetResult();
                    _budget.GrantLeases();
                }
            }
        }

        /// <summary>Frees all memory. But paused publishes outlive a connection and refer to it, so they count with it.</summary>
        public void Dispose()
        {
            lock (_budget._gate)
            {
                CancelLease();
                _lastBytes = _onEvicted is null ? _lastBytes : Usage.WithFixed - Usage[MemoryUse.Paused];
                foreach (MemoryUse use in MemoryUsage.Uses.Where(use => use != MemoryUse.Paused))
                {
                    Book(use, -Usage[use]);
                }

                _onEvicted = null;
                Count(MemoryUse.Paused, 0);
                _budget.GrantLeases();
            }
        }

        internal void Evict(bool isShed)
        {
            CancelLease();
            MoveTo(null);
            _budget._evicted.Add(Usage, 1);
            (_isShed, _isEvicted) = (isShed, true);
            if (_onEvicted is not null)
            {
                _ = Task.Run(_onEvicted);
            }
        }

        internal void Count(MemoryUse use, long bytes)
        {
            if (_onEvicted is not null)
            {
                _bufferedBytes += use == MemoryUse.Buffered ? bytes : 0;
                Book(use, use == MemoryUse.Buffered ? Math.Max(0, _bufferedBytes - FixedBytes) - Usage[use] : bytes);
            }
            else if (use == MemoryUse.Paused)
            {
                // A list that was in flight at the end may be paused later, and must count for the same tenant.
                Book(use, bytes);
                Book(MemoryUse.Buffered, (Usage[use] == 0 ? 0 : _lastBytes) - Usage[MemoryUse.Buffered]);
                MoveTo(Usage[use] == 0 || _isEvicted ? null : _tenant);
            }
        }

        private bool FitsHalfShare(long bytes) =>
            Account is { } account && account.Waiting.Count == 0 && _budget.FitsHalfShare(account, bytes);

        private bool IsLongAgo(long timestamp) => timestamp != 0 && _budget.Clock.GetElapsedTime(timestamp) >= StallTime;

        private void Book(MemoryUse use, long bytes)
        {
            Usage[use] += bytes;
            if (Account is { } account)
            {
                account.Usage[use] += bytes;
                _budget._all[use] += bytes;
            }
            else if (_isEvicted)
            {
                _budget._evicted[use] += bytes;
            }
        }

        private void MoveTo(Tenant? tenant)
        {
            if (Account is { } left)
            {
                left.Usage.Add(Usage, -1);
                _budget._all.Add(Usage, -1);
                if (left.Holders.Remove(this) && left.Holders.Count == 0)
                {
                    _budget._accounts.Remove(left.Tenant);
                }
            }

            Account = tenant is { } key ? _budget._accounts.GetValueOrDefault(key) ?? new Account(key, _budget) : null;
            if (Account is { } joined)
            {
                _budget._accounts[_tenant = joined.Tenant] = joined;
                joined.Holders.Add(this);
                joined.Usage.Add(Usage, 1);
                _budget._all.Add(Usage, 1);
            }
        }
    }

    /// <summary>The connections of one tenant that are not evicted.</summary>
    internal sealed class Account(Tenant tenant, ByteBudget budget)
    {
        public Tenant Tenant => tenant;

        public MemoryUsage Usage { get; } = new();

        public TimeSlices Time { get; } = new(() => budget.IsHeapAlmostGone());

        public HashSet<Holder> Holders { get; } = [];

        public LinkedList<Waiter> Waiting { get; } = [];
    }

    internal sealed record Waiter(Holder Holder, long Bytes)
    {
        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
