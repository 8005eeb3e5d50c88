using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Consensus;

/// <summary>
/// Assertions that also run in release builds. A replica with a broken invariant stops, so that it cannot damage the other
/// replicas.
/// </summary>
public static class Invariant
{
    /// <summary>
    /// Throws an <see cref="InvariantViolatedException"/> if <paramref name="condition"/> is false.
    /// The exception ends the process.
    /// </summary>
    /// <param name="condition">The condition that must be true. Use one call for each condition; do not combine several.</param>
    public static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            Fail(message);
        }
    }

    [DoesNotReturn]
    private static void Fail(string message) => throw new InvariantViolatedException(message);
}

/// <summary>An invariant is broken. This is always a bug in RaftMQ.</summary>
public sealed class InvariantViolatedException(string message) : Exception("Invariant violated: " + message);
