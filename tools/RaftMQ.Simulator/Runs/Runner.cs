using System.Diagnostics;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>Makes the runs of a plan in several threads.</summary>
/// <param name="make">Makes one run.</param>
/// <param name="plan">The runs, in order.</param>
internal sealed class Runner(Func<SimulationOptions, SimulationResult> make, IReadOnlyList<SimulationOptions> plan)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long runs may continue after a request to stop. Then they are reported as unfinished.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The memory is measured after a tenth of the runs, but at most after this number, so that it
    /// is also measured if a long plan is stopped early.
    /// </summary>
    private const int MaxFirstRuns = 100;

    private readonly long _began = Stopwatch.GetTimestamp();
    private long _busyTicks;
    private int _nextPlace;
    private ActiveSimulation?[] _underWay = [];

    /// <summary>How many runs are made at the same time.</summary>
    public int Workers { get; init; } = 1;

    /// <summary>The time after which no run is started; null if there is no limit.</summary>
    public TimeSpan? Limit { get; init; }

    /// <summary>Whether no run is started after a failure.</summary>
    public bool StopAtFailure { get; init; }

    /// <summary>The sums over the runs so far.</summary>
    public Totals Totals { get; } = new();

    public int Planned => plan.Count;

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_began);

    /// <summary>The time that the workers spent in runs, added up.</summary>
    public TimeSpan Busy => Stopwatch.GetElapsedTime(0, Volatile.Read(ref _busyTicks));

    /// <summary>The runs that had not ended after a request to stop.</summary>
    public IReadOnlyList<ActiveSimulation> Abandoned { get; private set; } = [];

    /// <summary>The memory in use after the first runs; null if it was not measured.</summary>
    public Heap? FirstHeap { get; private set; }

    /// <summary>The memory in use at the end; null if a run had not ended.</summary>
    public Heap? LastHeap { get; private set; }

    /// <summary>Makes the runs.</summary>
    /// <param name="stop">Starts no more runs, and soon stops waiting.</param>
    /// <param name="progress">Called regularly.</param>
    public void Run(CancellationToken stop, Action<Runner> progress)
    {
        // Not worth it if some workers would have nothing to do.
        int first = Math.Min(plan.Count / 10, MaxFirstRuns);
        first = first < Workers ? 0 : first;
        bool areMade = Make(0, first, stop, progress);
        FirstHeap = areMade && first > 0 && Totals.Figures.Runs == first ? Heap.After(first) : null;
        areMade = areMade && Make(first, plan.Count, stop, progress);
        LastHeap = areMade ? Heap.After(Totals.Figures.Runs) : null;
    }

    /// <summary>Makes a part of the plan.</summary>
    /// <returns>False if some runs did not end.</returns>
    private bool Make(int first, int end, CancellationToken stop, Action<Runner> progress)
    {
        _nextPlace = first;
        _underWay = new ActiveSimulation?[Workers];
        Thread[] threads =
            [.. Enumerable.Range(0, Workers)
            .Select(worker => new Thread(() => Work(worker, end, stop)) { IsBackground = true, Name = $"worker-{worker + 1}" })];
        foreach (Thread thread in threads)
        {
            thread.Start();
        }

        long? askedToStop = null;
        foreach (Thread thread in threads)
        {
            while (!thread.Join(ProgressInterval))
            {
                progress(this);
                if (stop.IsCancellationRequested
                    && Stopwatch.GetElapsedTime(askedToStop ??= Stopwatch.GetTimestamp()) > StopTimeout)
                {
                    Abandoned = [.. _underWay.OfType<ActiveSimulation>()];
                    return false;
                }
            }
        }

        return true;
    }

    private void Work(int worker, int end, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && !(Limit < Elapsed) && !(StopAtFailure && Totals.Figures.Failed > 0))
        {
            int place = Interlocked.Increment(ref _nextPlace) - 1;
            if (place >= end)
            {
                return;
            }

            SimulationOptions options = plan[place];
            long began = Stopwatch.GetTimestamp();
            Volatile.Write(ref _underWay[worker], new ActiveSimulation(options.Seed, began));
            SimulationResult result = Attempt.Make(make, options);
            Interlocked.Add(ref _busyTicks, Stopwatch.GetTimestamp() - began);
            Totals.Add(place, options, result);
            Volatile.Write(ref _underWay[worker], null);
        }
    }
}

/// <summary>A run that has not ended.</summary>
/// <param name="Seed">Its seed.</param>
/// <param name="Began">Its start, as a timestamp of the stopwatch.</param>
internal sealed record ActiveSimulation(ulong Seed, long Began)
{
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(Began);
}
