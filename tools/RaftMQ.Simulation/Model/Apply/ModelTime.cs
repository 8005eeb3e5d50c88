using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Results;

namespace RaftMQ.Simulation.Model;

/// <summary>Executes timed work, and pending work of earlier requests.</summary>
internal sealed class ModelTime(ModelEngine engine)
{
    private readonly Dictionary<uint, uint> _lastServed = [];

    public RequestResult Advance(AdvanceTime advance)
    {
        engine.Calendar = advance.Step is { } step ? engine.Calendar.With(step) : engine.Calendar;
        long sinceMs = Math.Min(advance.ServingSinceMs, engine.NowMs);
        foreach (ModelQueue session in engine.Queues.Where(queue => queue is { Claim: not null, Owner: 0 }))
        {
            session.UsedMs += Math.Max(0, sinceMs - Math.Max(session.UsedMs, sinceMs - advance.OutageMs));
        }

        engine.Trash.Tidy();
        CleanUp();
        engine.Keys.DropForgotten();
        engine.Publishing.Ids.DropForgotten(engine.NowMs);
        Share(host => NextDue(host) is not null, (host, work) => DoDue(host, work, advance.ServingSinceMs));
        Share(host => NextWithWork(host) is not null, Serve);
        return default;
    }

    private ModelQueue? NextDue(uint host) => engine.Queues
        .Where(queue => queue.Name.VirtualHost == host && queue.WakeMs <= engine.NowMs)
        .OrderBy(queue => queue.WakeMs).ThenBy(queue => queue.Id).FirstOrDefault();

    /// <summary>The next queue with work after the queue that was served last, in a round robin.</summary>
    private ModelQueue? NextWithWork(uint host) => engine.Queues.Where(queue => queue.Name.VirtualHost == host && queue.HasWork)
        .OrderBy(queue => queue.Id <= _lastServed.GetValueOrDefault(host)).ThenBy(queue => queue.Id).FirstOrDefault();

    private void Share(Func<uint, bool> hasSomething, Action<uint, int> run)
    {
        int half = engine.Limits.WorkPerAdvance / 2;
        uint[] hosts = [.. engine.Exchanges.VirtualHosts.Select(host => host.Id).Where(hasSomething)];
        foreach (uint host in hosts.Select((_, i) => hosts[(engine.NowMs + i) % hosts.Length]).Take(half))
        {
            run(host, Math.Max(1, half / hosts.Length));
        }
    }

    private void DoDue(uint host, int work, long servingSinceMs)
    {
        engine.DeadLetters.HasPostponed = false;
        while (MayGoOn() && NextDue(host) is { } queue)
        {
            for (; MayGoOn() && engine.Queues.Contains(queue) && queue.WakeMs <= engine.NowMs; work--)
            {
                queue.DoDue(Math.Min(servingSinceMs, engine.NowMs));
            }

            queue.DeleteIfAbandoned();
        }

        bool MayGoOn() => work > 0 && !engine.DeadLetters.HasPostponed;
    }

    private void Serve(uint host, int work)
    {
        while (work > 0 && NextWithWork(host) is { } next)
        {
            _lastServed[host] = next.Id;
            next.DeleteIfAbandoned();
            for (int turn = engine.Limits.WorkPerTurn; turn > 0 && work > 0 && next.HasWork; turn--)
            {
                next.Serve();
                work--;
            }
        }
    }

    private void CleanUp()
    {
        int work = engine.Limits.WorkPerAdvance / 2;
        foreach (uint host in engine.Exchanges.VirtualHosts.FindAll(host => host.IsDeleted).Select(host => host.Id))
        {
            work = engine.Exchanges.RemoveContents(host, work);
        }

        List<(ModelQueue Queue, ModelMessage Message)> remains = engine.QueueChanges.Remains;
        for (; work > 0 && remains is [var (queue, message), ..]; work--)
        {
            remains.RemoveAt(0);
            engine.Trash.Take(engine.Trash.FindOpen(queue), [message]);
            engine.Trash.Close(remains.Exists(each => each.Queue == queue) ? null : engine.Trash.FindOpen(queue));
        }
    }
}
