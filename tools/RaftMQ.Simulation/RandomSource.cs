using System.Numerics;

namespace RaftMQ.Simulation;

/// <summary>
/// Random numbers from a seed, the same on every machine (SplitMix64: Steele, Lea, Flood, 2014). The class uses only integers,
/// because logarithms differ between math libraries.
/// </summary>
public sealed class RandomSource
{
    private const long Ln2PerMillion = 693_147;

    private readonly ulong _seed;
    private ulong _state;

    public RandomSource(ulong seed)
    {
        _seed = seed;
        _state = seed;
    }

    /// <summary>The next 64 bits.</summary>
    public ulong Next()
    {
        _state += 0x9E3779B97F4A7C15;
        return Mix(_state);
    }

    /// <summary>A number from 0 to less than <paramref name="bound"/>, which is at least 1.</summary>
    public int Below(int bound) => (int)Math.BigMul(Next(), (ulong)bound, out _);

    /// <summary>A number from <paramref name="low"/> to <paramref name="high"/>, both included.</summary>
    public long Between(long low, long high) => low + (long)Math.BigMul(Next(), (ulong)(high - low + 1), out _);

    /// <summary>True with a probability of <paramref name="share"/> percent.</summary>
    public bool Percent(int share) => Below(100) < share;

    /// <summary>True with a probability of <paramref name="share"/> in a million.</summary>
    public bool PerMillion(int share) => share > 0 && Below(1_000_000) < share;

    /// <summary>
    /// An exponentially distributed time with this mean. The logarithm is interpolated between powers of two, so the error is at
    /// most 9 %.
    /// </summary>
    public long Exponential(long mean)
    {
        ulong bits = Next() | 1;
        int zeros = BitOperations.LeadingZeroCount(bits);
        ulong fraction = (bits << zeros << 1) >> 44;
        long logarithm = (zeros * 1_000_000L) + (1_000_000L - (long)(fraction * 1_000_000 >> 20));
        return (long)((Int128)mean * logarithm / 1_000_000 * Ln2PerMillion / 1_000_000);
    }

    public T OneOf<T>(ReadOnlySpan<T> choices) => choices[Below(choices.Length)];

    /// <summary>
    /// Returns a source for one purpose. The new source depends only on the seed, and not on the numbers drawn so far. So
    /// omitting one purpose does not change the numbers of other purposes.
    /// </summary>
    public RandomSource Fork(ulong purpose) => new(Mix(_seed ^ Mix(purpose + 0xD1B54A32D192ED03)));

    private static ulong Mix(ulong value)
    {
        ulong mixed = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EB;
        return mixed ^ (mixed >> 31);
    }
}
