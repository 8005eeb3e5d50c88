namespace RaftMQ.Playground.Views;

/// <summary>
/// Everything that the page shows at one time. All times are in simulated microseconds. The scripts in RaftMQ.Playground.Browser
/// get the frame as JSON.
/// </summary>
internal sealed record Frame
{
    /// <summary>The address without the position.</summary>
    public required string Address { get; init; }

    public required long Start { get; init; }

    /// <summary>The latest time that the visitor has reached. It does not decrease when the visitor goes back.</summary>
    public long Furthest { get; init; }

    public required bool IsStopped { get; init; }

    /// <summary>The index of the first entry in <see cref="NodeView.Terms"/>.</summary>
    public required ulong FirstIndex { get; init; }

    public required NodeView[] Nodes { get; init; }

    public required EntryView[] Entries { get; init; }

    /// <summary>The links that are cut or slow. Each direction of a link is a separate element.</summary>
    public required LinkView[] Links { get; init; }

    public required Flight[] Flights { get; init; }

    public required QueueView[] Queues { get; init; }

    public required Note[] Notes { get; init; }

    /// <summary>The state of the publisher and the consumers; null when the page replays a simulation.</summary>
    public ClientsView? Clients { get; init; }

    public StoryView? Story { get; init; }

    public SimulationView? Run { get; init; }

    public FailureView? Failure { get; init; }

    /// <summary>The last lines of the trace, the newest first.</summary>
    public string? Trace { get; init; }
}

/// <summary>The state of a node. For a node that is down, the view shows the contents of the disk.</summary>
internal sealed record NodeView(int Id, string State, string Role, ulong Term)
{
    public ulong Base { get; init; }

    public ulong Last { get; init; }

    public ulong Commit { get; init; }

    /// <summary>The term of each shown log entry; 0 at an index where the log has no entry.</summary>
    public ulong[] Terms { get; init; } = [];

    public int Votes { get; init; }

    public int Majority { get; init; }

    /// <summary>The maximum election timeout; 0 if the election timer does not run.</summary>
    public long TimerUs { get; init; }

    public long TimerEndsAt { get; init; }
}

internal sealed record EntryView(ulong Index, ulong Term, string Label, string Text);

internal sealed record LinkView(int From, int To, string State);

internal sealed record QueueView(string Name, long Ready, long Held, long Done, MessageView[] Messages);

internal sealed record MessageView(string Name, string State, string? Holder);

internal sealed record ClientsView(ClientView[] Publications, ClientView[] Consumers, bool HasTraffic, bool CanAddNode);

internal sealed record ClientView(string Name, string State, string? Message);

internal sealed record StoryView(string Name, int Step, int Steps, string Sentence, ClaimView[] Claims, bool IsFast, bool IsLeft);

internal sealed record ClaimView(string Text, bool Holds);

internal sealed record SimulationView(string Seed, long Events, int Clients, string Faults, string TraceHash);

internal sealed record FailureView(string Invariant, string? Title, string Message, int[] Nodes);
