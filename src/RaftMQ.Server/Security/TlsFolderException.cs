namespace RaftMQ.Server.Security;

/// <summary>The files of a TLS folder cannot be used.</summary>
/// <param name="message">Which file, why, and what to do. It does not name the folder.</param>
internal sealed class TlsFolderException(string message) : Exception(message)
{
    /// <summary>Whether another program has locked a file, because it is writing it.</summary>
    public bool IsLocked { get; init; }
}
