namespace RaftMQ.Amqp.Connections;

/// <summary>
/// The memory of all connections of a node. The virtual hosts share it (decision 0033). Thread-safe.
/// <list type="bullet">
/// <item>
/// Memory that is optional, or that the caller can wait for, may fill only half of a virtual host's share:
/// <see cref="Account.TryAdd"/>, <see cref="Account.LeaseAsync"/>.
/// </item>
/// <item>Incomplete messages and transactions are refused when the share is full: <see cref="Account.Reserve"/>.</item>
/// <item>
/// Other memory is counted after allocation: <see cref="Account.Add"/>. If the share is exceeded, a client is evicted.
/// </item>
/// </list>
/// </summary>
/// <param name="freeBytes">See <see cref="AmqpOptions.ConnectionBytes"/>.</param>
internal sealed class ClientMemory(long limit, int freeBytes, TimeProvider clock)
{
    private readonly TimeProvider _clock = clock;
    /// <summary>A client is stalled if the node has waited this long for it to read, or to complete a frame.</summary>
    private static readonly TimeSpan StallTime = TimeSpan.FromSeconds(1);

    private readonly long _limit = limit;
    private readonly int _freeBytes = freeBytes;
    private readonly Lock _gate = new();
    private readonly Dictionary<uint, Host> _hosts = [];
    private readonly HashSet<Host> _waitingHosts = [];
    private readonly Use _all = new();

    /// <summary>The counted bytes of all connections.</summary>
    public long UsedBytes => _all.Total;

    /// <summary>
    /// The memory limit of a virtual host. Evicted connections do not count, because their memory is about to be freed.
    /// </summary>
    private long ShareOf(Host host) => SharedLimit.ShareOf(_limit, _all.Staying - host.Use.Staying);

    private bool FitsHalfShare(Host host, long bytes) => host.Waiting.Count == 0 && IsWithinHalfShare(host, bytes);

    private bool IsWithinHalfShare(Host host, long bytes) =>
        host.Use.Total + bytes <= SharedLimit.ShareOf(_limit, _all.Total - host.Use.Total) / 2;

    /// <summary>
    /// Whether a lease can be granted now. Each virtual host may have one lease that exceeds half of its share, so that a message
    /// of any size can be delivered.
    /// </summary>
    private bool CanLease(Host host, long bytes) =>
        IsWithinHalfShare(host, bytes) || _all.Leased == 0 || (host.Use.Leased == 0 && _all.Total <= _limit);

    private void GrantLeases()
    {
        foreach (Host host in _waitingHosts)
        {
            while (host.Waiting.First?.Value is { } first && CanLease(host, first.Bytes))
            {
                host.Waiting.RemoveFirst();
                first.Account.Change(0, 0, first.Bytes);
                first.Granted.SetResult();
            }

            if (host.Waiting.Count == 0)
            {
                _waitingHosts.Remove(host);
            }
        }
    }

    /// <summary>
    /// Evicts one connection of the virtual host that uses the most memory. If stalled connections hold more than half of that
    /// memory, the largest stalled connection is evicted. Otherwise the largest of all its connections is evicted, unless
    /// <paramref name="onlyStalled"/> is set.
    /// </summary>
    private bool TryEvict(bool onlyStalled)
    {
        Host host = _hosts.Values.MaxBy(each => each.Use.Staying - each.Use.Leased)!;
        Account[] users = [.. host.Accounts.Where(account => !account.IsEvicted && account.OwnBytes > 0)];
        Account[] stalled = [.. users.Where(account => account.IsStalled)];
        Account[] suspects = stalled.Sum(account => account.OwnBytes) > users.Sum(account => account.OwnBytes) / 2 ? stalled
            : onlyStalled ? [] : users;
        suspects.MaxBy(account => account.OwnBytes)?.Evict();
        return suspects.Length > 0;
    }

    /// <summary>The memory of one connection.</summary>
    /// <param name="onEvicted">Closes the connection. Runs on the thread pool.</param>
    public sealed class Account(ClientMemory memory, Action onEvicted) : IDisposable
    {
        private Host? _host;
        private long _added;
        private long _reserved;
        private long _leased;
        private LinkedListNode<Waiter>? _waiter;
        private volatile bool _isEvicted;

        /// <summary>Whether the connection must end to free its memory.</summary>
        public bool IsEvicted => _isEvicted;

        /// <summary>Whether the virtual host uses more than half of its share, or waits for a lease. Lock-free.</summary>
        public bool IsScarce => _host is { } host && !memory.FitsHalfShare(host, 0);

        /// <inheritdoc cref="AmqpOptions.ConnectionBytes"/>
        public int FreeBytes => memory._freeBytes;

        /// <summary>The timestamp since which the send buffer is full; 0 if it is not.</summary>
        public long BlockedSince { get; set; }

        /// <summary>The timestamp since which a frame is incomplete; 0 if none is.</summary>
        public long PartialFrameSince { get; set; }

        /// <summary>
        /// The counted bytes that only the client can free. Leased memory is not included, because the node can free it.
        /// </summary>
        internal long OwnBytes => CountedOf(_added) + _reserved;

        internal TimeProvider Clock => memory._clock;

        internal bool IsStalled => IsLongAgo(BlockedSince) || IsLongAgo(PartialFrameSince);

        /// <summary>The error for a client that is refused or evicted.</summary>
        public AmqpException Refusal() => new(
            ReplyCode.ResourceError,
            $"the connections of this vhost use its share of {memory._limit} bytes, the limit of this node; "
            + "read, acknowledge and commit earlier, or try again later");

        /// <summary>
        /// Assigns the account to a virtual host. No memory is counted before this call; during the handshake, all frames are
        /// small.
        /// </summary>
        public void Open(uint virtualHost)
        {
            lock (memory._gate)
            {
                if (!memory._hosts.TryGetValue(virtualHost, out _host))
                {
                    memory._hosts.Add(virtualHost, _host = new Host(virtualHost));
                }

                _host.Accounts.Add(this);
                Count(1);
            }
        }

        /// <summary>Frees all memory of the account. After this call, the account counts no more memory.</summary>
        public void Dispose()
        {
            lock (memory._gate)
            {
                CancelLease();
                Count(-1);
                if (_host is { } host && host.Accounts.Remove(this) && host.Accounts.Count == 0)
                {
                    memory._hosts.Remove(host.Id);
                }

                _host = null;
                memory.GrantLeases();
            }
        }

        /// <summary>Counts memory that is in use already. A negative amount frees memory.</summary>
        public void Add(long bytes)
        {
            if (bytes == 0)
            {
                return;
            }

            lock (memory._gate)
            {
                Change(bytes, 0, 0);
                if (bytes < 0)
                {
                    memory.GrantLeases();
                    return;
                }

                // Reservations alone may fill the share. In that case, one small reply must not cause an eviction. So evict only
                // if the added memory is more than 1/16 of the share.
                while (_host is { } host && !_isEvicted && CountedOf(_added) > 0
                    && host.Use.Staying > memory.ShareOf(host) && host.Use.Added > memory.ShareOf(host) / 16
                    && memory.TryEvict(onlyStalled: false))
                {
                    // The loop condition checks whether the eviction has freed enough.
                }
            }
        }

        /// <summary>Counts optional memory, unless memory is scarce. Free it with <see cref="Add"/>.</summary>
        public bool TryAdd(long bytes)
        {
            lock (memory._gate)
            {
                bool fits = CountedOf(_added + bytes) == 0 || _host is not { } host || memory.FitsHalfShare(host, bytes);
                Change(fits ? bytes : 0, 0, 0);
                return fits;
            }
        }

        /// <summary>
        /// Reserves memory for a part of a message or transaction. Refuses instead of waiting, because waiting could deadlock.
        /// </summary>
        /// <param name="earlierBytes">
        /// The bytes that the channel has reserved so far. The channel is never refused if all other memory together is at most
        /// 1/16 of the limit.
        /// </param>
        /// <exception cref="AmqpException">The virtual host has used up its share of the memory.</exception>
        public void Reserve(long bytes, long earlierBytes)
        {
            lock (memory._gate)
            {
                // Leases do not count. They end soon, and a publisher must not be refused because a consumer is loading messages.
                while (_host is { } host && memory._all.Total - memory._all.Leased - earlierBytes > memory._limit / 16)
                {
                    bool isFarAbove = memory._all.Total - memory._all.Leased + bytes > memory._limit + (memory._limit / 8);
                    if (!isFarAbove && host.Use.Staying - host.Use.Leased + bytes <= memory.ShareOf(host))
                    {
                        break;
                    }

                    if (isFarAbove || _isEvicted || !memory.TryEvict(onlyStalled: true))
                    {
                        throw Refusal();
                    }
                }

                Change(0, bytes, 0);
            }
        }

        /// <summary>Frees memory that <see cref="Reserve"/> has reserved.</summary>
        public void Release(long bytes)
        {
            lock (memory._gate)
            {
                Change(0, -bytes, 0);
                memory.GrantLeases();
            }
        }

        /// <summary>Like <see cref="LeaseAsync"/>, but does not wait. Returns false if memory is scarce.</summary>
        public bool TryLease(long bytes)
        {
            lock (memory._gate)
            {
                bool fits = _host is not { } host || memory.FitsHalfShare(host, bytes);
                Change(0, 0, fits ? bytes : 0);
                return fits;
            }
        }

        /// <summary>
        /// Waits for a lease: memory that the connection borrows to load payloads. Leases are granted in order. While
        /// <see cref="IsScarce"/> is true, the caller must call <see cref="EndLease"/> soon. <see cref="CancelLease"/> and an
        /// eviction end the wait without a lease.
        /// </summary>
        public Task LeaseAsync(long bytes)
        {
            lock (memory._gate)
            {
                if (_host is not { } host || _isEvicted)
                {
                    return Task.CompletedTask;
                }

                _waiter = host.Waiting.AddLast(new Waiter(this, bytes));
                memory._waitingHosts.Add(host);
                memory.GrantLeases();
                return _waiter.Value.Granted.Task;
            }
        }

        public void EndLease()
        {
            lock (memory._gate)
            {
                Change(0, 0, -_leased);
                memory.GrantLeases();
            }
        }

        public void CancelLease()
        {
            lock (memory._gate)
            {
                if (_waiter?.List is { } waiting)
                {
                    waiting.Remove(_waiter);
                    _waiter.Value.Granted.SetResult();
                }
            }
        }

        internal void Evict()
        {
            Count(-1);
            _isEvicted = true;
            Count(1);
            CancelLease();
            _ = Task.Run(onEvicted);
        }

        internal void Change(long added, long reserved, long leased)
        {
            // IsScarce reads the totals without the lock, so each total must change in one step.
            long before = OwnBytes + _leased;
            long addedBefore = CountedOf(_added);
            (_added, _reserved, _leased) = (_added + added, _reserved + reserved, _leased + leased);
            Count(OwnBytes + _leased - before, CountedOf(_added) - addedBefore, leased);
        }

        private bool IsLongAgo(long timestamp) => timestamp != 0 && Clock.GetElapsedTime(timestamp) >= StallTime;

        private long CountedOf(long added) => Math.Max(0, added - memory._freeBytes);

        private void Count(int sign) => Count(sign * (OwnBytes + _leased), sign * CountedOf(_added), sign * _leased);

        private void Count(long total, long added, long leased)
        {
            if (_host is { } host)
            {
                host.Use.Change(total, added, leased, _isEvicted);
                memory._all.Change(total, added, leased, _isEvicted);
            }
        }
    }

    /// <summary>The memory use of one virtual host or of the whole node, in bytes.</summary>
    private sealed class Use
    {
        public long Total { get; private set; }

        public long Leased { get; private set; }

        /// <summary>The total of the connections that are not evicted.</summary>
        public long Staying { get; private set; }

        /// <summary>The part of <see cref="Staying"/> that is neither reserved nor leased.</summary>
        public long Added { get; private set; }

        public void Change(long total, long added, long leased, bool isEvicted)
        {
            (Total, Leased) = (Total + total, Leased + leased);
            if (!isEvicted)
            {
                (Staying, Added) = (Staying + total, Added + added);
            }
        }
    }

    private sealed class Host(uint id)
    {
        public uint Id => id;

        public Use Use { get; } = new();

        public HashSet<Account> Accounts { get; } = [];

        public LinkedList<Waiter> Waiting { get; } = [];
    }

    private sealed record Waiter(Account Account, long Bytes)
    {
        public TaskCompletionSource Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
