namespace RaftMQ.Broker.Session;

/// <summary>
/// Splits a read of many items, such as all queues, into short reads. The replica sends no heartbeat during a read, and it
/// applies entries between the steps. So the items must come from an enumeration that allows that; see
/// <see cref="QueueEngine.Queues"/>.
/// </summary>
internal static class Steps
{
    /// <summary>The items of one step. A queue takes up to 10 µs, and the copies stay out of the large object heap.</summary>
    public const int Items = 250;

    /// <summary>Returns a read that gives the next items with each call, or null if a snapshot has replaced the state.</summary>
    /// <param name="items">Is called in the first step. Filter its items later: a skipped item does not count for a step.</param>
    public static Func<QueueEngine, T[]?> Over<T>(Func<QueueEngine, IEnumerable<T>> items)
    {
        // The enumerator is not disposed: after a timeout, the replica's thread may still use it.
        (object State, IEnumerator<T[]> Chunks)? began = null;
        return engine =>
        {
            (object state, IEnumerator<T[]> chunks) =
                began ??= (engine.StateIdentity, items(engine).Chunk(Items).GetEnumerator());
            if (state != engine.StateIdentity)
            {
                return null;
            }

            return chunks.MoveNext() ? chunks.Current : [];
        };
    }

    public static bool IsLast<T>(T[]? step) => step is not { Length: Items };

    /// <summary>Runs the steps of <see cref="Over"/>, until the last one or until one fails.</summary>
    /// <param name="use">Gets each item, but not on the replica's thread.</param>
    /// <returns>The result of the last step that has run.</returns>
    public static async ValueTask<ReadResult<T[]?>> RunAsync<T>(Func<ValueTask<ReadResult<T[]?>>> readStep, Action<T> use)
    {
        ReadResult<T[]?> read;
        do
        {
            read = await readStep();
            Array.ForEach(read.Value ?? [], use);
        }
        while (!IsLast(read.Value));

        return read is { Outcome: RequestOutcome.Replied, Value: null } ? read with { Outcome = RequestOutcome.NotReady } : read;
    }
}
