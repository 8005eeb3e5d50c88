using RaftMQ.Storage.Identity;

namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// The volume of a container (src/RaftMQ.Server/README.md#the-volume). The user has mounted it where RabbitMQ's or Bitnami's
/// image keeps its data, and RabbitMQ may have used it before. RaftMQ cannot read RabbitMQ's files. A node that started beside
/// them would show empty queues, and hide the messages that wait there.
/// </summary>
internal sealed class RabbitMqData
{
    private const string OwnFolder = "raftmq";

    /// <summary>Where Bitnami's image and its chart keep the folders of the nodes.</summary>
    private static readonly string[] BitnamiFolders =
    [
        "bitnami/rabbitmq/mnesia", "opt/bitnami/rabbitmq/.rabbitmq/mnesia", "opt/bitnami/rabbitmq/var/lib/rabbitmq/mnesia",
    ];

    private static readonly EnumerationOptions AllFiles = new()
    {
        RecurseSubdirectories = true,
        IgnoreInaccessible = false,
        MaxRecursionDepth = 8,
        AttributesToSkip = FileAttributes.None,
    };

    private readonly Mounts _mounts;

    /// <summary><c>/var/lib/rabbitmq</c>. The image declares it as a volume, so a mount there may not be the user's.</summary>
    private readonly string _home;

    /// <summary>The folder of RabbitMQ's node, if a variable names it.</summary>
    private readonly string? _node;

    /// <summary>The folders in which RabbitMQ would create the folder of its node. A variable can name the first.</summary>
    private readonly string[] _bases;

    /// <param name="root">The root of the file system. Only tests change it.</param>
    public RabbitMqData(RabbitMqKeys keys, string root)
    {
        _mounts = new Mounts(root);
        _home = Full(Path.Combine(root, "var/lib/rabbitmq"));
        _node = keys.TakeVariable("RABBITMQ_MNESIA_DIR") is { } node ? Full(node) : null;
        string usual = Path.Combine(_home, "mnesia");
        string named = Full(keys.TakeVariable("RABBITMQ_MNESIA_BASE") ?? usual);
        _bases = [named, usual, .. BitnamiFolders.Select(folder => Full(Path.Combine(root, folder)))];
    }

    /// <summary>All possible data folders, the preferred one first. Release 0.4.0 has always used the first.</summary>
    private string[] Candidates =>
    [
        .. _bases.Prepend(_node ?? _bases[0]).Concat(_mounts.Folders.Where(IsInNodeFolder))
            .Concat(_bases.SelectMany(NodeFoldersIn)).Select(folder => Path.Combine(folder, OwnFolder)).Distinct(),
    ];

    /// <summary>Finds the data folder of a container.</summary>
    /// <param name="chosenFolder">The data folder that a setting names; empty for none.</param>
    /// <returns>The folder, and the place on the user's volume to which its data must move first; null if it is there.</returns>
    /// <exception cref="CommandFailedException">RabbitMQ has left data, or the data would miss the volume.</exception>
    public (string Folder, string? MovesTo) FindFolder(string chosenFolder)
    {
        string[] candidates = Candidates;
        RefuseDataOfRabbitMq(candidates, chosenFolder);
        string best = candidates.MaxBy(SafetyOf)!;
        if (chosenFolder.Length > 0)
        {
            return HasData(chosenFolder) || !MissesVolume(Full(chosenFolder), best) ? (chosenFolder, null) : throw Refused(
                $"the data folder {chosenFolder} is not on the volume at {_mounts.Holding(best)}, so a new container would lose "
                + "the messages; remove the setting dataFolder (RAFTMQ_DATA_FOLDER), or mount the volume at that folder");
        }

        return Array.FindAll(candidates, folder => HasData(folder) && new DirectoryInfo(folder).LinkTarget is null) switch
        {
            [] => (best, null),
            [var used] => (used, MissesVolume(used, best) ? best : null),
            [var one, var other, ..] => throw Refused(
                $"both {one} and {other} have data of RaftMQ; name the right folder in RAFTMQ_DATA_FOLDER, or delete the other"),
        };
    }

    private static string Full(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static bool HasData(string folder) => File.Exists(Path.Combine(folder, IdentityFile.Name));

    private static CommandFailedException Refused(string why) => new(ExitCode.DataRefused, why);

    private Safety SafetyOf(string folder) => _mounts.Holding(folder) switch
    {
        null => Safety.EndsWithContainer,
        var volume when volume == _home => _mounts.IsTemporary(volume) ? Safety.EndsWithContainer : Safety.OnHomeVolume,
        var volume => _mounts.IsTemporary(volume) ? Safety.OnTemporaryMount : Safety.OnUsersVolume,
    };

    /// <summary>Data that a new container finds again stays where it is, and no data moves to a temporary mount.</summary>
    private bool MissesVolume(string folder, string best) =>
        SafetyOf(folder) < Safety.OnHomeVolume && SafetyOf(best) >= Safety.OnHomeVolume;

    private bool IsInNodeFolder(string path) => _bases.Any(parent => path != parent && Mounts.IsIn(path, parent)
        && IsNodeFolder(Path.GetRelativePath(parent, path).Split(Path.DirectorySeparatorChar)[0]));

    private void RefuseDataOfRabbitMq(string[] candidates, string chosenFolder)
    {
        string[] own = [chosenFolder, .. candidates, .. candidates.Select(folder => folder + DataFolderMove.Suffix)];
        string? found = _bases.Append(_home).Append(chosenFolder).SelectMany(NodeFoldersIn).Append(_node)
            .FirstOrDefault(folder => Directory.Exists(folder) && HasFiles(folder, own));
        if (found is not null)
        {
            throw Refused(
                $"{found} has data of RabbitMQ, which RaftMQ cannot read; start RaftMQ with a new volume, and move the messages "
                + "from a running RabbitMQ with `raftmq migrate` (docs/tutorials/moving-from-rabbitmq.md), or delete that folder "
                + "if you do not need its queues and users");
        }
    }

    /// <summary>Whether a folder is named after a node, such as <c>rabbit@host</c>. Unpacked plugins are not data.</summary>
    private static bool IsNodeFolder(string name) =>
        name.Contains('@') && !name.EndsWith("-plugins-expand", StringComparison.Ordinal);

    private static IEnumerable<string> NodeFoldersIn(string parent) => !Directory.Exists(parent) ? []
        : Directory.GetDirectories(parent, "*", new EnumerationOptions()).Order(StringComparer.Ordinal)
            .Where(folder => IsNodeFolder(Path.GetFileName(folder)));

    private static bool HasFiles(string folder, string[] ownFolders)
    {
        try
        {
            return Directory.EnumerateFiles(Path.GetFullPath(folder), "*", AllFiles).Any(file =>
                !Path.GetFileName(file).StartsWith('.') && !ownFolders.Any(
                    own => own.Length > 0 && file.StartsWith(own + Path.DirectorySeparatorChar, StringComparison.Ordinal)));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // RabbitMQ's user may be the only one that can read its folder.
            return Path.GetFileName(folder).Contains('@');
        }
    }

    /// <summary>How sure it is that a new container finds a folder again.</summary>
    private enum Safety
    {
        EndsWithContainer,
        OnTemporaryMount,
        OnHomeVolume,
        OnUsersVolume,
    }
}
