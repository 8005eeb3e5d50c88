using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>The scripts and style sheets of the web console, and its libraries.</summary>
public sealed partial class ConsoleSourceTests
{
    private const string Site = "src/RaftMQ.Http/WebConsole/Site/";
    private const string Vendor = Site + "vendor/";

    private static IEnumerable<string> Own => CodeIn(Site).Except(CodeIn(Vendor));

    [Fact]
    public void Each_library_has_its_listed_checksum_and_its_licence()
    {
        IEnumerable<string> listed = Row().Matches(Repository.Read(Vendor + "README.md"))
            .Select(row => $"{Vendor}{row.Groups[1]} {row.Groups[2]}");

        CodeIn(Vendor).Select(path => $"{path} {ChecksumOf(path)}").ShouldBe(listed, ignoreOrder: true);
        CodeIn(Vendor).Select(path => $"{Path.GetDirectoryName(path)}/license.txt").Except(Repository.Files).ShouldBeEmpty();
    }

    [Fact]
    public void Lines_end_at_column_130() =>
        Own.SelectMany(path => Repository.Lines(path).Select((text, i) => (Path: path, Line: i + 1, Text: text)))
            .Where(line => line.Text.Length > 130)
            .ShouldBeEmpty();

    private static IEnumerable<string> CodeIn(string folder) => Repository.Files
        .Where(path => path.StartsWith(folder, StringComparison.Ordinal) && Path.GetExtension(path) is ".js" or ".css");

    private static string ChecksumOf(string path) =>
        Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(Path.Combine(Repository.Root, path))));

    [GeneratedRegex(@"^\| `([^`]+)` \|.*`([0-9a-f]{64})` \|$", RegexOptions.Multiline)]
    private static partial Regex Row();
}
