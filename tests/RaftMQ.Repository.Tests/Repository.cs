using System.Runtime.CompilerServices;
using CliWrap;
using CliWrap.Buffered;

namespace RaftMQ.Repository.Tests;

/// <summary>The tree that this test was built from.</summary>
internal static class Repository
{
    public static string Root { get; } = FindRoot();

    /// <summary>Tracked and new files, as paths from the root. Ignored files are left out.</summary>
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
        string output = new Command("git").WithArguments("ls-files --cached --others --exclude-standard")
            .WithWorkingDirectory(Root).ExecuteBufferedAsync().GetAwaiter().GetResult();
        string[] files =
        [
            .. output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(path => File.Exists(Path.Combine(Root, path))),
        ];
        return files.Length > 0 ? files : throw new InvalidOperationException("git lists no files");
    }
}
