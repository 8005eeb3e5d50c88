using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Reports;
using RaftMQ.Simulator.Runs;
using RaftMQ.Simulator.Shrinking;

namespace RaftMQ.Simulator.Commands;

/// <summary><c>--seed N --shrink</c>: prints the smallest simulation that still fails in the same way.</summary>
internal static class ShrinkAction
{
    public static int Run(
        Func<SimulationOptions, SimulationResult> make, SimulationOptions options, TextWriter output, CancellationToken stop)
    {
        SimulationResult first = Attempt.Make(make, options);
        if (first.Failure is not { } failure)
        {
            output.WriteLine(
                FormattableString.Invariant(
                    $"seed {options.Seed} does not fail with {options.Events:N0} events; there is nothing to shrink"));
            return ExitCode.Success;
        }

        output.WriteLine(
            FormattableString.Invariant(
                $"seed {options.Seed} fails after {first.Events:N0} events: {failure.Invariant}: {failure.Message}"));
        var shrink = new Shrink(make, failure.Invariant, output, stop);
        (SimulationOptions smallest, SimulationResult result) = shrink.From(options, first);
        output.WriteLine(FormattableString.Invariant($"the smallest failing run after {shrink.Attempts} attempts:"));
        FailureReport.Write(output, new Failure(smallest, result.Failure!, result.LastLines));
        return ExitCode.Failed;
    }
}
