namespace RaftMQ.Server.Security;

/// <summary>The files of a TLS folder cannot be used.</summary>
/// <param name="message">Which file, why, and what to do. The message does not name the folder.</param>
internal sealed class TlsFolderException(string message) : Exception(message)
{
    /// <summary>Whether another program has locked a file while writing.</summary>
    public bool IsLocked { get; init; }

    /// <summary>Whether a certificate is not valid now. The clock of a machine may be wrong until it is synchronised.</summary>
    public bool DependsOnClock { get; init; }
}
