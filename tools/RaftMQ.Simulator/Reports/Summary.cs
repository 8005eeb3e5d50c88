using System.Globalization;
using RaftMQ.Simulator.Coverage;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Reports;

/// <summary>All results, for the table and the JSON file.</summary>
internal sealed record Summary
{
    /// <summary>A description of the runs.</summary>
    public required string Title { get; init; }

    /// <summary>How many runs were planned.</summary>
    public required int Planned { get; init; }

    /// <summary>The sums over all runs.</summary>
    public required Figures Figures { get; init; }

    /// <summary>How many runs were made at the same time.</summary>
    public required int Workers { get; init; }

    /// <summary>The elapsed time.</summary>
    public required TimeSpan Elapsed { get; init; }

    /// <summary>The time that the workers spent in runs, added up.</summary>
    public required TimeSpan Busy { get; init; }

    /// <summary>The memory in use after the first runs; null if it was not measured.</summary>
    public Heap? FirstHeap { get; init; }

    /// <summary>The memory in use at the end; null if it was not measured.</summary>
    public Heap? LastHeap { get; init; }

    /// <summary>Whether the user stopped the program.</summary>
    public required bool Interrupted { get; init; }

    /// <summary>The runs that had not ended by then.</summary>
    public IReadOnlyList<ActiveSimulation> Abandoned { get; init; } = [];

    /// <summary>Whether the minimums of the situations are checked.</summary>
    public bool ChecksCoverage { get; init; }

    /// <summary>
    /// How many runs were compared with a second process; null if this was not asked for.
    /// </summary>
    public int? RepeatedSimulations { get; init; }

    /// <summary>The runs with different results.</summary>
    public IReadOnlyList<string> DifferentRuns { get; init; } = [];

    public double EventsPerSecondPerWorker => Busy > TimeSpan.Zero ? Figures.Events / Busy.TotalSeconds : 0;

    public double EventsPerSecond => Elapsed > TimeSpan.Zero ? Figures.Events / Elapsed.TotalSeconds : 0;

    /// <summary>The situations that were reached too rarely, as error messages.</summary>
    public IReadOnlyList<string> MissedMinimums
    {
        get
        {
            var missed = new List<string>();
            if (Figures.OperationsPerThousand < SituationMinimums.OperationsPerThousandEvents)
            {
                missed.Add(string.Create(
                    CultureInfo.InvariantCulture,
                    $"client operations: {Figures.OperationsPerThousand:0.0} per 1,000 events; the minimum is "
                    + $"{SituationMinimums.OperationsPerThousandEvents}"));
            }

            missed.AddRange(
                SituationMinimums.All.Where(minimum => Figures.ShareOf(minimum.Situation) < minimum.Share)
                    .Select(minimum => string.Create(
                        CultureInfo.InvariantCulture,
                        $"{minimum.Name}: reached in {100 * Figures.ShareOf(minimum.Situation):0.00} % of the seeds; "
                        + $"the minimum is {100 * minimum.Share:0.##} %")));
            return missed;
        }
    }

    public bool HasFailed => Figures.Failed > 0 || DifferentRuns.Count > 0 || (ChecksCoverage && MissedMinimums.Count > 0);
}
