namespace RaftMQ.Replica.Capacity;

/// <summary>
/// The memory that a process may use, and how large a state fits into it (src/RaftMQ.Queues/README.md#bounded-apply).
/// </summary>
/// <param name="Bytes">The limit of the .NET heap.</param>
public readonly record struct Heap(long Bytes)
{
    private const long Mebibyte = 1024 * 1024;

    /// <summary>The memory that is reserved for the program itself, the newest log entries, and the first requests.</summary>
    private const long FixedBytes = 48 * Mebibyte;

    private const long SmallestBudgetBytes = 8 * Mebibyte;

    /// <summary>A heap that is large enough for any state.</summary>
    public static Heap Unlimited { get; } = new(4 * EngineLimits.Highest);

    /// <summary>
    /// The default memory budget for the state: about half of the heap. The other half is for requests, snapshots and the garbage
    /// collector.
    /// </summary>
    public long DefaultBudgetBytes => Math.Max((Bytes / 2) - FixedBytes, SmallestBudgetBytes);

    /// <summary>
    /// The maximum size of a state that the process accepts. It matters, for example, after a restart with less memory.
    /// </summary>
    public long MaxStateBytes => Math.Max((Bytes / 4 * 3) - FixedBytes, SmallestBudgetBytes / 4 * 5);

    /// <summary>
    /// The maximum memory budget: four fifths of the maximum state size. The state can exceed its budget by a quarter, because
    /// four kinds of small items, such as consumers, may each use an extra sixteenth of the budget.
    /// </summary>
    public long MaxBudgetBytes => MaxStateBytes / 5 * 4;

    internal StateLimit StateLimit => new(MaxStateBytes, MaxBytesAfterPacking: Bytes - FixedBytes, Refusal);

    /// <summary>Throws if the queues of an engine are too large for this heap.</summary>
    /// <exception cref="StorageRefusedException">The state does not fit. The message says how much memory the process
    /// needs.</exception>
    public void Require(QueueEngine engine)
    {
        if (engine.MemoryBytes > MaxStateBytes && !StateLimit.Allows(engine.MemoryBytes, engine.Limits, engine.Features))
        {
            throw Refusal(engine.MemoryBytes, engine.Limits);
        }
    }

    /// <summary>The error for a state that does not fit.</summary>
    private StorageRefusedException Refusal(long stateBytes, EngineLimits limits)
    {
        string largest = limits.MaxMemoryBytes > stateBytes && limits.MaxMemoryBytes < EngineLimits.Highest
            ? $". Later log entries may make the queues grow to {Needs(limits.MaxMemoryBytes)}"
            : "";
        return new StorageRefusedException(
            $"this process has too little memory, a heap of {Bytes / Mebibyte} MiB: the queues take {Needs(stateBytes)}"
            + $"{largest}. Nothing is lost; give it more memory and start it again");
    }

    private static string Needs(long stateBytes)
    {
        // .NET gives the heap three quarters of the memory of a container.
        long heap = (2 * (stateBytes + FixedBytes) / Mebibyte) + 1;
        return $"{(stateBytes / Mebibyte) + 1} MiB, which needs a heap of {heap} MiB (a container of {(heap * 4 / 3) + 1} MiB)";
    }
}
