using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Simulation.Runs;

/// <summary>
/// Steps through <see cref="SimulationRunner.Phases"/> one event at a time, so that the playground can stop a simulation
/// anywhere.
/// </summary>
internal sealed class SteppedSimulation
{
    private readonly IEnumerator<Wait> _waits;

    public SteppedSimulation(SimulationOptions options)
    {
        Cluster = new SimulatedCluster(new Plan(options), options.Trace);
        _waits = SimulationRunner.Phases(Cluster, options).GetEnumerator();
        HasEnded = !_waits.MoveNext();
        EndWaits();
    }

    public SimulatedCluster Cluster { get; }

    public bool HasEnded { get; private set; }

    /// <summary>Handles the next event. The simulation must not have ended.</summary>
    public void Step()
    {
        Cluster.HandleNext();
        EndWaits();
    }

    /// <summary>Handles all remaining events.</summary>
    public SimulatedCluster StepToEnd()
    {
        while (!HasEnded)
        {
            Step();
        }

        return Cluster;
    }

    private void EndWaits()
    {
        while (!HasEnded && _waits.Current.IsOver())
        {
            HasEnded = !_waits.MoveNext();
        }
    }
}
