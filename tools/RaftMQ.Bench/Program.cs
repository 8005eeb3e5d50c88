using System.CommandLine;
using RaftMQ.Bench;
using RaftMQ.Bench.Backlogs;
using RaftMQ.Bench.Comparison;
using RaftMQ.Bench.Corners;
using RaftMQ.Bench.Flows;
using RaftMQ.Bench.Micro;
using RaftMQ.Bench.Mqtt;

var root = new RootCommand("Measures RaftMQ and other AMQP and MQTT brokers. Needs Linux.")
{
    FlowCommand.Build(),
    CompareCommand.Build(),
    BacklogCommand.Build(),
    CornersCommand.Build(),
    MqttCommand.Build(),
    MicroCommand.Build(),
};

Interruption.Listen();
try
{
    var configuration = new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
    return await root.Parse(args).InvokeAsync(configuration);
}
catch (BenchFailedException failure) when (!Interruption.HasHappened)
{
    await Console.Error.WriteLineAsync($"bench: {failure.Message}");
    return 1;
}
catch (Exception) when (Interruption.HasHappened)
{
    // The interruption has removed nodes and folders, so the failure is expected.
    return 1;
}
finally
{
    Interruption.UndoAll();
}
