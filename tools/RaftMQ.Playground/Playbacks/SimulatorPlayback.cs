using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Playbacks;

/// <summary>Replays a simulation event by event. The visitor can only watch.</summary>
internal sealed class SimulatorPlayback : Playback
{
    private readonly SteppedSimulation _run;

    public SimulatorPlayback(SimulationOptions options)
        : this(new SteppedSimulation(options), options)
    {
    }

    private SimulatorPlayback(SteppedSimulation run, SimulationOptions options)
        : base(run.Cluster) => (_run, Address, Start) = (run, new Address { Run = options }, 0);

    public override Address Address { get; }

    /// <summary>The frame that shows the cluster after its last event; null until the simulation has ended.</summary>
    public Frame? LastPicture { get; private set; }

    public override bool IsStopped => _run.HasEnded || Cluster.Findings.First is not null;

    public override void Record(string action) =>
        throw new FormatException("a run of the simulator takes no actions; choose \"Free play\" instead");

    /// <summary>
    /// Runs the final checks when the simulation has ended. The checks run even after a failure, because they are part of the
    /// trace hash. The last frame is saved first, because the checks switch all nodes off.
    /// </summary>
    protected override void Act()
    {
        if (!_run.HasEnded || LastPicture is not null)
        {
            return;
        }

        LastPicture = Frames.PictureOf(this);
        try
        {
            SimulationRunner.CheckAtEnd(Cluster);
        }
        catch (Exception e)
        {
            ReportInternalError(e);
        }
    }

    protected override bool HandleEvent()
    {
        _run.Step();
        return !IsStopped;
    }
}
