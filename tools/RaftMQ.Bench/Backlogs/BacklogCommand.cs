using System.CommandLine;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Backlogs;

/// <summary>Runs the steps in the life of a long backlog, on nodes with the heap of the chart's pod.</summary>
internal static class BacklogCommand
{
    public static Command Build()
    {
        var command = new Command("backlog", "Measures the time and the memory of a long backlog, on nodes of 1 GiB.");
        var steps = new Argument<BacklogStep[]>("steps") { Description = "What happens after the filling, in this order." };
        command.Arguments.Add(steps);
        Option<string> server = command.Server();
        Option<string> data = command.Data();
        Option<BacklogKind> kind = command.With(new Option<BacklogKind>("--kind")
        {
            Description = "How the messages arrive.",
            DefaultValueFactory = _ => BacklogKind.Routed,
        });
        Option<long> messages =
            command.Number("--messages", "The filling ends earlier if the broker is full.", 1_000_000, 1, 100_000_000);
        Option<string> nodes = command.With(new Option<string>("--nodes") { DefaultValueFactory = _ => "1" })
            .AcceptOnlyFromAmong("1", "3");
        command.SetAction(parsed =>
        {
            SetUp setUp = parsed.GetValue(nodes) == "1" ? SetUp.OneNode : SetUp.ThreeNodes;
            BacklogStep[] chosen = parsed.GetValue(steps) ?? [];
            RequirePossible(chosen, parsed.GetValue(kind), setUp);
            string program = parsed.GetRequiredValue(server);
            using var cluster =
                new RaftMqCluster(program, setUp with { MemoryBytes = 1L << 30, HasMqtt = true }, parsed.GetRequiredValue(data));
            new BacklogRun(cluster, program, parsed.GetValue(kind)).Run(parsed.GetValue(messages), chosen);
        });
        return command;
    }

    private static void RequirePossible(BacklogStep[] steps, BacklogKind kind, SetUp setUp)
    {
        foreach (BacklogStep step in steps)
        {
            if (step is BacklogStep.Kill or BacklogStep.Wipe && setUp.NodeCount == 1)
            {
                throw new BenchFailedException($"the step {step} needs --nodes 3");
            }

            if (step is BacklogStep.Hoard or BacklogStep.Undo or BacklogStep.Drain
                && kind is BacklogKind.Stream or BacklogKind.Sessions)
            {
                throw new BenchFailedException($"the step {step} needs an ordinary queue; choose another --kind");
            }

            if (step is BacklogStep.Drain && kind is BacklogKind.Priorities)
            {
                throw new BenchFailedException($"the step {step} checks the order of arrival; choose another --kind");
            }
        }
    }
}
