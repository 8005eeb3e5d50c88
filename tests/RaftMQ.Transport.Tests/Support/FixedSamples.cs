using CsCheck;

namespace RaftMQ.Transport.Tests.Support;

/// <summary>CsCheck's own sampling takes a new seed for each run, so a test could fail only sometimes.</summary>
internal static class FixedSamples
{
    /// <summary>The same values in each run.</summary>
    public static IEnumerable<T> Samples<T>(this Gen<T> generator, int count)
    {
        var source = new PCG(1, 1);
        for (int i = 0; i < count; i++)
        {
            yield return generator.Generate(source, null, out _);
        }
    }
}
