using System.CommandLine;
using BenchmarkDotNet.Columns;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Filters;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Loggers;
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Micro;

internal static class MicroCommand
{
    public static Command Build()
    {
        var command = new Command("micro", "Runs the microbenchmarks with BenchmarkDotNet.");
        Option<string> filter = command.With(new Option<string>("--filter")
        {
            Description = "Run only the benchmarks whose names match, such as *Batch*.",
            DefaultValueFactory = _ => "*",
        });
        Option<bool> quick = command.With(new Option<bool>("--quick") { Description = "Three iterations: less exact." });
        command.SetAction(parsed =>
        {
            using BenchmarkFolder artifacts = Interruption.Undo(() => new BenchmarkFolder(Path.GetTempPath()));

            // In this process, because the default toolchain generates and restores a project for each run.
            Job job = (parsed.GetValue(quick) ? Job.ShortRun : Job.Default).WithToolchain(InProcessEmitToolchain.Instance);
            Summary summary = BenchmarkRunner.Run<Microbenchmarks>(ManualConfig.CreateEmpty()
                .AddJob(job)
                .AddFilter(new GlobFilter([parsed.GetValue(filter)!]))
                .AddDiagnoser(new MemoryDiagnoser(new MemoryDiagnoserConfig(displayGenColumns: false)))
                .AddColumnProvider(DefaultColumnProviders.Instance)
                .AddLogger(ConsoleLogger.Default)
                .WithArtifactsPath(artifacts.Path));
            if (summary.Reports.IsEmpty || summary.Reports.Any(report => !report.Success))
            {
                throw new BenchFailedException("a benchmark has failed, or none matches --filter");
            }
        });
        return command;
    }
}
