using System.Reflection;
using System.Runtime.CompilerServices;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(SelectedTestsOnly))]

// Every test project compiles this file.

/// <summary>
/// How thorough the tests are. <c>dotnet test</c> is quick. With FULL_TESTS=true it also runs the tests with
/// <see cref="SlowFactAttribute"/>, and tries all cases. A class that uses this one needs <see cref="SampledAttribute"/>.
/// </summary>
internal static class Effort
{
    /// <summary>
    /// The trait by which <c>scripts/long-tests --ci</c> finds the tests that a quick run leaves out or cuts short.
    /// </summary>
    public static readonly KeyValuePair<string, string>[] Traits = [new("Category", "CI")];

    public static bool IsFull { get; } = Environment.GetEnvironmentVariable("FULL_TESTS") == "true";

    /// <summary>The full number, or else a tenth of it, rounded up.</summary>
    public static int Of(int full) => IsFull ? full : (full + 9) / 10;

    /// <summary>The step from one case to the next: the full one, or else eleven times as large.</summary>
    public static int Step(int full) => IsFull ? full : 11 * full;
}

/// <summary>Skips a test on a system that lacks what the test needs.</summary>
internal static class Needs
{
    /// <summary>Why the long tests are skipped; null on Linux.</summary>
    public static string? OfLongTests => OperatingSystem.IsLinux() ? null : "needs Linux, for signals, /proc and namespaces";

    public static void Linux(string what) => Assert.SkipUnless(OperatingSystem.IsLinux(), $"needs Linux, for {what}");

    public static void Unix(string what) => Assert.SkipWhen(OperatingSystem.IsWindows(), $"needs Unix, for {what}");
}

/// <summary>
/// Marks a class whose tests try only a sample of their cases in a quick run. The gate runs them again, in full.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class SampledAttribute : Attribute, ITraitAttribute
{
    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Effort.Traits;
}

/// <summary>A long test that the gate runs, with <c>scripts/long-tests --ci</c>. <c>dotnet test</c> does not run it.</summary>
internal sealed class SlowFactAttribute : FactAttribute, ITraitAttribute
{
    public SlowFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => (Explicit, Skip) = (!Effort.IsFull, Needs.OfLongTests);

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Effort.Traits;
}

/// <inheritdoc cref="SlowFactAttribute"/>
internal sealed class SlowTheoryAttribute : TheoryAttribute, ITraitAttribute
{
    public SlowTheoryAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => (Explicit, Skip) = (!Effort.IsFull, Needs.OfLongTests);

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Effort.Traits;
}

/// <summary>
/// Leaves out the tests that the option <c>--explicit</c> does not select. xunit would report them as skipped, which hides the
/// tests that were meant to run and could not.
/// </summary>
internal sealed class SelectedTestsOnly : XunitTestFramework
{
    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        new Executor(new XunitTestAssembly(assembly, configFilePath: null, version: assembly.GetName().Version));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases, IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions, CancellationToken cancellationToken)
        {
            ExplicitOption option = executionOptions.ExplicitOptionOrDefault();
            IXunitTestCase[] selected =
                [.. testCases.Where(test => option == ExplicitOption.On || test.Explicit == (option == ExplicitOption.Only))];
            return base.RunTestCases(selected, executionMessageSink, executionOptions, cancellationToken);
        }
    }
}
