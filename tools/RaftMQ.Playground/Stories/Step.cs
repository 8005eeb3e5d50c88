namespace RaftMQ.Playground.Stories;

/// <summary>
/// One step of a story: a sentence for the visitor, and the moves that make the cluster do what the sentence says. Each method
/// adds moves to the step.
/// </summary>
internal sealed class Step(string sentence)
{
    public string Sentence => sentence;

    public List<Move> Moves { get; } = [];

    /// <summary>Executes actions (<see cref="Controls.Actions"/>).</summary>
    public Step Do(params string[] actions)
    {
        Moves.AddRange(actions.Select(action => new Move { Action = action }));
        return this;
    }

    /// <summary>Waits for a condition, at the playback speed that the visitor has chosen.</summary>
    public Step Watch(Func<Scene, bool> until) => Add(new Move { Until = until });

    /// <summary>Waits for a condition in fast-forward. Use this method for periods in which little happens.</summary>
    public Step Await(Func<Scene, bool> until) => Add(new Move { Until = until, IsFast = true });

    /// <summary>Waits for the given number of microseconds, at the playback speed that the visitor has chosen.</summary>
    public Step WatchFor(long lengthUs)
    {
        long end = 0;
        return Remember(scene => end = scene.StopIn(lengthUs)).Watch(scene => scene.Now >= end);
    }

    /// <summary>Calls a function that saves a value from the scene for use in later moves.</summary>
    public Step Remember(Action<Scene> read) => Add(new Move { Read = read });

    /// <summary>Checks a statement about the cluster. The page shows the statement, and whether it is true.</summary>
    public Step Claim(Func<Scene, string> text, Func<Scene, bool> holds) => Add(new Move { Claim = (text, holds) });

    /// <inheritdoc cref="Claim(Func{Scene, string}, Func{Scene, bool})"/>
    public Step Claim(string text, Func<Scene, bool> holds) => Claim(_ => text, holds);

    private Step Add(Move move)
    {
        Moves.Add(move);
        return this;
    }
}

/// <summary>The smallest part of a story: executes an action, waits for a condition, saves a value, or checks a claim.</summary>
internal sealed record Move
{
    public string? Action { get; init; }

    public Func<Scene, bool>? Until { get; init; }

    public bool IsFast { get; init; }

    public Action<Scene>? Read { get; init; }

    public (Func<Scene, string> Text, Func<Scene, bool> Holds)? Claim { get; init; }
}
