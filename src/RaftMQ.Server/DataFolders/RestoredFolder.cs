namespace RaftMQ.Server.DataFolders;

/// <summary>
/// Keeps a restored node from starting in the place of a member of the old cluster, where the other members would go on as a
/// second cluster (src/RaftMQ.Server/README.md#restores). The check asks no other node, so no other node can make it fail.
/// </summary>
internal static class RestoredFolder
{
    /// <summary>An empty file that exists from <c>restore</c> or <c>recover</c> until the first start.</summary>
    private const string Marker = "restored";

    public static void Mark(IFileSystem files) => files.Create(Marker).Dispose();

    /// <summary>Allows the first start of a restored folder only if the configuration names no other member.</summary>
    /// <exception cref="CommandFailedException">The configuration names other members.</exception>
    public static void RequireAloneAtFirstStart(NodePlan plan)
    {
        string marker = Path.Combine(plan.DataFolder, Marker);
        if (!File.Exists(marker))
        {
            return;
        }

        uint[] others = [.. plan.Node.Members.Where(member => member.Node != plan.Node.Node).Select(member => member.Node.Value)];
        if (others.Length > 0)
        {
            throw new CommandFailedException(
                ExitCode.DataRefused,
                $"{plan.DataFolder} was restored as a new cluster, but members also lists {Plural.Nodes(others)}, whose old data "
                + "would run as a second cluster; to use the restored data, stop the other nodes, move their data away, and "
                + "start this node as the only member (docs/operations/backup.md#restore); "
                + "to keep the old cluster, empty this folder");
        }

        try
        {
            File.Delete(marker);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The node cannot write its log either, and reports that with its advice.
        }
    }
}
