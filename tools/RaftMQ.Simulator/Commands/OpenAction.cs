using System.ComponentModel;
using System.Diagnostics;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Browser;
using RaftMQ.Simulator.Reports;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Commands;

/// <summary><c>--seed N --open</c>: shows a simulation in the playground. A failed simulation opens at its failure.</summary>
internal static class OpenAction
{
    public static int Run(
        Func<SimulationOptions, SimulationResult> make, SimulationOptions options, TextWriter output, CancellationToken stop)
    {
        SimulationResult result = Attempt.Make(make, options);
        output.WriteLine(
            FormattableString.Invariant($"seed {options.Seed}: {result.Events:N0} events, trace hash {result.TraceHash:x16}"));
        if (result.Failure is { } failure)
        {
            FailureReport.Write(output, new Failure(options, failure, []));
        }

        output.WriteLine("building the playground; after a change of the code this takes about a minute");
        using var server = new FileServer(PlaygroundSite.Build());
        string url = $"{server.Url}#{AddressOf(options, result)}";
        output.WriteLine($"open {url}");
        output.WriteLine(TryStartBrowser(url) ? "Ctrl-C ends it" : "no browser could be started; Ctrl-C ends it");
        server.Serve(stop);
        return result.Failure is null ? ExitCode.Success : ExitCode.Failed;
    }

    public static string AddressOf(SimulationOptions options, SimulationResult result) =>
        options.ToAddress() + (result.Failure is null ? string.Empty : "&at=end");

    private static bool TryStartBrowser(string url)
    {
        try
        {
            using Process? browser = Process.Start(Environment.GetEnvironmentVariable("BROWSER") is { Length: > 0 } program
                ? new ProcessStartInfo(program, [url]) : new ProcessStartInfo(url) { UseShellExecute = true });
            return true;
        }
        catch (Win32Exception)
        {
            return false;
        }
    }
}
