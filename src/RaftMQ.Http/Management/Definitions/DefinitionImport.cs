using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Management;

/// <summary>Imports a definitions file of RabbitMQ or RaftMQ (<c>docs/reference/definitions.md</c>).</summary>
public static class DefinitionImport
{
    /// <summary>
    /// Validates a whole file, and then imports it unless it has problems. A file that is not JSON yields a report, too. An
    /// import is safe to repeat.
    /// </summary>
    /// <param name="session">The session of an administrator.</param>
    /// <param name="document">The content of the file.</param>
    /// <param name="virtualHost">The existing virtual host that gets all items; null for a file of a whole cluster.</param>
    /// <exception cref="ProblemException">The cluster is not available, or has changed since the validation.</exception>
    public static Task<ImportReport> RunAsync(
        BrokerSession session, ReadOnlyMemory<byte> document, ImportOptions options, string? virtualHost = null) =>
        throw new NotImplementedException();
}
