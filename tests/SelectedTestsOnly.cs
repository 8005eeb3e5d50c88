using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(SelectedTestsOnly))]

/// <summary>
/// Leaves out the tests that the option <c>--explicit</c> does not select. xunit would report them as skipped, which hides the
/// tests that were meant to run and could not. Every test project compiles this file.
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
