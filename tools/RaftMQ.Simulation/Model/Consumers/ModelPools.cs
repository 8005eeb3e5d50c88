using RaftMQ.Queues.Messages;

namespace RaftMQ.Simulation.Model;

/// <summary>A prefetch that consumers share. A pool exists while a consumer refers to it.</summary>
internal sealed class ModelPool(ModelEngine engine, ulong id)
{
    /// <summary>The consumer that was called when <see cref="ModelPools.MarkCalledQueues"/> ran last.</summary>
    public ModelConsumer? LastCalled { get; set; }

    public ulong Id => id;

    public int Limit { get; set; }

    public ulong LastServed { get; set; }

    public bool IsFull => Limit > 0 && Limit <= engine.Queues.Sum(queue => queue.Consumers
        .Where(consumer => consumer.Pool == this && !consumer.AutoAck).Sum(consumer => queue.HeldBy(consumer.Id).Count()));

    /// <summary>The waiting consumers, in the order of their turns.</summary>
    public IEnumerable<ModelConsumer> Waiting => engine.Queues.SelectMany(queue => queue.Consumers)
        .Where(consumer => consumer.Pool == this && consumer.IsWaiting)
        .OrderBy(consumer => consumer.Id <= LastServed).ThenBy(consumer => consumer.Id);

    public ModelConsumer? Called => IsFull ? null : Waiting.FirstOrDefault();
}

internal sealed class ModelPools(ModelEngine engine)
{
    private IEnumerable<ModelPool> All =>
        engine.Queues.SelectMany(queue => queue.Consumers, (_, consumer) => consumer.Pool).OfType<ModelPool>().Distinct();

    /// <summary>Sets the limit of a pool of the current run. The pool is new if no consumer has it.</summary>
    public ModelPool SetLimit(uint id, int limit)
    {
        ulong key = Holder.Of(engine.Run, id);
        ModelPool pool = All.FirstOrDefault(each => each.Id == key) ?? new ModelPool(engine, key);
        pool.Limit = limit;
        return pool;
    }

    /// <summary>A queue counts as changed when a pool begins to call one of its consumers.</summary>
    public void MarkCalledQueues()
    {
        foreach (ModelPool pool in All)
        {
            (ModelConsumer? before, pool.LastCalled) = (pool.LastCalled, pool.Called);
            if (pool.LastCalled is { } called && called != before)
            {
                engine.Record("calls a waiting consumer");
                engine.MarkChanged(engine.Queues.First(queue => queue.Consumers.Contains(called)));
            }
        }
    }
}
