using RaftMQ.Integration.Tests.Server.Configuration;
using RaftMQ.Testing.Processes;

namespace RaftMQ.Integration.Tests.Server.Processes;

public sealed class FileSizeLimitTests
{
    [Fact, Slow]
    public async Task A_node_that_may_not_write_a_file_says_why_and_ends_as_after_a_failed_disk()
    {
        using var root = new FakeRoot();
        Dictionary<string, string> environment = new()
        {
            ["RAFTMQ_DATA_FOLDER"] = root.PathOf("data"),
            ["RAFTMQ_CLIENT_LISTEN"] = $"{FreePorts.TakeAddress()}",
            ["RAFTMQ_PEER_LISTEN"] = $"{FreePorts.TakeAddress()}",
            ["RAFTMQ_AMQP_LISTEN"] = "off",
            ["RAFTMQ_MANAGEMENT_LISTEN"] = "off",

            // Otherwise the runtime keeps its compiled code in a file, and does not start with this limit.
            ["DOTNET_EnableWriteXorExecute"] = "0",
        };

        using RaftMqProcess node = RaftMqProcess.StartProgram(
            "sh",
            environment,
            openFiles: null,
            ["-c", "ulimit -c 0 && ulimit -f 0 && exec \"$0\" serve", ProgramUnderTest.Executable]);

        (await node.ExitAsync()).ShouldBe(5, node.Output);
        node.Process.WaitForExit();
        node.Output.ShouldContain("ulimit -f");
        node.Output.ShouldNotContain("Exception");
    }
}
