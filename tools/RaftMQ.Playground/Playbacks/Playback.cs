using RaftMQ.Playground.Stories;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Playbacks;

/// <summary>
/// Moves a simulated cluster forward in time. All events with the same time form a <em>moment</em>, and a playback stops only
/// between two moments. So the result does not depend on where the playback has stopped before.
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

    /// <summary>The current simulated time, in microseconds. It may be later than the time of the last event.</summary>
    public long Now { get; private set; }

    /// <summary>
    /// The time at which the hidden preparation ends and the visitor starts to see the cluster; null during the preparation.
    /// </summary>
    public long? Start { get; protected set; }

    /// <summary>A counter that grows whenever the state changes. The counter stays the same if only time passes.</summary>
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

    /// <summary>
    /// Advances towards the target time by at most <paramref name="moments"/> moments. The target and the goal are ignored until
    /// <see cref="Start"/> is reached.
    /// </summary>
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

    /// <summary>Called between two moments to execute the work that is due, such as the actions of a story.</summary>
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

    /// <summary>Reports an exception as a failure of the simulation, as the simulator does.</summary>
    protected void ReportInternalError(Exception e) =>
        Cluster.Findings.Report("internal-error", $"{e.GetType().Name}: {e.Message}");
}
