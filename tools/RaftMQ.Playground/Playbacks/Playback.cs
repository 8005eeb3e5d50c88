using RaftMQ.Playground.Stories;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Playbacks;

/// <summary>
/// A simulated cluster that only goes forward. It stops only between two moments; a moment is all
/// events with the same time. So the result does not depend on where it stopped on the way.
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

    /// <summary>The time in microseconds. It may be after the last event.</summary>
    public long Now { get; private set; }

    /// <summary>The earliest time that the visitor sees; null while it is not reached.</summary>
    public long? Start { get; protected set; }

    /// <summary>Grows with every change other than of the time.</summary>
    public long Changes { get; protected set; }

    /// <summary>The address that leads here.</summary>
    public abstract Address Address { get; }

    public virtual StoryPlayer? Story => null;

    /// <summary>Whether it cannot go on: a check has failed, or a run or step is over.</summary>
    public abstract bool IsStopped { get; }

    /// <summary>The time of the next moment.</summary>
    protected virtual long NextAt => Cluster.Schedule.NextAt;

    public static Playback Of(Address address) =>
        address.Run is { } run ? new SimulatorPlayback(run) : new ManualPlayback(address);

    /// <summary>Handles some moments. It never stops before <see cref="Start"/>.</summary>
    /// <returns>Whether it has reached the target or the goal, or cannot go on.</returns>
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

    /// <summary>The simulator, too, counts an exception as a failure of the run.</summary>
    protected void ReportInternalError(Exception e) => Cluster.Findings.Report("defect", $"{e.GetType().Name}: {e.Message}");
}
