namespace RaftMQ.Simulation.Traces;

/// <summary>
/// An order-dependent hash of numbers and strings. Unlike .NET hash codes, the value is the same on every machine.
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

    /// <summary>Adds the characters of a string. Null hashes differently from an empty string.</summary>
    public void Add(string? text)
    {
        Add(text is null ? 0 : (ulong)text.Length + 1);
        foreach (char character in text ?? string.Empty)
        {
            Add(character);
        }
    }
}
