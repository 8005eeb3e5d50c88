using RaftMQ.Playground.Playbacks;
using RaftMQ.Playground.Stories;
using RaftMQ.Playground.Views;

namespace RaftMQ.Playground;

/// <summary>
/// The playground of one visitor. A command sets a goal, <see cref="Work"/> runs the cluster towards it, and <see cref="Show"/>
/// describes the result. Going back creates a new cluster and replays the seed and the actions.
/// </summary>
public sealed class Session
{
    /// <summary>The maximum length of one step forward or back, in microseconds. This is one heartbeat interval.</summary>
    private const long LongestStepUs = 50_000;

    private Playback _playback;
    private long _target;
    private Func<bool>? _isAtGoal;
    private long _furthest;
    private long _shownChanges = -1;

    /// <summary>Opens an address, and sets its position as the goal.</summary>
    /// <param name="address">The part of the URL after "#".</param>
    /// <exception cref="FormatException">The address is not valid.</exception>
    public Session(string address)
    {
        var parsed = Address.Parse(address);
        _playback = Playback.Of(parsed);
        if (parsed.At is { } at)
        {
            SetGoal(at);
        }
        else
        {
            // Run until the requested step of the story begins. Also stop after an action of the visitor, because the story then
            // never reaches its later steps.
            SetGoal(long.MaxValue, () =>
                _playback is not ManualPlayback { HasLeftStory: false, Story: { } story } || story.Step == story.LastStep);
        }
    }

    /// <summary>The simulated time, in microseconds.</summary>
    public long Now => _playback.Now;

    internal Playback Playback => _playback;

    /// <summary>The names and titles of all stories, as JSON.</summary>
    public static string Stories() => new JsonText()
        .Objects(null, StoryCatalog.All(), (json, story) => json.Text("name", story.Name).Text("title", story.Title)).ToString();

    /// <summary>Sets the goal to the given number of microseconds after the current time.</summary>
    public void Play(long lengthUs) => SetGoal(Now + lengthUs);

    /// <summary>Sets the goal to the given time, in microseconds. For an earlier time, the playback restarts.</summary>
    public void Seek(long at)
    {
        if (at < Now)
        {
            Restart(_playback.Address);
        }

        SetGoal(at);
    }

    /// <summary>Goes to the next notable event. Heartbeats are skipped.</summary>
    public void StepForward()
    {
        int marks = _playback.Journal.Marks.Count;
        SetGoal(Now + LongestStepUs, () => _playback.Journal.Marks.Count > marks);
    }

    /// <summary>Goes to the previous notable event. Heartbeats are skipped.</summary>
    public void StepBack() => Seek(Math.Max(Now - LongestStepUs, _playback.Journal.Marks.LastOrDefault(mark => mark < Now)));

    /// <summary>Goes to the beginning of a step of the story, and discards all actions of the visitor.</summary>
    /// <param name="step">The step, from 1.</param>
    public void GoToStep(int step)
    {
        if (_playback.Story is not { } story)
        {
            return;
        }

        if (step <= story.Step || _playback.Address.Actions.Count > 0)
        {
            Restart(_playback.Address with { Actions = [] });
        }

        (_playback.Story!.LastStep, _furthest) = (step, 0);
        SetGoal(long.MaxValue, () => _playback.Story!.Step == _playback.Story.LastStep);
    }

    /// <summary>
    /// Executes an action at the current time. All later actions are discarded, and the story does not continue.
    /// </summary>
    /// <param name="action">The action, for example "crash.1".</param>
    /// <exception cref="FormatException">There is no such action.</exception>
    public void Do(string action)
    {
        _playback.Record(action);
        _furthest = 0;
        SetGoal(Now);
    }

    /// <summary>Runs the cluster for a few events.</summary>
    /// <returns>Whether the goal is reached, or the cluster cannot continue.</returns>
    public bool Work()
    {
        bool isDone = _playback.Advance(_target, _isAtGoal, moments: 8);
        _furthest = Math.Max(_furthest, Now);
        return isDone;
    }

    /// <summary>
    /// Returns the current frame as JSON. Returns an empty string if the page is playing and only the time has changed since the
    /// last call.
    /// </summary>
    /// <param name="isPaused">
    /// Whether the page is paused. The frame includes the trace only if the page is paused or the cluster has stopped.
    /// </param>
    public string Show(bool isPaused)
    {
        if (!isPaused && _shownChanges == _playback.Changes)
        {
            return string.Empty;
        }

        _shownChanges = _playback.Changes;
        return FrameJson.Of(Frames.Of(_playback, _furthest, withTrace: isPaused || _playback.IsStopped));
    }

    private void SetGoal(long target, Func<bool>? isAtGoal = null) => (_target, _isAtGoal) = (target, isAtGoal);

    private void Restart(Address address) => (_playback, _shownChanges) = (Playback.Of(address), -1);
}
