namespace RaftMQ.Simulation.Traces;

/// <summary>
/// A hash of numbers and texts in their order. It is the same on every machine, unlike the hash
/// codes of .NET.
/// </summary>
internal struct Digest()
{
    private const ulong Prime = 0x9E3779B97F4A7C15;

    public ulong Value { get; private set; } = Prime;

    public void Add(ulong number)
    {
        ulong mixed = (Value ^ number) * Prime;
        Value = mixed ^ (mixed >> 29);
    }

    public void Add(ReadOnlySpan<byte> bytes)
    {
        Add((ulong)bytes.Length);
        foreach (byte value in bytes)
        {
            Add((ulong)value);
        }
    }

    /// <summary>Adds the characters of a text. A missing text differs from an empty one.</summary>
    public void Add(string? text)
    {
        Add(text is null ? 0 : (ulong)text.Length + 1);
        foreach (char character in text ?? string.Empty)
        {
            Add(character);
        }
    }
}
