using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Playbacks;

/// <summary>A run of the simulator, event for event. The visitor can only watch.</summary>
internal sealed class SimulatorPlayback : Playback
{
    private readonly SteppedRun _run;

    public SimulatorPlayback(RunOptions options)
        : this(new SteppedRun(options), options)
    {
    }

    private SimulatorPlayback(SteppedRun run, RunOptions options)
        : base(run.Cluster) => (_run, Address, Start) = (run, new Address { Run = options }, 0);

    public override Address Address { get; }

    public override bool IsStopped => _run.HasEnded || Cluster.Findings.First is not null;

    public override void Record(string action) =>
        throw new FormatException("a run of the simulator takes no actions; choose \"Free play\" instead");

    protected override bool HandleEvent()
    {
        _run.Step();

        // The last checks switch all nodes off. After a failure, the picture is more useful.
        if (_run.HasEnded && Cluster.Findings.First is null)
        {
            Run.CheckAtEnd(Cluster);
        }

        return !IsStopped;
    }
}
