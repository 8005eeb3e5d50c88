using System.Security.Cryptography;

namespace RaftMQ.Repository.Tests;

/// <summary>A new recording would make the tests of released formats pass after an incompatible change.</summary>
public sealed class FrozenFixtureTests
{
    private const string Folder = "tests/formats/";

    [Fact]
    public void The_fixtures_of_a_release_never_change()
    {
        string[] frozen = Repository.Lines(Folder + "SHA256SUMS");
        string[] found = [.. Repository.Files
            .Where(path => path.StartsWith(Folder, StringComparison.Ordinal) && path[Folder.Length..].Contains('/'))
            .Select(path => $"{HashOf(path)}  {path[Folder.Length..]}")];

        frozen.Except(found).ShouldBeEmpty("restore these files; a new release gets its own folder");
        found.Except(frozen).ShouldBeEmpty("add the files of a new release to SHA256SUMS");
    }

    private static string HashOf(string path) =>
        Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(Path.Combine(Repository.Root, path))));
}
