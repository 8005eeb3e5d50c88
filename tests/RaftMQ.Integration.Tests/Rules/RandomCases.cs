using System.Globalization;
using CsCheck;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>Checks a rule over random inputs. CsCheck generates the inputs, and shrinks an input that breaks the rule.</summary>
internal static class RandomCases
{
    private const int ShrinkSeconds = 10;

    /// <summary>The inputs are the same in every run, unless <c>RAFTMQ_SEED</c> names another seed.</summary>
    private static readonly ulong Seed =
        ulong.Parse(Environment.GetEnvironmentVariable("RAFTMQ_SEED") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>Checks one input after the other, and fails with the smallest input that is found to break the rule.</summary>
    /// <param name="rule">Throws if the rule is broken. The rule must not depend on earlier inputs.</param>
    public static async Task CheckAsync<T>(this Gen<T> inputs, int count, Func<T, Task> rule)
    {
        var source = new PCG(1, Seed);
        for (int i = 0; i < count; i++)
        {
            string seedOfInput = source.ToString();
            T input = inputs.Generate(source, null, out _);
            if (await Record.ExceptionAsync(() => rule(input)) is { } failure)
            {
                await inputs.SampleAsync(rule, seed: seedOfInput, time: ShrinkSeconds, threads: 1);
                Assert.Fail($"This input broke the rule once, but not again: {Check.Print(input)}\n{failure}");
            }
        }
    }
}
