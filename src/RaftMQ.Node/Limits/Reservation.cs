namespace RaftMQ.Node.Limits;

/// <summary>
/// Memory that one owner holds for a client: a message that arrives, a table, a response. A reservation begins empty, grows and
/// shrinks with what it pays for, and is freed by <see cref="Dispose"/>. After that, it ignores all changes, because other
/// threads may not know yet that the connection has ended. All amounts are bytes, and are never negative. Thread-safe.
/// </summary>
public sealed class Reservation : IDisposable
{
    /// <inheritdoc cref="PendingMessages.ObjectBytes"/>
    public const int PayloadObjectBytes = PendingMessages.ObjectBytes;

    private Payloads? _payloads;

    internal Reservation(ByteBudget.Holder holder, MemoryUse use)
    {
        Holder = holder;
        Use = use;
    }

    public long Bytes { get; internal set; }

    /// <summary>
    /// The size that the client has announced for what is arriving; 0 for none. It takes no memory. But a large message waits
    /// earlier than a small one, from its first bytes on.
    /// </summary>
    public long AnnouncedBytes { get; set; }

    /// <summary>Whether this use has a quarter of the tenant's share. Lock-free.</summary>
    public bool IsAtLimit => Holder.Account is { } account && account.Usage[Use] >= Math.Max(1, account.ShareBytes / 4);

    /// <summary>Lets the replica enlarge this reservation to the size of the payloads that it is about to load.</summary>
    public IBodyReservation ForPayloads => _payloads ??= new Payloads(this);

    internal ByteBudget.Holder Holder { get; }

    internal MemoryUse Use { get; }

    internal bool IsDisposed { get; set; }

    /// <summary>Waits until there is space, and then adds the bytes.</summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled, or the connection was evicted.</exception>
    public Task AddAsync(long bytes, CancellationToken cancellation) => Holder.Budget.AddAsync(this, bytes, cancellation);

    /// <summary>Like <see cref="AddAsync"/>, but returns false instead of waiting.</summary>
    /// <param name="isOptional">Whether the caller can do without. It then gets the bytes only while memory is ample.</param>
    public bool TryAdd(long bytes, bool isOptional = false) => Holder.Budget.TryAdd(this, bytes, isOptional);

    /// <summary>Adds bytes that are in memory already, such as a reply or the copy of a frame. Never waits.</summary>
    public void Add(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Holder.Budget.Change(this, bytes);
    }

    /// <param name="bytes">At most <see cref="Bytes"/>.</param>
    public void Release(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        Holder.Budget.Change(this, -bytes);
    }

    /// <summary>Adds or releases the difference. No other thread may change the reservation at the same time.</summary>
    public void Resize(long bytes) => Holder.Budget.Change(this, bytes - Bytes);

    /// <summary>After a request has found no memory for its payloads: waits for that memory, and keeps it for a retry.</summary>
    /// <inheritdoc cref="AddAsync" path="/exception"/>
    public Task WaitForPayloadsAsync(CancellationToken cancellation)
    {
        Resize(0);
        return AddAsync(_payloads!.RefusedBytes, cancellation);
    }

    /// <summary>Releases all bytes. Idempotent.</summary>
    public void Dispose() => Holder.Budget.End(this);

    private sealed class Payloads(Reservation memory) : IBodyReservation
    {
        public long RefusedBytes { get; private set; }

        public LimitReached? Reserve(long bytes)
        {
            if (bytes <= memory.Bytes || memory.TryAdd(bytes - memory.Bytes))
            {
                return null;
            }

            RefusedBytes = bytes;
            return new LimitReached(NodeLimit.ReceivedBytes, memory.Holder.Budget.Limit);
        }
    }
}

/// <summary>What a <see cref="Reservation"/> pays for. Each direction has its own permits, so uploads stop no delivery.</summary>
public enum MemoryUse
{
    /// <summary>
    /// The objects and socket buffers of a connection and its channels. The limits on their numbers bound this memory, so it does
    /// not count against the share. It does count when the node must shed its largest connection.
    /// </summary>
    Fixed,

    /// <summary>Unsent replies, delivery tags and caches. This memory cannot wait.</summary>
    Buffered,

    /// <summary>Publishes that wait until the broker has space. They may take a quarter of the tenant's share.</summary>
    Paused,

    /// <summary>Bytes that have arrived and are not submitted yet: frames, messages, transactions and request bodies.</summary>
    Incoming,

    /// <summary>
    /// Messages and lists on their way to a client. Settlements count here, too, so that they wait for no upload.
    /// </summary>
    Outgoing,
}

/// <summary>The bytes of each use: of one connection, one tenant, or the whole node.</summary>
internal sealed class MemoryUsage
{
    public static readonly MemoryUse[] Uses = Enum.GetValues<MemoryUse>();

    private readonly long[] _bytes = new long[Uses.Length];

    public long WithFixed { get; private set; }

    public long WithoutFixed => WithFixed - this[MemoryUse.Fixed];

    public long this[MemoryUse use] => _bytes[(int)use];

    public void Change(MemoryUse use, long bytes)
    {
        _bytes[(int)use] += bytes;
        WithFixed += bytes;
        Invariant.Require(_bytes[(int)use] >= 0, "no use of memory is negative");
    }
}
