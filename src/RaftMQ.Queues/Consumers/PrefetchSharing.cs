namespace RaftMQ.Queues.Consumers;

/// <summary>
/// The rules of a <see cref="PrefetchPool"/> (src/RaftMQ.Queues/README.md#prefetch-pools). A consumer notices only at its turn in
/// its queue that the pool is full, and then <em>waits</em>. A pool with space <em>calls</em> its waiting consumers one at a
/// time, in a round robin. So each step changes at most two consumers, however large the pool is, and no queue starves.
/// </summary>
internal sealed class PrefetchSharing(EngineState state, RequestScope scope)
{
    /// <summary>Adds a consumer to a pool, and creates the pool if needed. The consumer must be in its queue already.</summary>
    public void Join(Queue queue, Consumer consumer, uint id, int limit)
    {
        scope.Work += Work.Consumer;
        ulong key = Holder.Of(scope.Run, id);
        PrefetchPool pool = state.Pools.Find(key) ?? state.Pools.Add(key, default);
        queue.Host.Count(consumer, -1);
        consumer.Pool = pool;
        queue.Host.Count(consumer, 1);
        state.Consumers.Update(consumer);
        pool.Consumers++;
        pool.Held += consumer.HeldInPool;
        SetLimit(pool, limit);
    }

    /// <summary>Call before a consumer is removed. The pool ends with its last consumer.</summary>
    public void Leave(Consumer consumer)
    {
        if (consumer.Pool is not { } pool)
        {
            return;
        }

        pool.Held -= consumer.HeldInPool;
        SetWaiting(consumer, false);
        if (--pool.Consumers == 0)
        {
            state.Pools.Remove(pool);
        }
    }

    public void SetLimit(PrefetchPool pool, int limit)
    {
        pool.Limit = limit;
        state.Pools.Update(pool);
        CallNext(pool);
    }

    /// <summary>Lets a consumer wait instead of getting a message, if its pool is full or has called another consumer.</summary>
    public bool TryWait(Consumer consumer)
    {
        bool mustWait = consumer.Pool is { } pool && (pool.IsFull || (pool.Called ?? consumer) != consumer);
        if (mustWait)
        {
            SetWaiting(consumer, true);
        }

        return mustWait;
    }

    /// <summary>Counts a delivery. The consumer then waits for its next turn, if the pool is full or others wait.</summary>
    public void OnDelivered(Consumer consumer)
    {
        if (consumer.Pool is { } pool)
        {
            pool.Held += consumer.AutoAck ? 0 : 1;
            pool.LastServed = consumer.Id;
            state.Pools.Update(pool);
            SetWaiting(consumer, pool.IsFull || (state.Pools.NextWaiting(pool) ?? consumer) != consumer);
        }
    }

    /// <summary>Counts a message that a consumer no longer holds.</summary>
    public void OnReleased(Consumer consumer)
    {
        if (consumer is { Pool: { } pool, AutoAck: false })
        {
            pool.Held--;
            CallNext(pool);
        }
    }

    /// <summary>Passes the turn of a consumer on, because the consumer has no use for it.</summary>
    public void StopWaiting(Consumer consumer)
    {
        if (consumer.IsWaiting)
        {
            SetWaiting(consumer, false);
        }
    }

    private void SetWaiting(Consumer consumer, bool isWaiting)
    {
        if (consumer.IsWaiting != isWaiting)
        {
            scope.Work += Work.Consumer;
            consumer.IsWaiting = isWaiting;
            state.Pools.IndexWaiting(consumer);
            state.Consumers.Update(consumer);
            state.Queues.Find(consumer.Queue)!.Consumers.Update(consumer);
        }

        CallNext(consumer.Pool!);
    }

    private void CallNext(PrefetchPool pool)
    {
        Consumer? before = pool.Called;
        pool.Called = pool.IsFull ? null : state.Pools.NextWaiting(pool);
        if (pool.Called == before)
        {
            return;
        }

        if (before is not null)
        {
            Reindex(before);
        }

        if (pool.Called is { } called)
        {
            scope.Change(Reindex(called));
        }
    }

    /// <summary>Updates the indexes at once, because an <see cref="AdvanceTime"/> may look for work in this request.</summary>
    private Queue Reindex(Consumer consumer)
    {
        scope.Work += Work.Consumer;
        Queue queue = state.Queues.Find(consumer.Queue)!;
        queue.Consumers.Update(consumer);
        state.Queues.Reindex(queue);
        return queue;
    }
}
