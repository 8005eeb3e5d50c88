namespace RaftMQ.Repository.Tests;

public sealed class ScriptTests
{
    private const string Index = "scripts/README.md";

    [Fact]
    public void The_index_lists_every_script() => Repository.Files
        .Where(path => path.StartsWith("scripts/", StringComparison.Ordinal) && path != Index)
        .Where(path => !Repository.Read(Index).Contains($"]({Path.GetFileName(path)})", StringComparison.Ordinal))
        .ShouldBeEmpty();
}
