using System.CommandLine;
using RaftMQ.Bench.Clusters;
using RaftMQ.Bench.Flows;

namespace RaftMQ.Bench.Comparison;

/// <summary>Runs a table of flows on RaftMQ and on RabbitMQ in turn. Each round has new clusters.</summary>
internal static class CompareCommand
{
    /// <summary>Lets a broker finish its background work, which would slow down the other broker.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    public static Command Build()
    {
        var command = new Command("compare", "Runs the same flows on RaftMQ and RabbitMQ, and prints the medians as Markdown.");
        Option<string> server = command.Server();
        Option<string> data = command.Data();
        Option<string> rabbitMq = command.With(
            new Option<string>("--rabbitmq") { Description = "The script rabbitmq-server.", HelpName = "PATH", Required = true });
        Option<long> rounds = command.Number("--rounds", "How often each flow runs.", 1, 1, 99);
        Option<long> seconds = command.Number("--seconds", "How long each flow publishes.", 5, 1, 600);
        Option<long> backlog = command.Number("--backlog", "Waiting messages for memory and restart.", 500_000, 1, 100_000_000);
        Option<string> repository = command.With(new Option<string>("--write")
        {
            Description = "Replace the figures and charts of docs/internals/performance.md of this repository.",
            HelpName = "DIR",
        });
        command.SetAction(parsed =>
        {
            Pages? pages = parsed.GetValue(repository) is { } folder ? new Pages(folder) : null;
            ComparedFlow[] flows = [.. Flows(TimeSpan.FromSeconds(parsed.GetValue(seconds)), parsed.GetValue(backlog))];
            for (int round = 0; round < parsed.GetValue(rounds); round++)
            {
                using var ours = new RaftMqCluster(parsed.GetValue(server)!, parsed.GetValue(data)!);
                using var theirs = new RabbitMqCluster(parsed.GetValue(rabbitMq)!, parsed.GetValue(data)!);
                foreach (ComparedFlow flow in flows)
                {
                    flow.RaftMq.Add(Run(flow, ours));
                    flow.RabbitMq.Add(Run(flow, theirs));
                }
            }

            var tables = new Tables(flows, parsed.GetValue(seconds));
            Console.WriteLine($"{tables.Conditions}\n\n{tables.Comparison}\n\n{tables.Costs}");
            pages?.Write(tables);
        });
        return command;
    }

    /// <summary>The backlog is first, because it needs unused nodes. The fail-over is last, because it leaves two.</summary>
    private static IEnumerable<ComparedFlow> Flows(TimeSpan duration, long backlog)
    {
        static TrafficResult Traffic(FlowResult result) => result[Phase.Load].Traffic!;
        var throughput = new Metric("", Metric.Rate, result => Traffic(result).DeliveredPerSecond);
        var p50 = new Metric(", p50 to delivery", " ms", result => Traffic(result).Delivery!.P50Ms);
        var p99 = new Metric(", p99 to delivery", " ms", result => Traffic(result).Delivery!.P99Ms);
        var cores = new Metric(", processor time", " cores", result => result[Phase.Load].Cores);
        var gap = new Metric("", " ms", result => Traffic(result).LongestConfirmGapMs);
        var memory = new Metric(", memory", " MB", result => result[Phase.Rest].Nodes.Max(node => node.ResidentBytes) / 1e6);
        var restart = new Metric(", restart", " s", result => result[Phase.Restart].Seconds);
        var load = new Load { Duration = duration, Size = 1000 };
        FlowSettings Warm(Load each) => new(each) { WarmUp = duration / 5 };

        var waiting = new FlowSettings(new Load { Duration = TimeSpan.Zero }) { Backlog = backlog, Rest = duration };
        yield return new($"{backlog:N0} × 1 KiB waiting", waiting with { Fault = Fault.Restart }, memory, restart);

        // The restarted nodes compile their code during this warm-up.
        Load small = load with { Size = 100, Window = 512, Prefetch = 512 };
        yield return new("100 B", new(small) { WarmUp = 3 * duration }, throughput);
        Load workers = load with { Publishers = 10, Consumers = 20, Window = 1, Prefetch = 1 };
        yield return new("1 KB, 20 workers with prefetch 1", Warm(workers), throughput);
        yield return new("64 KiB", Warm(load with { Size = 64 << 10, Window = 16, Prefetch = 32 }), throughput);
        yield return new("1 MiB", Warm(load with { Size = 1 << 20, Window = 2, Prefetch = 4 }), throughput, p99);
        yield return new("200/s of 1 KB", Warm(load with { Rate = 200 }), p50, cores);
        yield return new("fail-over", new(load with { Rate = 1000 }) { Fault = Fault.KillLeader }, gap);
    }

    private static FlowResult Run(ComparedFlow flow, Cluster cluster)
    {
        FlowResult result = Flow.Run(flow.Settings, cluster);
        foreach (Metric metric in flow.Metrics)
        {
            Console.Error.WriteLine($"{result.Broker}: {flow.Name}{metric.Name}: {metric.Text(metric.Of(result))}");
        }

        Thread.Sleep(Pause);
        return result;
    }
}

/// <summary>A flow and its results, one for each round.</summary>
internal sealed record ComparedFlow(string Name, FlowSettings Settings, params Metric[] Metrics)
{
    public List<FlowResult> RaftMq { get; } = [];

    public List<FlowResult> RabbitMq { get; } = [];
}

/// <param name="Name">Follows the name of the flow.</param>
internal sealed record Metric(string Name, string Unit, Func<FlowResult, double> Of)
{
    public const string Rate = "/s";

    public bool IsMoreBetter => Unit == Rate;

    public string Text(double value) => FlowReport.Figure(value) + Unit;
}
