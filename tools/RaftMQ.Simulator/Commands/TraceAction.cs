using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Reports;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Commands;

/// <summary><c>--seed N --trace</c>: prints one line for each event of a simulation.</summary>
internal static class TraceAction
{
    public static int Run(Func<SimulationOptions, SimulationResult> make, SimulationOptions options, TextWriter output)
    {
        SimulationResult result = Attempt.Make(make, options with { Trace = output.WriteLine });
        output.WriteLine(
            FormattableString.Invariant($"seed {options.Seed}: {result.Events:N0} events, trace hash {result.TraceHash:x16}"));
        if (result.Failure is not { } failure)
        {
            output.WriteLine("no failure");
            return ExitCode.Success;
        }

        // Pass no trace lines to the report, because the whole trace has already been printed.
        FailureReport.Write(output, new Failure(options, failure, []));
        return ExitCode.Failed;
    }
}
