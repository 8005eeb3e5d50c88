namespace RaftMQ.Playground.Stories;

/// <summary>One sentence of a story, with the moves that make it true.</summary>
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

    /// <summary>Waits for a condition, at the visitor's speed.</summary>
    public Step Watch(Func<Scene, bool> until) => Add(new Move { Until = until });

    /// <summary>Waits for a condition. The page runs faster, because little happens.</summary>
    public Step Await(Func<Scene, bool> until) => Add(new Move { Until = until, IsFast = true });

    /// <summary>Waits for a time, in microseconds, at the visitor's speed.</summary>
    public Step WatchFor(long lengthUs)
    {
        long end = 0;
        return Remember(scene => end = scene.StopIn(lengthUs)).Watch(scene => scene.Now >= end);
    }

    /// <summary>Reads a value for later moves.</summary>
    public Step Remember(Action<Scene> read) => Add(new Move { Read = read });

    /// <summary>Checks a claim, and shows it with the result.</summary>
    public Step Claim(Func<Scene, string> text, Func<Scene, bool> holds) => Add(new Move { Claim = (text, holds) });

    /// <inheritdoc cref="Claim(Func{Scene, string}, Func{Scene, bool})"/>
    public Step Claim(string text, Func<Scene, bool> holds) => Claim(_ => text, holds);

    private Step Add(Move move)
    {
        Moves.Add(move);
        return this;
    }
}

/// <summary>An action, a wait, a read or a claim.</summary>
internal sealed record Move
{
    public string? Action { get; init; }

    public Func<Scene, bool>? Until { get; init; }

    public bool IsFast { get; init; }

    public Action<Scene>? Read { get; init; }

    public (Func<Scene, string> Text, Func<Scene, bool> Holds)? Claim { get; init; }
}
