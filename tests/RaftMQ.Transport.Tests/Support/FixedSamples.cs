using CsCheck;

namespace RaftMQ.Transport.Tests.Support;

/// <summary>CsCheck's own sampling takes a new seed each time, which could make a test flaky.</summary>
internal static class FixedSamples
{
    /// <summary>Returns the same values each time.</summary>
    public static IEnumerable<T> Samples<T>(this Gen<T> generator, int count)
    {
        var source = new PCG(1, 1);
        for (int i = 0; i < count; i++)
        {
            yield return generator.Generate(source, null, out _);
        }
    }
}
