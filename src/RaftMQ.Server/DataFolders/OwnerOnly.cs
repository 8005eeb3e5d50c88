namespace RaftMQ.Server.DataFolders;

/// <summary>
/// Makes all files that this program creates readable only by their owner, whatever the mode of the folder. Data files, backups
/// and logs may all contain messages. Windows has no umask; see <see cref="RaftMQ.Storage.Files.WindowsAccess"/>.
/// </summary>
internal static partial class OwnerOnly
{
    private const uint GroupAndOtherBits = 0x3F;

    /// <summary>Sets the umask. Call this method before the first file is created. Child processes inherit the umask.</summary>
    public static void Apply()
    {
        if (!OperatingSystem.IsWindows())
        {
            _ = umask(GroupAndOtherBits);
        }
    }

    /// <summary>
    /// Warns if other users have access to a data folder that somebody else has created. The mode is not changed: the folder may
    /// be a mount point, or shared with a group on purpose.
    /// </summary>
    public static void WarnIfShared(string folder, ILogger logger)
    {
        if (!OperatingSystem.IsWindows() && ((uint)File.GetUnixFileMode(folder) & GroupAndOtherBits) != 0)
        {
            LogShared(logger, folder);
        }
    }

    [DllImport("libc")]
    private static extern uint umask(uint mask);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "DataFolderShared",
        Message = "other users have access to the data folder {Folder}; to prevent that, run chmod -R go-rwx on it")]
    private static partial void LogShared(ILogger logger, string folder);
}
