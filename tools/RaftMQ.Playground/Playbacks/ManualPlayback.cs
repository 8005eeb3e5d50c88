using RaftMQ.Playground.Controls;
using RaftMQ.Playground.Stories;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;

namespace RaftMQ.Playground.Playbacks;

/// <summary>A cluster in which only a story and the visitor cause requests and faults.</summary>
internal sealed class ManualPlayback : Playback
{
    /// <summary>
    /// The network delay in microseconds. The delay is long enough that a visitor can see messages in flight. The timers have
    /// their production values: a heartbeat every 50 ms, and an election after 200 to 400 ms.
    /// </summary>
    public const long DelayUs = 12_000;

    public const int MaxNodes = 9;

    private readonly Address _address;
    private readonly List<TimedAction> _actions;
    private readonly StoryPlayer _player;
    private int _actionsDone;

    public ManualPlayback(Address address)
        : this(address, address.Story is { } name ? StoryCatalog.Find(name) : StoryCatalog.FreePlay(address))
    {
    }

    private ManualPlayback(Address address, Story story)
        : base(new SimulatedCluster(new Plan(story.Seed, story.Nodes, MaxNodes, story.Adjust), trace: null))
    {
        Cluster.Network.Conditions = new NetworkConditions { MinDelayUs = DelayUs, MeanDelayUs = 200 };
        Cluster.Network.HasFaults = true;
        Actions = new Actions(Cluster, Flights, Journal);
        (_address, _actions) = (address, [.. address.Actions]);
        _actions.ForEach(action => Actions.Parse(action.Text));
        _player = new StoryPlayer(story, new Scene(Cluster, Actions, Flights), Execute) { LastStep = address.Step };
    }

    public Actions Actions { get; }

    public override Address Address => _address with { Actions = [.. _actions], Step = _player.LastStep };

    public override StoryPlayer? Story => _address.Story is null ? null : _player;

    /// <summary>Whether an action of the visitor has been executed. The story does not continue after such an action.</summary>
    public bool HasLeftStory => _actionsDone > 0;

    public override bool IsStopped =>
        Cluster.Findings.First is not null || (Story is { IsAtEndOfStep: true } && !HasLeftStory);

    protected override long NextAt =>
        Start is not null && _actionsDone < _actions.Count ? Math.Min(base.NextAt, _actions[_actionsDone].At) : base.NextAt;

    public override void Record(string action)
    {
        Actions.Parse(action);
        _actions.RemoveRange(_actionsDone, _actions.Count - _actionsDone);
        _actions.Add(new TimedAction(Now, action));
        _player.LastStep = _player.Step;
    }

    protected override void Act()
    {
        if (Start is null && _player.Prepare())
        {
            Start = Now;
            Journal.Clear();
        }

        if (Start is not null && !HasLeftStory && _player.Act())
        {
            Changes++;
        }

        while (Start is not null && _actionsDone < _actions.Count && _actions[_actionsDone].At <= Now)
        {
            Execute(_actions[_actionsDone++].Text);
        }
    }

    protected override bool HandleEvent()
    {
        Cluster.HandleNext();
        Actions.Update();
        return Cluster.Findings.First is null;
    }

    private void Execute(string action)
    {
        Cluster.At(Now, Actions.Parse(action));
        HandleMoment();
    }
}
