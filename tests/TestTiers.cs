using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(SelectedTestsOnly))]

// Every test project compiles this file.

/// <summary>How thorough a run of the tests is (tests/README.md). The variable TEST_TIER chooses the tier.</summary>
internal enum Tier
{
    /// <summary><c>dotnet test</c>: no slow tests, and few cases of each random test.</summary>
    Quick,

    /// <summary><c>.ci/run</c>: every kind of test and family of faults, with a sample of the cases.</summary>
    Gate,

    /// <summary><c>.ci/run --full</c>: all cases.</summary>
    Full,
}

/// <summary>Chooses cases by the tier.</summary>
internal static class Effort
{
    public static Tier Tier { get; } = Environment.GetEnvironmentVariable("TEST_TIER") switch
    {
        null or "" or "quick" => Tier.Quick,
        "gate" => Tier.Gate,
        "full" => Tier.Full,
        var other => throw new InvalidOperationException($"TEST_TIER is quick, gate or full, not \"{other}\""),
    };

    public static T Of<T>(T quick, T gate, T full) => Tier == Tier.Quick ? quick : Of(gate, full);

    /// <summary>For a slow test, which a quick run leaves out.</summary>
    public static T Of<T>(T gate, T full) => Tier == Tier.Full ? full : gate;
}

/// <summary>Skips a test on a system that lacks what the test needs.</summary>
internal static class Needs
{
    public static void Linux(string what) => Assert.SkipUnless(OperatingSystem.IsLinux(), $"needs Linux, for {what}");

    public static void Unix(string what) => Assert.SkipWhen(OperatingSystem.IsWindows(), $"needs Unix, for {what}");
}

/// <summary>Runs the tests of a class in one serial context, because they call the parts of a connection themselves.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class InTurnsAttribute : Attribute;

/// <summary>
/// A test that <c>dotnet test</c> leaves out, and a later stage of the gate runs. It runs only on Linux, so it may use signals,
/// /proc and namespaces.
/// </summary>
/// <param name="from">The lowest tier that runs the test.</param>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SlowAttribute(Tier from = Tier.Gate) : Attribute, ITraitAttribute
{
    public bool IsInTier => Effort.Tier >= from;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Category", "Slow")];
}

/// <summary>Like <see cref="InlineDataAttribute"/>, for a case that only the full run tries.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class FullDataAttribute(params object?[] data) : DataAttribute
{
    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(
        MethodInfo testMethod, DisposalTracker disposalTracker) =>
        new(Effort.Tier == Tier.Full ? [new TheoryDataRow(data)] : []);

    public override bool SupportsDiscoveryEnumeration() => true;
}

/// <summary>
/// Leaves out the tests that the tier and the option <c>--explicit</c> do not select. xunit would report them as skipped, which
/// hides the tests that were meant to run and could not.
/// </summary>
internal sealed class SelectedTestsOnly : XunitTestFramework
{
    protected override ITestFrameworkExecutor CreateExecutor(Assembly assembly) =>
        new Executor(new XunitTestAssembly(assembly, configFilePath: null, version: assembly.GetName().Version));

    private sealed class Executor(IXunitTestAssembly assembly) : XunitTestFrameworkExecutor(assembly)
    {
        public override async ValueTask RunTestCases(
            IReadOnlyCollection<IXunitTestCase> testCases, IMessageSink executionMessageSink,
            ITestFrameworkExecutionOptions executionOptions, CancellationToken cancellationToken)
        {
            ExplicitOption option = executionOptions.ExplicitOptionOrDefault();
            IXunitTestCase[] selected = [.. testCases.Where(test => IsSelected(test, option))];
            await new Runner().Run(TestAssembly, selected, executionMessageSink, executionOptions, cancellationToken);
        }

        private static bool IsSelected(IXunitTestCase test, ExplicitOption option)
        {
            if (test.TestMethod.Method.GetCustomAttribute<SlowAttribute>() is { } slow)
            {
                bool isAsked = option == ExplicitOption.On || (option == ExplicitOption.Off && slow.IsInTier);
                return isAsked && OperatingSystem.IsLinux();
            }

            return option == ExplicitOption.On || test.Explicit == (option == ExplicitOption.Only);
        }
    }

    private sealed class Runner : XunitTestAssemblyRunner
    {
        protected override async ValueTask<RunSummary> RunTestCollection(
            XunitTestAssemblyRunnerContext ctxt, IXunitTestCollection testCollection,
            IReadOnlyCollection<IXunitTestCase> testCases)
        {
            if (!testCases.Any(test => test.TestClass.Class.IsDefined(typeof(InTurnsAttribute))))
            {
                return await base.RunTestCollection(ctxt, testCollection, testCases);
            }

            using var context = new MaxConcurrencySyncContext(1);
            var started = new TaskCompletionSource<Task<RunSummary>>(TaskCreationOptions.RunContinuationsAsynchronously);
            context.Post(_ => started.SetResult(base.RunTestCollection(ctxt, testCollection, testCases).AsTask()), null);
            return await (await started.Task).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
    }
}
