using System.Buffers;

namespace RaftMQ.Cli.Dev;

/// <summary>How to start this program again, for the supervisor and for commands that the user can paste.</summary>
internal static class ThisProgram
{
    private const string Name = "raftmq";

    private static readonly SearchValues<char> PlainInShell =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./\\:@%+=,");

    /// <summary>The file to start and its first arguments: <c>dotnet raftmq.dll</c> if the program runs that way.</summary>
    public static string[] Command { get; } = CommandOf(Environment.ProcessPath!);

    /// <summary>
    /// The command for a shell in the current folder: <c>raftmq</c> if the shell finds this program by that name.
    /// </summary>
    public static string InShell { get; } = IsOnPath() ? Name
        : string.Join(' ', [ProgramInShell(Command[0]), .. Command[1..].Select(PathInShell)]);

    /// <summary>A path for a shell in the current folder, relative if possible.</summary>
    public static string PathInShell(string path)
    {
        string relative = Path.GetRelativePath(Environment.CurrentDirectory, path);
        bool isBelow = !Path.IsPathRooted(relative) && !relative.StartsWith("..", StringComparison.Ordinal);
        string shorter = isBelow ? relative : path;
        return shorter.AsSpan().ContainsAnyExcept(PlainInShell)
            ? $"'{shorter.Replace("'", @"'\''", StringComparison.Ordinal)}'"
            : shorter;
    }

    /// <summary>
    /// A program for a shell in the current folder. Without a slash, the shell would search PATH for the program.
    /// </summary>
    public static string ProgramInShell(string path)
    {
        string program = PathInShell(path);
        return program.Contains(Path.DirectorySeparatorChar) ? program : $".{Path.DirectorySeparatorChar}{program}";
    }

    private static string[] CommandOf(string process)
    {
        bool isHost = string.Equals(Path.GetFileNameWithoutExtension(process), "dotnet", StringComparison.OrdinalIgnoreCase);
        return isHost ? [process, Path.Combine(AppContext.BaseDirectory, Name + ".dll")] : [process];
    }

    private static bool IsOnPath()
    {
        string file = OperatingSystem.IsWindows() ? Name + ".exe" : Name;
        string path = Environment.GetEnvironmentVariable("PATH") ?? "";
        FileInfo? found = path.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Select(folder => new FileInfo(Path.Combine(folder, file)))
            .FirstOrDefault(candidate => candidate.Exists);
        return found is not null && (found.ResolveLinkTarget(returnFinalTarget: true) ?? found).FullName == Command[0];
    }
}
