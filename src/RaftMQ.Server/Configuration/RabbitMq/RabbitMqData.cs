namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// The volume of a container, which RabbitMQ may have used before. RaftMQ cannot read RabbitMQ's files. A node that started
/// beside them would show empty queues, and hide the messages that wait there.
/// </summary>
internal static class RabbitMqData
{
    private const string OwnFolder = "raftmq";

    private static readonly EnumerationOptions AllFiles = new()
    {
        RecurseSubdirectories = true,
        IgnoreInaccessible = false,
        MaxRecursionDepth = 8,
        AttributesToSkip = FileAttributes.None,
    };

    /// <summary>Returns the default data folder of a container. It is inside the folder that RabbitMQ would use.</summary>
    /// <param name="home"><c>/var/lib/rabbitmq</c>, except in tests.</param>
    /// <param name="chosenFolder">The data folder that a setting names; empty for none.</param>
    /// <exception cref="CommandFailedException">RabbitMQ has left data.</exception>
    public static string FindFolder(RabbitMqKeys keys, string home, string chosenFolder)
    {
        string usual = Path.Combine(home, "mnesia");
        string nodes = keys.TakeVariable("RABBITMQ_MNESIA_BASE") ?? usual;
        string? node = keys.TakeVariable("RABBITMQ_MNESIA_DIR");
        string own = Path.GetFullPath(Path.Combine(node ?? nodes, OwnFolder));
        string? found = new[] { nodes, usual, home, chosenFolder }.SelectMany(NodeFoldersIn).Append(node)
            .FirstOrDefault(folder => Directory.Exists(folder) && HasFiles(folder, [own, chosenFolder]));
        return found is null ? own : throw new CommandFailedException(
            ExitCode.DataRefused,
            $"{found} has data of RabbitMQ, which RaftMQ cannot read; start RaftMQ with a new volume, and move the messages from "
            + "a running RabbitMQ with `raftmq migrate` (docs/tutorials/moving-from-rabbitmq.md), or delete that folder if you "
            + "do not need its queues and users");
    }

    /// <summary>The folders that are named after a node, such as <c>rabbit@host</c>. Unpacked plugins are not data.</summary>
    private static IEnumerable<string> NodeFoldersIn(string parent) => !Directory.Exists(parent) ? []
        : Directory.GetDirectories(parent, "*@*", new EnumerationOptions()).Order(StringComparer.Ordinal)
            .Where(folder => !folder.EndsWith("-plugins-expand", StringComparison.Ordinal));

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
}
