using System.CommandLine;
using RaftMQ.Bench.Clusters;

namespace RaftMQ.Bench.Corners;

/// <summary>Times each <see cref="Corner"/> on new nodes, beside a tenth of its objects and beside all.</summary>
internal static class CornersCommand
{
    public static Command Build()
    {
        var command = new Command("corners", "Measures single requests beside many queues, bindings, connections or consumers.");
        var corners = new Argument<Corner[]>("corners") { Description = "By default all." };
        command.Arguments.Add(corners);
        Option<string> server = command.Server();
        Option<string> data = command.Data();
        Option<string> name = command.With(new Option<string>("--set-up") { DefaultValueFactory = _ => SetUp.OneNode.Name })
            .AcceptOnlyFromAmong([.. SetUp.All.Select(each => each.Name)]);
        command.SetAction(parsed =>
        {
            SetUp setUp = SetUp.All.Single(each => each.Name == parsed.GetValue(name));
            foreach (Corner corner in parsed.GetValue(corners) is { Length: > 0 } chosen ? chosen : Enum.GetValues<Corner>())
            {
                int count = CornerRun.CountOf(corner);
                double smallMs = Measure(corner, count / 10).Ms;
                (double largeMs, long elections) = Measure(corner, count);
                Console.WriteLine(
                    $"{corner,-8} {smallMs,8:N2} ms at {count / 10,6:N0}; {largeMs,8:N2} ms at {count,6:N0}; "
                    + $"growth {largeMs / smallMs:N1}; {elections} elections");
            }

            (double Ms, long Elections) Measure(Corner corner, int count)
            {
                using var cluster = new RaftMqCluster(parsed.GetRequiredValue(server), setUp, parsed.GetRequiredValue(data));
                using var run = new CornerRun(cluster, count);
                return run.Measure(corner);
            }
        });
        return command;
    }
}
