namespace RaftMQ.Queues;

/// <summary>Checks invariants of the engine, in release builds too.</summary>
internal static class Invariant
{
    public static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            throw new InvalidOperationException("Invariant violated: " + message);
        }
    }
}
