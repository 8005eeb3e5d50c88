using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>Runs and sessions, and the consumers that end with them.</summary>
internal sealed class ModelRuns(ModelEngine engine)
{
    private uint _lastRun;

    /// <summary>The last run of each node.</summary>
    public List<NodeRunInfo> All { get; } = [];

    /// <summary>
    /// Advances a live run to this batch. Returns false if the run is not live, or the batch is not its next batch.
    /// </summary>
    public bool TryAdvance(uint id, ulong batch)
    {
        int run = All.FindIndex(run => run.Id == id && !run.HasEnded && run.LastBatch + 1 == batch);
        if (run >= 0)
        {
            All[run] = All[run] with { LastBatch = batch };
        }

        return run >= 0;
    }

    /// <summary>
    /// Called when a batch was applied only in part. Skips the sequence numbers of the run's later batches that may be in flight.
    /// </summary>
    public void Cut(uint id)
    {
        int run = All.FindIndex(run => run.Id == id);
        All[run] = All[run] with { LastBatch = All[run].LastBatch + Batch.MaxInFlight };
    }

    public RequestResult Do(OpenRun open)
    {
        int last = All.FindIndex(run => run.Node == open.Node);
        if ((last < 0 ? 0 : All[last].Id) != open.Former)
        {
            return new RequestResult { Refusal = Refusal.NotLastRun };
        }

        Do(new EndRun(open.Former));
        All.RemoveAll(run => run.Node == open.Node);
        All.Add(new NodeRunInfo(open.Node, ++_lastRun, open.Nonce, 0, HasEnded: false) { LostAfterMs = open.LostAfterMs });
        return new RequestResult { RunOpened = new(_lastRun) };
    }

    public RequestResult Do(EndRun end)
    {
        int run = All.FindIndex(run => run.Id == end.Run && !run.HasEnded);
        if (run >= 0)
        {
            All[run] = All[run] with { HasEnded = true };
            EndConsumers(consumer => Holder.RunOf(consumer.Id) == end.Run, owner => Holder.RunOf(owner) == end.Run);
        }

        return default;
    }

    public RequestResult Do(EndSession end)
    {
        ulong session = Holder.Of(engine.Run, end.Session);
        EndConsumers(consumer => consumer.Session == session, owner => owner == session, end.HasBroken);
        return default;
    }

    /// <summary>Ends consumers. Then releases the claimed queues of their session or run, and deletes its other queues.</summary>
    private void EndConsumers(Func<ModelConsumer, bool> consumers, Func<ulong, bool> owners, bool hasBroken = false)
    {
        foreach (ModelQueue queue in engine.Queues)
        {
            foreach (ModelConsumer consumer in queue.Consumers.Where(consumers))
            {
                queue.Unsubscribe(consumer, ends: true, withNode: engine.Run == 0, hasBroken);
                engine.MarkChanged(queue);
            }

            queue.RemoveConsumersWithoutMessages();
        }

        foreach (ModelQueue queue in engine.Queues.FindAll(each => each.Owner != 0 && owners(each.Owner))
            .OrderBy(each => each.Owner))
        {
            if (queue.Claim is null)
            {
                engine.QueueChanges.Delete(queue);
            }
            else
            {
                engine.Sessions.Release(queue);
            }
        }

        engine.Work = engine.Limits.WorkPerAdvance;
    }
}
