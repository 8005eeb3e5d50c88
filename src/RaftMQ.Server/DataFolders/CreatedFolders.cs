namespace RaftMQ.Server.DataFolders;

/// <summary>Remembers which folders of a path were missing, to delete them again if a command fails.</summary>
internal sealed class CreatedFolders
{
    private readonly List<string> _paths = [];

    public CreatedFolders(string path)
    {
        for (string? folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)); folder is not null
            && !Directory.Exists(folder); folder = Path.GetDirectoryName(folder))
        {
            _paths.Add(folder);
        }
    }

    /// <summary>Deletes the created folders that are empty, the deepest first.</summary>
    public void Remove()
    {
        try
        {
            _paths.Where(Directory.Exists).ToList().ForEach(Directory.Delete);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Another program has put a file into the folder, so the folder must stay.
        }
    }
}
