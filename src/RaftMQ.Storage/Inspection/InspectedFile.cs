namespace RaftMQ.Storage.Inspection;

/// <summary>The purpose of a file that is neither identity, log, snapshot nor body file.</summary>
public enum FileUse
{
    /// <summary>A spare segment, deleted at the next start.</summary>
    Spare,

    /// <summary>The file that reserves space for use when the disk is full. It is deleted at the next start.</summary>
    Reserve,

    /// <summary>The dates of the node's latest crashes.</summary>
    Crashes,

    /// <summary>The date of the node's last backup.</summary>
    LastBackup,

    /// <summary>An unfinished file, deleted at the next start.</summary>
    Temporary,

    /// <summary>A file that was set aside from a damaged folder, deleted when the node is a member again.</summary>
    SetAside,

    /// <summary>A file of another program, which RaftMQ never changes.</summary>
    Unknown,
}

/// <summary>A file that is neither identity, log, snapshot nor body file.</summary>
public sealed record InspectedFile(string Name, long Bytes, FileUse Use);
