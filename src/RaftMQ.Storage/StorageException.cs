namespace RaftMQ.Storage;

/// <summary>A write or sync failed. The process must exit, because it no longer knows which data is durable.</summary>
public sealed class StorageFailedException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>
/// The data folder is damaged, so the node does not start. The message names the file and the offset, and says what to do.
/// </summary>
public sealed class StorageDamagedException(string message) : Exception(message);

/// <summary>
/// This node cannot use the data folder: the folder is locked, belongs to another node or cluster, or has a newer format.
/// </summary>
public sealed class StorageRefusedException(string message) : Exception(message);

/// <summary>
/// The process or the machine has too many open files. The data is not damaged, so this is neither an <see cref="IOException"/>
/// nor a storage failure.
/// </summary>
public sealed class TooManyOpenFilesException(string folder) : Exception(
    $"a file in {folder} cannot be opened: this process or this machine has too many open files; "
    + "raise the limit (LimitNOFILE= in the systemd unit, or ulimit -n) and start again; the data is not damaged");
