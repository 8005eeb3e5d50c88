namespace RaftMQ.Monitoring.Status;

/// <summary>
/// Reads the state of this node, one read at a time and with a timeout. Local reads need this limit of their own: the node's
/// request limit does not count them, and many reads at once would delay the heartbeats of the replica. The reads never
/// wait for a sync, so a node with a hung disk can still be observed.
/// </summary>
/// <param name="timeout">How long a read may take, including the wait for its turn.</param>
internal sealed class LocalReads(IQueueService queues, TimeSpan timeout)
{
    private readonly FairSemaphore _turns = new(permits: 1, permitsOfUser: 1);

    /// <returns>Null after the timeout. The result has no value while the node starts.</returns>
    public async Task<ReadResult<TValue>?> ReadAsync<TValue>(Func<QueueEngine, TValue> read)
    {
        using var deadline = new CancellationTokenSource(timeout, queues.StatusClock);
        try
        {
            IDisposable turn = await _turns.TakeAsync(nameof(LocalReads), deadline.Token);
            return await ReadInTurnAsync(turn, read).WaitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Reads many items in <see cref="Steps"/>.</summary>
    /// <param name="use">Gets each item, but not on the replica's thread.</param>
    /// <returns>Whether all items were read. Null if a step has timed out.</returns>
    public async Task<bool?> ReadInStepsAsync<T>(Func<QueueEngine, IEnumerable<T>> items, Action<T> use)
    {
        Func<QueueEngine, T[]?> step = Steps.Over(items);
        bool isLate = false;
        ReadResult<T[]?> last = await Steps.RunAsync(ReadStepAsync, use);
        return isLate ? null : last.Value is not null;

        async ValueTask<ReadResult<T[]?>> ReadStepAsync()
        {
            ReadResult<T[]?>? read = await ReadAsync(step);
            isLate = read is null;
            return read ?? default;
        }
    }

    /// <summary>
    /// Runs a read, and lets the next read begin only when this read has finished, even after a timeout. So reads do not pile up
    /// in a hanging replica.
    /// </summary>
    private async Task<ReadResult<TValue>> ReadInTurnAsync<TValue>(IDisposable turn, Func<QueueEngine, TValue> read)
    {
        using (turn)
        {
            return await queues.ReadUncommittedAsync(read, CancellationToken.None);
        }
    }
}
