using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Broker;

/// <summary>
/// Assertions on the state of one connection, which also run in release builds. No input of a client may break them. Use them
/// only where an exception closes that connection: in its reader, its channels, its publishers or the loop of its outbox. Never
/// use them in code that the replica's thread calls.
/// </summary>
public static class ConnectionInvariant
{
    public static void Require([DoesNotReturnIf(false)] bool condition, string message) => Invariant.Require(condition, message);
}
