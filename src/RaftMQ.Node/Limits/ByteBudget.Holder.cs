namespace RaftMQ.Node.Limits;

public sealed partial class ByteBudget
{
    /// <summary>The memory of one connection.</summary>
    public sealed class Holder : IDisposable
    {
        private readonly ByteBudget _budget;
        private readonly int _openedInEpoch;
        private readonly long _openedAt;
        private LinkedListNode<Waiter>? _waiter;
        private LinkedListNode<Waiter>? _uploadWaiter;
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
        public bool MustNotGrow =>
            (_budget.IsUnderPressure
                && !(Account?.Usage.WithFixed < Math.Max(_budget.NegligibleBytes, _budget._largestTenantBytes / 2)))
            || (Account?.Usage.Held > _budget.NegligibleBytes && _budget.IsHeapAlmostGone());

        /// <summary>Whether the tenant uses more than half of its share, or waits for a grant. Lock-free.</summary>
        public bool IsScarce => !FitsHalfShare(0);

        public long UploadBytes => Usage[MemoryUse.Uploading];

        /// <summary>Whether the tenant has paused publishes, and has used up its share of the memory for them.</summary>
        public bool IsPauseBufferFull => Account?.Usage[MemoryUse.Paused] is > 0 and long own
            && own >= SharedLimit.ShareOf(_budget.Limit / 4, _budget._all[MemoryUse.Paused] - own);

        /// <summary>Why the connection is refused or evicted, for its client and for the log.</summary>
        public string Shortage => _isShed || _budget.IsUnderPressure || MustNotGrow ? "this node is low on memory"
            : $"the connections of this {(_tenant.User is null ? "vhost" : "user")} have used up their share of {_budget.Limit} "
                + "bytes (budgets.clientBytes)";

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
                    _budget.GrantToWaiters();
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
        /// <param name="use"><see cref="MemoryUse.Buffered"/> or <see cref="MemoryUse.Granted"/>.</param>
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
        /// Waits for a grant. A tenant gets its grants in order. While <see cref="IsScarce"/> is true, the caller must
        /// call <see cref="EndGrant"/> soon. <see cref="CancelGrant"/> and an eviction end the wait without a grant.
        /// </summary>
        /// <param name="use">A holder can wait for <see cref="MemoryUse.Granted"/> and for Uploading at the same time.</param>
        public Task WaitForGrantAsync(long bytes, MemoryUse use = MemoryUse.Granted)
        {
            lock (_budget._gate)
            {
                if (Account is not { } account)
                {
                    return Task.CompletedTask;
                }

                var waiter = new Waiter(this, bytes, use);
                WaiterOf(use) = account.LineOf(use).AddLast(waiter);
                _budget._waitingAccounts.Add(account);
                _budget.GrantToWaiters();
                return waiter.Granted.Task;
            }
        }

        /// <summary>
        /// Waits for a client whose connection holds a grant. Evicts it if it is slow while another tenant has no such grant and
        /// waits for one, or if it is stalled while its own tenant waits. Both mean <see cref="SlowClientTimeout"/>.
        /// </summary>
        /// <param name="waited">How long the grant has waited for its client before.</param>
        /// <param name="stalled">The part of that time since the client's last progress.</param>
        /// <returns>The duration of this wait.</returns>
        public async Task<TimeSpan> WaitForClientAsync(Task client, MemoryUse use, TimeSpan waited, TimeSpan stalled)
        {
            long began = _budget.Clock.GetTimestamp();
            while (true)
            {
                await client.WaitAsync(SlowClientTimeout / 10, _budget.Clock)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                TimeSpan now = _budget.Clock.GetElapsedTime(began);
                if (waited + now >= SlowClientTimeout)
                {
                    GiveWay(use, toOwnTenant: stalled + now >= SlowClientTimeout);
                }

                if (client.IsCompleted)
                {
                    return now;
                }
            }
        }

        public void EndGrant(MemoryUse use = MemoryUse.Granted)
        {
            lock (_budget._gate)
            {
                Count(use, -Usage[use]);
                _budget.GrantToWaiters();
            }
        }

        public void CancelGrant(MemoryUse use = MemoryUse.Granted)
        {
            lock (_budget._gate)
            {
                if (WaiterOf(use) is { List: { } line } waiter)
                {
                    line.Remove(waiter);
                    waiter.Value.Granted.SetResult();
                    _budget.GrantToWaiters();
                }
            }
        }

        /// <summary>Frees all memory. But paused publishes outlive a connection and refer to it, so they count with it.</summary>
        public void Dispose()
        {
            lock (_budget._gate)
            {
                CancelGrant();
                CancelGrant(MemoryUse.Uploading);
                _lastBytes = _onEvicted is null ? _lastBytes : Usage.WithFixed - Usage[MemoryUse.Paused];
                foreach (MemoryUse use in MemoryUsage.Uses.Where(use => use != MemoryUse.Paused))
                {
                    Book(use, -Usage[use]);
                }

                _onEvicted = null;
                Count(MemoryUse.Paused, 0);
                _budget.GrantToWaiters();
            }
        }

        internal void Evict(bool isShed)
        {
            CancelGrant();
            CancelGrant(MemoryUse.Uploading);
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

        private void GiveWay(MemoryUse use, bool toOwnTenant)
        {
            lock (_budget._gate)
            {
                if (Account is { } own && Usage[use] > 0 && _budget._waitingAccounts.Any(
                    account => account.LineOf(use).Count > 0 && (account == own ? toOwnTenant : account.Usage[use] == 0)))
                {
                    Evict(isShed: false);
                    _budget.GrantToWaiters();
                }
            }
        }

        private ref LinkedListNode<Waiter>? WaiterOf(MemoryUse use) =>
            ref use == MemoryUse.Granted ? ref _waiter : ref _uploadWaiter;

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
}
