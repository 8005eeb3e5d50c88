namespace RaftMQ.Queues;

/// <summary>Checks invariants of the engine, in release builds too.</summary>
internal static class Invariant
{
    public static void Require([DoesNotReturnIf(false)] bool condition, string message)
    {
        if (!condition)
        {
            Fail(message);
        }
    }

    /// <summary>The compiler inlines <see cref="Require"/> only if the exception is created elsewhere.</summary>
    [DoesNotReturn]
    private static void Fail(string message) => throw new InvalidOperationException("Invariant violated: " + message);
}
