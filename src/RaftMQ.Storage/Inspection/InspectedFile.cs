namespace RaftMQ.Storage.Inspection;

/// <summary>The purpose of a file that is neither identity, log, snapshot nor body file.</summary>
public enum FileUse
{
    /// <summary>A spare segment. The next start deletes it.</summary>
    Spare,

    /// <summary>The file that reserves space for a full disk. The next start deletes it.</summary>
    Reserve,

    /// <summary>An incomplete file. The next start deletes it.</summary>
    Temporary,

    /// <summary>
    /// A file of a damaged folder that was set aside. It is deleted when the node is a member
    /// again.
    /// </summary>
    SetAside,

    /// <summary>A file of another program. RaftMQ does not change it.</summary>
    Unknown,
}

/// <summary>A file that is neither identity, log, snapshot nor body file.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Bytes">Its length.</param>
/// <param name="Use">Its purpose.</param>
public sealed record InspectedFile(string Name, long Bytes, FileUse Use);
