namespace RaftMQ.Server.Security;

/// <summary>The files of a TLS folder cannot be used.</summary>
/// <param name="message">Which file, why, and what to do. It does not name the folder.</param>
internal sealed class TlsFolderException(string message) : Exception(message);
