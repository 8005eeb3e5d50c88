using RaftMQ.Playground.Stories;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Playbacks;

/// <summary>
/// A simulated cluster that only goes forward. A moment is all events with the same time, and a playback stops only between two
/// moments. So the result does not depend on where the playback has stopped before.
/// </summary>
internal abstract class Playback
{
    protected Playback(SimulatedCluster cluster)
    {
        Cluster = cluster;
        Journal = new Journal(cluster);
        Entries = new EntryTexts(cluster);
        Flights = new Flights(cluster, Journal);
        Narrator = new Narrator(cluster, Journal, Entries);
    }

    public SimulatedCluster Cluster { get; }

    public Journal Journal { get; }

    public EntryTexts Entries { get; }

    public Flights Flights { get; }

    public Narrator Narrator { get; }

    /// <summary>The time in microseconds. May be later than the last event.</summary>
    public long Now { get; private set; }

    /// <summary>The earliest time that the visitor sees; null until that time is reached.</summary>
    public long? Start { get; protected set; }

    /// <summary>Counts all changes except the passing of time.</summary>
    public long Changes { get; protected set; }

    /// <summary>The address that reproduces the current state.</summary>
    public abstract Address Address { get; }

    public virtual StoryPlayer? Story => null;

    /// <summary>Whether the playback cannot continue: a check has failed, or the simulation or the story step is over.</summary>
    public abstract bool IsStopped { get; }

    /// <summary>The time of the next moment.</summary>
    protected virtual long NextAt => Cluster.Schedule.NextAt;

    public static Playback Of(Address address) =>
        address.Run is { } run ? new SimulatorPlayback(run) : new ManualPlayback(address);

    /// <summary>Handles some moments, and never stops before <see cref="Start"/>.</summary>
    /// <returns>Whether the playback has reached the target time or the goal, or cannot continue.</returns>
    public bool Advance(long target, Func<bool>? isAtGoal, int moments)
    {
        for (Act(); !IsStopped && (Start is null || isAtGoal?.Invoke() != true); Act())
        {
            if (Start is not null && NextAt > target)
            {
                Now = Math.Max(Now, target);
                return true;
            }

            if (moments-- == 0)
            {
                return false;
            }

            Now = NextAt;
            HandleMoment();
        }

        return true;
    }

    /// <summary>Adds an action of the visitor at the current time.</summary>
    public abstract void Record(string action);

    /// <summary>Does what is due between two moments, such as the actions of a story.</summary>
    protected virtual void Act()
    {
    }

    /// <summary>Handles one event.</summary>
    /// <returns>False if there will be no more events.</returns>
    protected abstract bool HandleEvent();

    protected void HandleMoment()
    {
        try
        {
            bool goesOn = true;
            while (goesOn && Cluster.Schedule.NextAt <= Now)
            {
                goesOn = HandleEvent();
            }
        }
        catch (Exception e)
        {
            ReportInternalError(e);
        }

        Flights.Update();
        Narrator.Update();
        Changes++;
    }

    /// <summary>An exception counts as a failure of the simulation, as in the simulator.</summary>
    protected void ReportInternalError(Exception e) => Cluster.Findings.Report("defect", $"{e.GetType().Name}: {e.Message}");
}
