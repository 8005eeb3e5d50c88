using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>What time leads to, and work that earlier requests have left.</summary>
internal sealed class ModelTime(ModelEngine engine)
{
    private uint _lastServed;

    private ModelQueue? NextDue => engine.Queues.Where(queue => queue.WakeMs <= engine.NowMs)
        .OrderBy(queue => queue.WakeMs).ThenBy(queue => queue.Number).FirstOrDefault();

    /// <summary>The next queue with work after the one that was served last, round and
    /// round.</summary>
    private ModelQueue? NextWithWork => engine.Queues.Where(queue => queue.HasWork)
        .OrderBy(queue => queue.Number <= _lastServed).ThenBy(queue => queue.Number).FirstOrDefault();

    public RequestResult Advance()
    {
        CleanUp();
        engine.Keys.DropForgotten();
        engine.Publishing.Ids.DropForgotten(engine.NowMs);
        int work = engine.Limits.WorkPerAdvance / 2;
        while (work > 0 && NextDue is { } queue)
        {
            for (; work > 0 && engine.Queues.Contains(queue) && queue.WakeMs <= engine.NowMs; work--)
            {
                queue.DoDue();
            }

            queue.DeleteIfAbandoned();
        }

        work = engine.Limits.WorkPerAdvance / 2;
        while (work > 0 && NextWithWork is { } next)
        {
            _lastServed = next.Number;
            for (int turn = engine.Limits.WorkPerTurn; turn > 0 && work > 0 && next.HasWork; turn--)
            {
                next.Serve();
                work--;
            }
        }

        return default;
    }

    private void CleanUp()
    {
        int work = engine.Limits.WorkPerAdvance / 2;
        foreach (uint host in engine.Exchanges.VirtualHosts.FindAll(host => host.IsDeleted).Select(host => host.Number))
        {
            work = engine.Exchanges.RemoveContents(host, work);
        }

        engine.QueueChanges.Remains.RemoveRange(0, Math.Clamp(work, 0, engine.QueueChanges.Remains.Count));
    }
}
