using RaftMQ.Replica.Disk;

namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// The thread of a disk worker, like <c>DiskThread</c> in production. The thread executes all queued work at once, and delivers
/// the results after the simulated disk latency.
/// </summary>
/// <param name="random">The random numbers of the node.</param>
/// <param name="number">The id of the thread in its process.</param>
internal sealed class SimulatedDiskThread(
    SimulatedProcess process,
    SimulatedCluster cluster,
    RandomSource random,
    IDiskWorker worker,
    int number)
{
    /// <summary>The interval between two background ticks; see <see cref="IDiskWorker.WorkInBackground"/>.</summary>
    public const long TickUs = 50_000;

    private const long LoopUs = 200;
    private const long LongestGapUs = 1_000;

    private readonly SimulatedNode _node = process.Node;
    private readonly List<DiskWork> _waiting = [];
    private readonly List<DiskResult> _results = [];
    private int _delivered;
    private ulong _nextEvent;
    private bool _isBusy;
    private bool _wakesForWork;
    private long _nextTickAt;

    /// <summary>The work items that the thread has not begun.</summary>
    public IReadOnlyList<DiskWork> Waiting => _waiting;

    /// <summary>The work items that the last call of <see cref="Run"/> executed.</summary>
    public List<DiskWork> Taken { get; } = [];

    /// <summary>The results of the last call of <see cref="Run"/>. The list is cleared when all results are delivered.</summary>
    public IReadOnlyList<DiskResult> Results => _results;

    /// <summary>When the thread last had work, in microseconds of simulated time.</summary>
    public long RestsSince { get; private set; }

    /// <summary>Whether the thread has no running and no queued work.</summary>
    public bool IsIdle => !_isBusy && _waiting.Count == 0;

    public void Post(DiskWork work)
    {
        _waiting.Add(work);
        if (work.IsUrgent)
        {
            WakeForWork();
        }
    }

    /// <summary>Schedules the first wake-up of the thread. Called when the process starts or continues after a pause.</summary>
    public void Begin()
    {
        RestsSince = cluster.Now;
        _nextTickAt = cluster.Now + TickUs;
        _wakesForWork = false;
        if (!_isBusy)
        {
            WakeForNext(hasMore: false);
        }
    }

    /// <summary>
    /// Reschedules queued and running work with the latency of a healthy disk. Called when the disk is healthy again.
    /// </summary>
    public void ShortenLatency()
    {
        if (_isBusy)
        {
            ResponseIn(_node.SyncUs);
        }
        else if (_wakesForWork)
        {
            WakeAt(cluster.Now + 2);
        }
    }

    /// <summary>Whether an event is still valid: the thread has scheduled no newer event.</summary>
    public bool IsNext(in ScheduledEvent due) => due.OtherProcess == _nextEvent;

    /// <summary>Executes the queued work.</summary>
    public void Run()
    {
        _wakesForWork = false;
        bool takesOne = cluster.Plan.DiskTakesOne || _node.AppliesNow(cluster.Plan.Settings.ShortensDiskSteps);
        int count = takesOne ? Math.Min(1, _waiting.Count) : _waiting.Count;
        Taken.Clear();
        Taken.AddRange(_waiting.GetRange(0, count));
        _waiting.RemoveRange(0, count);
        worker.Do(Taken, _results);
        bool isTick = cluster.Now >= _nextTickAt;
        if (isTick)
        {
            bool isShort = _node.AppliesNow(cluster.Plan.Settings.ShortensIdleWait);
            _nextTickAt = cluster.Now + (isShort ? random.Between(1, TickUs) : TickUs);
        }

        bool hasMore = worker.WorkInBackground(isTick, _results);
        if (count == 0 && _results.Count == 0)
        {
            WakeForNext(hasMore);
            return;
        }

        _isBusy = true;
        ResponseIn(count == 0 ? 50 : 20 + random.Exponential(_node.SyncUs));
    }

    /// <summary>Delivers the results in order. Other threads may run between two results, as in production.</summary>
    /// <param name="other">The thread of the other worker.</param>
    public void Complete(SimulatedDiskThread other)
    {
        while (_delivered < _results.Count)
        {
            DiskResult result = _results[_delivered++];
            if (result.Input is { } input)
            {
                process.Post(input);
            }
            else
            {
                other.Post(result.Message!);
            }

            if (_delivered < _results.Count && random.Percent(10))
            {
                ResponseIn(random.Between(1, LongestGapUs));
                return;
            }
        }

        (_isBusy, _delivered) = (false, 0);
        _results.Clear();
        RestsSince = cluster.Now;
        WakeForNext(hasMore: true);
    }

    private void ResponseIn(long latency) => Plan(EventKind.DiskResult, cluster.Now + latency);

    private void WakeForNext(bool hasMore)
    {
        if (_waiting.Exists(work => work.IsUrgent))
        {
            WakeForWork();
        }
        else
        {
            WakeAt(hasMore ? cluster.Now + LoopUs : Math.Max(cluster.Now + 1, _nextTickAt));
        }
    }

    /// <summary>
    /// Schedules a wake-up shortly after work was posted. All work that arrives before the wake-up is executed together.
    /// </summary>
    private void WakeForWork()
    {
        if (!_wakesForWork && !_isBusy && !process.IsPaused)
        {
            _wakesForWork = true;
            long wakesAt = cluster.Now + 2 + random.Exponential(_node.SyncUs / 4);
            WakeAt(Math.Max(wakesAt, _node.StalledUntil));
        }
    }

    private void WakeAt(long time) => Plan(EventKind.DiskStep, time);

    private void Plan(EventKind kind, long time) =>
        cluster.Schedule.Add(time, kind, _node.Id, other: number, process: process.Number, otherProcess: ++_nextEvent);
}
