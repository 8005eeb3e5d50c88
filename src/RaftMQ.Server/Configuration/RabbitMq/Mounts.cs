namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>The writable folders that are mounted into a container.</summary>
internal sealed partial class Mounts
{
    private readonly List<(string Folder, bool IsTemporary)> _mounts = [];

    /// <summary>Reads the format of <c>proc_pid_mountinfo(5)</c>. Without that file, nothing is mounted.</summary>
    /// <param name="root">The root of the file system. Only tests change it.</param>
    public Mounts(string root)
    {
        string file = Path.Combine(root, "proc/self/mountinfo");
        foreach (string line in File.Exists(file) ? File.ReadLines(file) : [])
        {
            if (line.Split(' ') is [_, _, _, var source, var point and not "/", ['r', 'w', ..], ..])
            {
                string folder = Path.GetFullPath(Path.Join(root, Escape().Replace(point, Unescape)));
                bool isInMemory = line.Contains(" - tmpfs ", StringComparison.Ordinal);
                _mounts.Add((folder, isInMemory || TemporaryVolume().IsMatch(source)));
            }
        }

        _mounts.RemoveAll(mount => !Directory.Exists(mount.Folder));
    }

    public IEnumerable<string> Folders => _mounts.Select(mount => mount.Folder).Order(StringComparer.Ordinal);

    /// <summary>Whether a path is a folder, or lies below it.</summary>
    public static bool IsIn(string path, string folder) =>
        path == folder || path.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    /// <summary>The mounted folder that holds a path; null for the container's own file system.</summary>
    public string? Holding(string path) => Folders.LastOrDefault(folder => IsIn(path, folder));

    /// <summary>Whether a new container or pod gets a new mount: an anonymous volume, an <c>emptyDir</c> or a tmpfs.</summary>
    public bool IsTemporary(string folder) => _mounts.FindLast(mount => mount.Folder == folder).IsTemporary;

    private static string Unescape(Match octal) => $"{(char)Convert.ToInt32(octal.Value[1..], 8)}";

    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex Escape();

    [GeneratedRegex("/[0-9a-f]{64}(/_data)?$|/kubernetes\\.io~empty-dir/")]
    private static partial Regex TemporaryVolume();
}
