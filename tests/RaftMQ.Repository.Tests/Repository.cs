using System.IO.Enumeration;
using System.Runtime.CompilerServices;

namespace RaftMQ.Repository.Tests;

/// <summary>The tree that this test was built from.</summary>
internal static class Repository
{
    public static string Root { get; } = FindRoot();

    /// <summary>All files that .gitignore does not name, as paths from the root. The tree need not be a Git repository.</summary>
    public static IReadOnlyList<string> Files { get; } = ListFiles();

    public static IEnumerable<string> Sources(string folder) =>
        Files.Where(path =>
            path.StartsWith(folder + "/", StringComparison.Ordinal) && path.EndsWith(".cs", StringComparison.Ordinal));

    public static string Read(string path) => File.ReadAllText(Path.Combine(Root, path));

    public static string[] Lines(string path) => File.ReadAllLines(Path.Combine(Root, path));

    private static string FindRoot([CallerFilePath] string here = "")
    {
        string? folder = Path.GetDirectoryName(here);
        while (folder is not null && !File.Exists(Path.Combine(folder, "RaftMQ.slnx")))
        {
            folder = Path.GetDirectoryName(folder);
        }

        return folder ?? throw new InvalidOperationException("the tests were built outside the repository");
    }

    private static string[] ListFiles()
    {
        string[] ignored = [".git", .. Lines(".gitignore").Select(pattern => pattern.TrimEnd('/'))];
        return [.. FilesIn(new DirectoryInfo(Root), "").Order(StringComparer.Ordinal)];

        // A pattern that begins with a slash is a path from the root. Any other pattern matches a name in each folder.
        IEnumerable<string> FilesIn(DirectoryInfo folder, string prefix) => folder.EnumerateFileSystemInfos()
            .Where(entry => !ignored.Any(pattern => FileSystemName.MatchesSimpleExpression(
                pattern, pattern.StartsWith('/') ? $"/{prefix}{entry.Name}" : entry.Name, ignoreCase: false)))
            .SelectMany(entry => entry is DirectoryInfo inner ? FilesIn(inner, $"{prefix}{entry.Name}/") : [prefix + entry.Name]);
    }
}
