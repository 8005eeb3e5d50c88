using RaftMQ.Playground.Views;

namespace RaftMQ.Playground.Stories;

/// <summary>Executes the moves of a story when they are due.</summary>
/// <param name="execute">Executes an action at the current time.</param>
internal sealed class StoryPlayer(Story story, Scene scene, Action<string> execute)
{
    private const long LongestWaitUs = 20_000_000;

    private readonly List<ClaimView> _claims = [];
    private Step _current = story.Preparation;
    private int _move;
    private long _moveBeganAt;

    /// <summary>The current step, from 1; 0 during the preparation.</summary>
    public int Step { get; private set; }

    /// <summary>The number of the step after which the story stops.</summary>
    public int LastStep { get; set => field = Math.Clamp(value, Math.Min(1, story.Steps.Length), story.Steps.Length); }

    public bool IsAtEndOfStep => Step == LastStep && _move == _current.Moves.Count;

    /// <summary>Executes the moves of the preparation that are due.</summary>
    /// <returns>Whether the preparation is complete.</returns>
    public bool Prepare()
    {
        MakeMoves();
        return _move == _current.Moves.Count;
    }

    /// <summary>Executes the moves that are due, and continues with the next steps up to <see cref="LastStep"/>.</summary>
    /// <returns>Whether anything has changed.</returns>
    public bool Act()
    {
        (int step, int move) = (Step, _move);
        for (MakeMoves(); _move == _current.Moves.Count && Step < LastStep; MakeMoves())
        {
            (_current, _move) = (story.Steps[Step++], 0);
            _claims.Clear();
        }

        return (step, move) != (Step, _move);
    }

    public StoryView View(bool isLeft) => new(
        story.Name, Step, story.Steps.Length, _current.Sentence, [.. _claims],
        IsFast: !isLeft && _move < _current.Moves.Count && _current.Moves[_move].IsFast, isLeft);

    private void MakeMoves()
    {
        for (; _move < _current.Moves.Count; (_move, _moveBeganAt) = (_move + 1, scene.Now))
        {
            Move move = _current.Moves[_move];
            if (move.Until?.Invoke(scene) == false)
            {
                if (scene.Now - _moveBeganAt < LongestWaitUs)
                {
                    return;
                }

                _claims.Add(new ClaimView("What this step waits for happens within 20 seconds", Holds: false));
            }

            if (move.Action is { } action)
            {
                execute(action);
            }

            move.Read?.Invoke(scene);
            if (move.Claim is var (text, holds))
            {
                _claims.Add(new ClaimView(text(scene), holds(scene)));
            }
        }
    }
}
