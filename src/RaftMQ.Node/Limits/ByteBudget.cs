namespace RaftMQ.Node.Limits;

/// <summary>
/// All memory that clients make one node hold outside of the replicated state (decision 0063). Each connection is a
/// <see cref="Holder"/>, and belongs to a <see cref="Tenant"/>. A tenant's share is 90 % of what the other tenants leave. A
/// tenant that needs more takes it from a tenant that holds more, so no tenant can starve another one. Thread-safe.
/// </summary>
public sealed partial class ByteBudget(long limit, TimeProvider clock)
{
    /// <summary>Messages and bodies up to this size need no reservation. They are part of a connection's fixed cost.</summary>
    public const int SmallBytes = 4 * 1024;

    /// <summary>How many connections a tenant may open under pressure. Consumers and operators must still get in.</summary>
    public const int MaxConnectionsUnderPressure = 32;

    /// <summary>How long a slow client may keep a grant while another connection waits for one.</summary>
    public static readonly TimeSpan SlowClientTimeout = TimeSpan.FromSeconds(5);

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
                GrantToWaiters();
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
    /// Closes the largest connections of the one tenant that holds the most, with fixed costs and grants. Choosing the tenant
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

    /// <summary>Grants do not count here. They end soon, and must not cause a refusal or an eviction.</summary>
    private long ShareOf(Account account) => SharedLimit.ShareOf(limit, _all.Held - account.Usage.Held);

    private bool FitsHalfShare(Account account, long bytes) => !IsUnderPressure
        && account.Usage.Total + bytes <= SharedLimit.ShareOf(limit, UsedBytes - account.Usage.Total) / 2;

    /// <summary>Each tenant may have one grant of each use beyond half of its share, so that any size gets through.</summary>
    private bool CanGrant(Account account, Waiter waiter) =>
        FitsHalfShare(account, waiter.Bytes) || (account.Usage[waiter.Use] == 0 && _all[waiter.Use] < limit);

    private void GrantToWaiters()
    {
        foreach (Account account in _waitingAccounts)
        {
            Grant(account, account.Waiting);
            Grant(account, account.WaitingUploads);
            if (account.Waiting.Count + account.WaitingUploads.Count == 0)
            {
                _waitingAccounts.Remove(account);
            }
        }
    }

    private void Grant(Account account, LinkedList<Waiter> line)
    {
        while (line.First?.Value is { } first && CanGrant(account, first))
        {
            line.RemoveFirst();
            first.Holder.Count(first.Use, first.Bytes);
            first.Granted.SetResult();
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

    /// <summary>The connections of one tenant that are not evicted.</summary>
    internal sealed class Account(Tenant tenant, ByteBudget budget)
    {
        public Tenant Tenant => tenant;

        public MemoryUsage Usage { get; } = new();

        public TimeSlices Time { get; } = new(() => budget.IsHeapAlmostGone());

        public HashSet<Holder> Holders { get; } = [];

        public LinkedList<Waiter> Waiting { get; } = [];

        /// <summary>A line of their own, because a slow upload must not delay deliveries.</summary>
        public LinkedList<Waiter> WaitingUploads { get; } = [];

        public LinkedList<Waiter> LineOf(MemoryUse use) => use == MemoryUse.Granted ? Waiting : WaitingUploads;
    }

    internal sealed record Waiter(Holder Holder, long Bytes, MemoryUse Use)
    {
        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
