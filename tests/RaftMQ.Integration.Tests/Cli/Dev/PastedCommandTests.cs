using RaftMQ.Cli.Dev;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>Paths of programs and folders in commands for a shell.</summary>
public sealed class PastedCommandTests
{
    [Theory]
    [InlineData("raftmq", "./raftmq")]
    [InlineData("my programs/raftmq", "'my programs/raftmq'")]
    [InlineData("/opt/raftmq/raftmq", "/opt/raftmq/raftmq")]
    public void A_printed_command_contains_the_path_of_the_program(string path, string inShell) =>
        ThisProgram.ProgramInShell(Path.GetFullPath(path)).ShouldBe(inShell);
}
