namespace RaftMQ.Simulation.Traces;

/// <summary>
/// Records all events of a simulation, in order. The trace always computes a hash, to compare two simulations, and keeps the last
/// events for a failure report. Text is formatted only on demand, because formatting costs more than the simulation.
/// </summary>
internal sealed class Trace(Action<string>? sink)
{
    private const int Kept = 60;

    private readonly TraceFact[] _last = new TraceFact[Kept];
    private Digest _digest = new();
    private long _count;

    /// <summary>The hash of all events.</summary>
    public ulong Hash => _digest.Value;

    public IReadOnlyList<string> LastLines
    {
        get
        {
            var lines = new List<string>(Kept);
            for (long i = Math.Max(0, _count - Kept); i < _count; i++)
            {
                lines.Add(_last[i % Kept].ToString());
            }

            return lines;
        }
    }

    public void Record(long at, int node, TraceKind kind, long a = 0, long b = 0, long c = 0, long d = 0, string? text = null)
    {
        _digest.Add((ulong)at ^ ((ulong)node << 48) ^ ((ulong)kind << 56));
        _digest.Add((ulong)a);
        _digest.Add((ulong)b);
        _digest.Add((ulong)c);
        _digest.Add((ulong)d);
        _digest.Add(text);
        ref TraceFact slot = ref _last[_count++ % Kept];
        slot = new TraceFact(at, node, kind, a, b, c, d, text);
        sink?.Invoke(slot.ToString());
    }

    /// <summary>Adds a number to the hash of the last event, but not to the formatted line.</summary>
    public void Add(ulong number) => _digest.Add(number);

    /// <summary>Adds bytes to the hash of the last event, but not to the formatted line.</summary>
    public void Add(ReadOnlyMemory<byte> bytes) => _digest.Add(bytes.Span);

    /// <summary>Adds a string to the hash of the last event, but not to the formatted line.</summary>
    public void Add(string? text) => _digest.Add(text);
}
