using System.Diagnostics;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Simulator.Runs;

/// <summary>Runs the simulations of a plan on several threads.</summary>
/// <param name="make">Runs one simulation.</param>
internal sealed class Runner(Func<SimulationOptions, SimulationResult> make, IReadOnlyList<SimulationOptions> plan)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The time that running simulations get to finish after a stop request. After this time they are reported as unfinished.
    /// </summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The maximum number of simulations before the first memory measurement. Normally the memory is first measured after a tenth
    /// of the plan. This limit ensures a measurement even if a long plan is stopped early.
    /// </summary>
    private const int MaxFirstRuns = 100;

    private readonly long _began = Stopwatch.GetTimestamp();
    private long _busyTicks;
    private int _nextPlace;
    private ActiveSimulation?[] _inFlight = [];

    /// <summary>The number of simulations that run in parallel.</summary>
    public int Workers { get; init; } = 1;

    /// <summary>The time after which no simulation is started; null if there is no limit.</summary>
    public TimeSpan? Limit { get; init; }

    /// <summary>Whether the runner stops starting new simulations after the first failure.</summary>
    public bool StopAtFailure { get; init; }

    /// <summary>The sums over the simulations so far.</summary>
    public Totals Totals { get; } = new();

    public int Planned => plan.Count;

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_began);

    /// <summary>The total time that the workers spent in simulations.</summary>
    public TimeSpan Busy => Stopwatch.GetElapsedTime(0, Volatile.Read(ref _busyTicks));

    /// <summary>The simulations that had not ended after a request to stop.</summary>
    public IReadOnlyList<ActiveSimulation> Abandoned { get; private set; } = [];

    /// <summary>The memory in use after the first simulations; null if not measured.</summary>
    public Heap? FirstHeap { get; private set; }

    /// <summary>The memory in use at the end; null if a simulation had not ended.</summary>
    public Heap? LastHeap { get; private set; }

    /// <param name="stop">
    /// After cancellation, no new simulation starts. The method waits at most <see cref="StopTimeout"/> for the running
    /// simulations.
    /// </param>
    /// <param name="progress">Called periodically.</param>
    public void Run(Action<Runner> progress, CancellationToken stop)
    {
        // Skip the first memory measurement if the first part of the plan is too small to keep all workers busy.
        int first = Math.Min(plan.Count / 10, MaxFirstRuns);
        first = first < Workers ? 0 : first;
        bool areMade = Make(0, first, progress, stop);
        FirstHeap = areMade && first > 0 && Totals.Figures.Runs == first ? Heap.After(first) : null;
        areMade = areMade && Make(first, plan.Count, progress, stop);
        LastHeap = areMade ? Heap.After(Totals.Figures.Runs) : null;
    }

    /// <summary>Runs a part of the plan.</summary>
    /// <returns>False if some simulations did not end.</returns>
    private bool Make(int first, int end, Action<Runner> progress, CancellationToken stop)
    {
        _nextPlace = first;
        _inFlight = new ActiveSimulation?[Workers];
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
                    Abandoned = [.. _inFlight.OfType<ActiveSimulation>()];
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
            Volatile.Write(ref _inFlight[worker], new ActiveSimulation(options.Seed, began));
            SimulationResult result = Attempt.Make(make, options);
            Interlocked.Add(ref _busyTicks, Stopwatch.GetTimestamp() - began);
            Totals.Add(place, options, result);
            Volatile.Write(ref _inFlight[worker], null);
        }
    }
}

/// <summary>A simulation that has not ended.</summary>
/// <param name="Began">The start, as a timestamp of the stopwatch.</param>
internal sealed record ActiveSimulation(ulong Seed, long Began)
{
    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(Began);
}
