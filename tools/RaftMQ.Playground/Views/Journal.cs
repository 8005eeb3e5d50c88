using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Views;

/// <summary>The latest events as sentences, and the times of all notable events.</summary>
internal sealed class Journal(SimulatedCluster cluster)
{
    private const int Kept = 10;

    private readonly Queue<Note> _notes = new();
    private int _lastNumber;

    /// <summary>The last notes, the oldest first.</summary>
    public IEnumerable<Note> Notes => _notes;

    /// <summary>The times at which stepping forward or back stops, in ascending order.</summary>
    public List<long> Marks { get; } = [];

    public void Add(string kind, string text)
    {
        _notes.Enqueue(new Note(++_lastNumber, cluster.Now, kind, text));
        if (_notes.Count > Kept)
        {
            _notes.Dequeue();
        }

        Mark();
    }

    public void Mark()
    {
        if (Marks.Count == 0 || Marks[^1] != cluster.Now)
        {
            Marks.Add(cluster.Now);
        }
    }

    public void Clear() => _notes.Clear();
}

/// <summary>One sentence of the journal.</summary>
internal sealed record Note(int Number, long At, string Kind, string Text);

/// <summary>The kinds of notes. Each value is also the name of a CSS class.</summary>
internal static class NoteKind
{
    public const string Election = "election";
    public const string Log = "log";
    public const string Client = "client";
    public const string Fault = "fault";
}
