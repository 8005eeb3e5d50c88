using System.Buffers;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// The command that starts this program. The supervisor starts nodes with it, and messages to the user show it in suggested
/// commands.
/// </summary>
internal static class ThisProgram
{
    private const string Name = "raftmq";

    private static readonly SearchValues<char> PlainInShell =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./\\:@%+=,");

    /// <summary>
    /// The executable and its first arguments, for example <c>dotnet raftmq.dll</c> if the program was started that way.
    /// </summary>
    public static string[] Command { get; } = CommandOf(Environment.ProcessPath!);

    /// <summary>
    /// The command as the user would type it in the current folder: just <c>raftmq</c> if this program is on the PATH.
    /// </summary>
    public static string InShell { get; } = IsOnPath() ? Name
        : string.Join(' ', [ProgramInShell(Command[0]), .. Command[1..].Select(PathInShell)]);

    /// <summary>Formats a path for a shell in the current folder: relative if possible, and quoted if necessary.</summary>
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
    /// Formats the path of a program for a shell in the current folder. The result always has a slash, because the shell would
    /// otherwise search the PATH for the program.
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
