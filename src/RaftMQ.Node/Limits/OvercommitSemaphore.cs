using static RaftMQ.Node.Limits.ByteBudget;

namespace RaftMQ.Node.Limits;

/// <summary>
/// Lets a few connections exceed the share of their tenant. Otherwise half-received messages could fill the share, and would wait
/// for each other forever. Each direction has its own permits, and a tenant gets one of them. The <see cref="ByteBudget"/> keeps
/// the waiters, and has the lock for all changes. Reading needs no lock.
/// </summary>
internal sealed class OvercommitSemaphore
{
    private const int PermitsOfDirection = 4;

    public Permit[] Permits { get; private set; } = [];

    /// <summary>While the heap is nearly full, each direction has only one permit.</summary>
    public bool IsUnderPressure { get; set; }

    public bool TryAcquire(Holder holder, MemoryUse use)
    {
        if (Array.Exists(Permits, permit => IsAwaited(permit, holder.Account, use)))
        {
            return false;
        }

        Permits = [.. Permits, new Permit(holder, use)];
        return true;
    }

    public void Release(Permit permit) => Permits = Array.FindAll(Permits, other => other != permit);

    /// <summary>Whether a tenant gets no permit for a use until this permit, or another one, is released.</summary>
    public bool IsAwaited(Permit permit, Account? account, MemoryUse use) => permit.Use == use
        && (permit.Account == account || Permits.Count(each => each.Use == use) >= (IsUnderPressure ? 1 : PermitsOfDirection));

    public Permit? Find(Holder holder, MemoryUse use)
    {
        foreach (Permit permit in Permits)
        {
            if (permit.Holder == holder && permit.Use == use)
            {
                return permit;
            }
        }

        return null;
    }

    public bool Has(Account account)
    {
        foreach (Permit permit in Permits)
        {
            if (permit.Account == account)
            {
                return true;
            }
        }

        return false;
    }

    public long BytesOf(Holder holder) =>
        (Find(holder, MemoryUse.Incoming)?.Bytes ?? 0) + (Find(holder, MemoryUse.Outgoing)?.Bytes ?? 0);

    /// <param name="account">Null for all tenants.</param>
    public long BytesOf(Account? account)
    {
        long bytes = 0;
        foreach (Permit permit in Permits)
        {
            bytes += account is null || permit.Account == account ? Math.Min(permit.Bytes, permit.Holder.UsedBytes) : 0;
        }

        return bytes;
    }
}

/// <summary>Covers all growth of one use of a connection, until that use has shrunk to its earlier size.</summary>
internal sealed class Permit(Holder holder, MemoryUse use)
{
    private readonly long _earlierBytes = holder.Usage[use];

    public Holder Holder => holder;

    public Account Account { get; } = holder.Account!;

    public MemoryUse Use => use;

    public long AcquiredAt { get; } = holder.Budget.Clock.GetTimestamp();

    /// <summary>The overcommitted bytes.</summary>
    public long Bytes => holder.Usage[use] - _earlierBytes;

    public long LargestReservationBytes { get; set; }
}
